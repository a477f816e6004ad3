#!/usr/bin/env bash
# Tests the Python package: its unit tests, a real node, its documented examples, and its type declarations. Arguments select
# parts by name.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/parts.sh"
export PYTHONPATH=$root/client/python

python() {
  local folder
  for folder in unit/client/python integration/clients/python; do
    (cd "$root/tests/$folder" && /usr/bin/python3 -B -W error -m unittest discover 2>&1) || return 1
  done
}

types() {
  mypy --strict --cache-dir="$scratch/mypy" "$root/tests/integration/clients/types/typed.py"
}

# Runs the web applications of the Django guide.
recipes() {
  mkdir "$scratch/recipes" && cd "$scratch/recipes" || return 1
  blocks "$root/docs/guides/django.md" .
  use_node shop
  pick_port
  /usr/bin/python3 -B django_shop.py serve "$port" &
  /usr/bin/python3 -B django_shop.py work &
  sends_order -d email=ada@example.org "127.0.0.1:$port/orders/" || return 1
  unless_hung /usr/bin/python3 -B -c 'from fastapi.testclient import TestClient
from fastapi_shop import app, client
with TestClient(app) as web:
    job = web.post("/orders", json={"email": "ada@example.org"}).json()["job"]
    assert client.result(job) == "confirmed to ada@example.org"
    assert web.get(f"/jobs/{job}").json() == {"state": "completed"}'
}

pages() {
  mkdir "$scratch/page" && PATH=/usr/bin:$PATH run_readme python "$scratch/page"
}

tls() {
  check_tls /usr/bin/python3 -B -c 'from kathikon import *; print(Client().enqueue(NewJob("w", {})).outcome)'
}

# The package has the server's version, in Python's notation.
versions() {
  grep -qxF "__version__ = \"${version/\~dev/.dev0}\"" "$root/client/python/kathikon/__init__.py"
}

[ $# -gt 0 ] || set -- versions python tls pages recipes types
run_parts "$@"
