#!/usr/bin/env bash
# Tests the guides "Local development" and "Typed tasks" with the real Pydantic, pytest, freezegun and Zod, and the collectors of the
# recipes. It needs micromamba and npm. Arguments select parts by name, and KTH_PYDANTIC selects Pydantic's version.
# shellcheck source=tests/integration/development/application.sh
. "$(dirname "${BASH_SOURCE[0]}")/application.sh"
here=$root/tests/integration/development

python() {
  local packages prefix
  mapfile -t packages < <(grep '^[^#]' "$root/tests/integration/third_party/conda.txt")
  [ -z "${KTH_PYDANTIC:-}" ] || packages=(python "pydantic$KTH_PYDANTIC" pytest freezegun)
  prefix=$("$root/tests/support/environment" conda "${packages[@]}") || return 1
  cp "$here"/*.py "$root/client/examples/collector.py" . && cat frozen.py >>conftest.py &&
    [ "$(unless_hung "$prefix/bin/python" shipping.py)" = 2030 ] &&
    unless_hung "$prefix/bin/python" -m pytest -q &&
    uses_sandbox "$prefix/bin/python" -m pytest -q test_fixtures.py -k empty_cluster
}

zod() {
  local prefix valid invalid
  prefix=$("$root/tests/support/environment" locked "$root/tests/integration/third_party") &&
    ln -s "$prefix/node_modules/zod" node_modules || return 1
  valid=$("$kathikon" enqueue remind --args '{"at": "2030-01-02T00:00:00Z"}')
  invalid=$("$kathikon" enqueue remind --args '{"at": "soon"}')
  node reminders.mjs &
  within 60 job_is "$valid" '.result == "2030"' && within 60 job_is "$invalid" '.state == "retryable" and (.errors[0].reason | test("^TypeError: at: Invalid"))' &&
    kill $! && wait $!
}

collector() {
  unless_hung node "$here/collector.test.mjs"
}

node_watch() {
  survives_edit Node.js worker.mjs
}

# By default, nodemon sends SIGUSR2 to the worker and to its children. The watchdog must survive, and report the crash.
usr2() {
  local id
  write_workers usr2 1
  node worker.mjs &
  id=$(start_job usr2) || return 1
  # shellcheck disable=SC2046 # The output is a list of process ids.
  kill -USR2 $(ps -o pid= --ppid $!) $!
  within 60 job_is "$id" '.attempts == 1'
}

# The page's node gets a free port instead of the default one.
persistent_node() {
  pick_port
  KATHIKON_NODES=127.0.0.1:$port PATH=$build:$PATH unless_hung bash -e <<'COMMANDS'
kathikond() { exec kathikond "$@" --listen_client "$KATHIKON_NODES"; }
(. ./start; kathikon enqueue kept >id; kill %1; wait %1)
(. ./start; kathikon show "$(cat id)"; . ./reset)
(. ./start; [ "$(kathikon show "$(cat id)" || echo $?)" = 3 ]; . ./reset)
COMMANDS
}

[ $# -gt 0 ] || set -- python zod collector node_watch usr2 persistent_node
run_parts "$@"
