#!/usr/bin/env bash
# Tests the Python package: its own tests, TLS, web frameworks, its documented examples, and its type declarations. Arguments are
# `core`, `wide` or names of parts. KTH_PYTHON selects the interpreter, which needs Django and pytest.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
speed_up_runtimes
export PYTHONPATH=$root/client/python
interpreter=${KTH_PYTHON:-/usr/bin/python3}

suite() {
  run_suite python "$interpreter" -B -W error -m unittest
}

# pytest collects the whole suite, but repeats only one test, which needs a node and a child process.
pytest() {
  run_suite python "$interpreter" -B -m pytest -q -p no:cacheprovider -k test_gallery
}

types() {
  mypy --strict --cache-dir="$scratch/mypy" "$root/tests/integration/clients/types/typed.py"
}

# Runs the FastAPI application of the Django guide, always with Debian's Python and FastAPI.
recipes() {
  mkdir "$scratch/recipes" && cd "$scratch/recipes" || return 1
  blocks "$root/docs/guides/django.md" .
  start_node shop
  unless_hung /usr/bin/python3 -B -c 'from fastapi.testclient import TestClient
from fastapi_shop import app
from kathikon import Client
with TestClient(app) as web:
    job = web.post("/orders", params={"email": "ada@example.org"}).json()["id"]
    assert Client().result(job) == "confirmed to ada@example.org"'
}

# Runs a Django project with the examples of the Django guide.
django() {
  local worker
  "$interpreter" -B "$root/tests/integration/clients/python/django_steps.py" || return 1
  cp -r "$root/tests/integration/clients/python/django_project" "$scratch" && cd "$scratch/django_project" || return 1
  blocks "$root/docs/guides/django.md" .
  mv worker.py shop/management/commands && mv checkout.py resend.py tests.py shop || return 1
  start_node django
  "$interpreter" -B -W error "$root/tests/integration/clients/python/django_worker.py" || return 1
  unless_hung "$interpreter" -B manage.py test shop && unless_hung "$interpreter" -B manage.py migrate --run-syncdb || return 1
  "$interpreter" -B manage.py worker --concurrency 1 >emails &
  worker=$!
  unless_hung "$interpreter" -B manage.py rehearse && kill "$worker" && wait "$worker" || return 1
  [ "$(sed -n 's/^To: //p' emails | xargs)" = 'ada@example.org flaky@example.org' ]
}

# Tests the connections of async Django jobs, always with Debian's Python and its PostgreSQL driver.
connections() {
  postgres_make 'max_connections = 100'
  postgres_start
  cd "$root/tests/integration/clients/python" && /usr/bin/python3 -B -m unittest django_connections || return 1
  postgres_stop
}

# Tests the backend for django.tasks with the guide's tasks_settings.py. It needs Django 6, so only `make check-newest` runs this part.
django_tasks() {
  cp -r "$root/tests/integration/clients/python/django_tasks" "$scratch" && cd "$scratch/django_tasks" || return 1
  blocks "$root/docs/guides/django.md" .
  start_node tasks
  DJANGO_SETTINGS_MODULE=settings "$interpreter" -B -m unittest backend_tests
}

# serves_own_responses COMMAND...: sends concurrent requests to a server that listens on $port. The server must log no exception.
serves_own_responses() {
  local server count
  PYTHONDONTWRITEBYTECODE=1 "$@" 2>"$scratch/server.log" &
  server=$!
  within 60 listens "$port" || return 1
  count=$(unless_hung curl -s --noproxy '*' --parallel --parallel-immediate "127.0.0.1:$port/[1-16]" | grep -cx right)
  kill "$server" && wait "$server"
  if [ "$count" != 16 ] || grep -q 'Traceback\|Exception ignored' "$scratch/server.log"; then
    fail "$count right responses from $*: $(tail -n 40 "$scratch/server.log")"
  fi
}

# Runs the servers that fork after they have loaded the application.
servers() {
  local hooks
  start_node servers
  cd "$root/tests/integration/clients/python" || return 1
  for hooks in '' --py-call-uwsgi-fork-hooks; do
    pick_port
    serves_own_responses uwsgi_python3 --master --die-on-term --processes 4 ${hooks:+--enable-threads "$hooks"} \
      --http-socket "127.0.0.1:$port" --module forking_app || return 1
  done
  pick_port
  serves_own_responses /usr/bin/gunicorn --preload --workers 4 --timeout 0 --bind "127.0.0.1:$port" forking_app
}

# Enqueues under gevent and eventlet, with and without preloading, host names and TLS. KTH_GUNICORN selects the server.
greenlets() {
  local certs=$scratch/green-certs kind preload
  "$root/deploy/tls/make-certs" "$certs" ca && "$root/deploy/tls/make-certs" "$certs" node 1 || return 1
  start_node green
  start_node green-tls --tls_ca "$certs/ca.crt" --tls_cert "$certs/node-1.crt" --tls_key "$certs/node-1.key" --http_tls yes
  NODE_URLS=$(echo http://{127.0.0.1,localhost}:"${node_http[green]#*:}" https://{127.0.0.1,localhost}:"${node_http[green-tls]#*:}")
  export NODE_URLS KATHIKON_TLS_CA=$certs/ca.crt
  cd "$root/tests/integration/clients/python" || return 1
  for kind in gevent eventlet; do
    for preload in '' --preload; do
      pick_port
      serves_own_responses "${KTH_GUNICORN:-/usr/bin/gunicorn}" --worker-class "$kind" ${preload:+"$preload"} --timeout 0 \
        --bind "127.0.0.1:$port" green_app || return 1
    done
  done
}

pages() {
  mkdir "$scratch/page" && PATH=$(dirname "$(command -v "$interpreter")"):$PATH run_readme python "$scratch/page"
}

tls() {
  check_tls 'Unavailable: .*unsuitable certificate purpose' \
    "$interpreter" -B -c 'from kathikon import *; print(Client().enqueue(NewJob("w", {})).outcome)'
}

# The package has the server's version, in Python's notation.
versions() {
  grep -qxF "__version__ = \"${version/\~dev/.dev0}\"" "$root/client/python/kathikon/__init__.py"
}

core=(suite versions types pages recipes django)
wide=(pytest tls servers greenlets connections)
run_parts "$@"
