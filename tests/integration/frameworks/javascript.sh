# Helpers for the checks of JavaScript frameworks, which run on conda-forge's Node.js and store their orders in PostgreSQL.
# shellcheck shell=bash source=tests/integration/clients/parts.sh
. "$(dirname "${BASH_SOURCE[0]}")/../clients/parts.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
here=$root/tests/integration/frameworks
readme=$root/client/javascript/README.md
nodejs=$("$root/tests/support/environment" conda nodejs) || fail 'cannot install Node.js'
export PATH=$nodejs/bin:$PATH PGDATABASE=postgres npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false

mkdir "$scratch/page" && cd "$scratch" || exit 1
postgres_make 'max_connections = 50'
postgres_start
sql 'CREATE TABLE orders (name text)' || fail 'cannot create the table'

# Installs the package into the current directory's application, with the README's command.
install_kathikon() {
  local command
  command=$(grep -m 1 '^npm install .*npm pack' "$readme") || fail 'the README has no command that installs the package from a clone'
  quietly env CLONE="$root" bash -c "${command/\/path\/to\/kathikon/\"\$CLONE\"}"
}

# deploy FLAG...: runs scenario.py in production mode, with a new node and no orders.
deploy() {
  start_node "node-$BASHPID"
  sql 'TRUNCATE orders' &&
    NODE_ENV=production /usr/bin/python3 "$here/scenario.py" --rows "$postgres_bin/psql -XAtc 'SELECT name FROM orders'" "$@"
}
