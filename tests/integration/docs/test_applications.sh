#!/usr/bin/env bash
# Assembles an application each for Django, Rails and Knex from the manual's code blocks, and interrupts its jobs. The directory
# `applications` holds what the manual leaves to the reader, such as models and services. Arguments select applications.
# shellcheck source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
[ "$*" = rails ] || packages=$("$root/tests/support/environment" locked "$root/tests/integration/third_party") || fail 'cannot install Knex'
speed_up_runtimes
export PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1 RUBYLIB=$root/client/ruby/lib PATH=$build:$PATH
export PGDATABASE=postgres DATABASE_URL='postgresql:///postgres?pool=20'
cp -r "$root/tests/integration/docs/applications/." "$scratch" && cd "$scratch" || exit 1

# interrupt CLASS LIBRARY [FLAG...]: runs a test class, with the library's transaction hook from the worker reference in $HOOK.
interrupt() {
  start_node "$1-node" --election_timeout 100
  pick_port
  HOOK=$(grep "^| $2 | " "$root/docs/reference/workers.md" | cut -d '`' -f 2) SERVICES_PORT=$port NODE_PID=${node_pid[$1-node]} \
    /usr/bin/python3 ../interrupt.py -f "${@:3}" "$1"
}

django() {
  blocks "$root/docs/guides/django.md" page
  install -D page/worker.py django/store/management/commands/worker.py && cp page/store/tasks.py django/store && cd django &&
    DJANGO_SETTINGS_MODULE=settings interrupt Django Django
}

rails() {
  blocks "$root/docs/guides/rails.md" page
  cp -r "$root/tests/integration/clients/ruby/shop/." rails && cp page/{catalog,charge,bill,bill_unpaid}_job.rb rails/app/jobs && cd rails &&
    PATH=$root/client/ruby/exe:$PATH interrupt Rails 'Active Record'
}

assemble_knex() {
  blocks "$root/client/javascript/README.md" page
  cp page/store.mjs knex && cd knex && mkdir node_modules && ln -s "$packages"/node_modules/{knex,pg,axios} node_modules &&
    ln -s "$root/client/javascript" node_modules/kathikon
}

knex() {
  assemble_knex && interrupt Knex Knex && sql 'TRUNCATE bookings' &&
    RECIPE=$(grep -o 'await db.transaction(.*)' "$root/client/javascript/README.md") unless_hung node recorded.mjs
}

# Only supervisors.sh runs this part.
knex_under_pm2() {
  assemble_knex && mv store.mjs worker.mjs &&
    PM2_COMMAND=$(grep -o 'pm2 start [a-z0-9 .-]*' "$root/docs/guides/workers.md") interrupt Pm2 Knex -k inside
}

mkdir page
postgres_make 'max_connections = 50'
postgres_start
sql 'CREATE TABLE products (id int PRIMARY KEY); CREATE TABLE bookings (attempt int);
  CREATE TABLE orders (id int PRIMARY KEY, email text, total numeric DEFAULT 5, paid boolean DEFAULT false)' || fail 'cannot create the tables'
[ $# -gt 0 ] || set -- django rails knex
run_parts "$@"
postgres_stop
