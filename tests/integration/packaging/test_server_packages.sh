#!/usr/bin/env bash
# Installs the kathikon-server packages with pip and npm, and runs jobs on the nodes that the test helpers find in them.
#
#   test_server_packages.sh [DIST]      Without a release, the test packs scripts that run the built programs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
packages=$(realpath "${1:-$scratch}")/static
cd "$scratch" || exit 1
export HOME=$scratch TMPDIR=$scratch npm_config_cache=$scratch/npm npm_config_update_notifier=false npm_config_offline=true "$mark=1"
export PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1 KATHIKON_TIMEOUT=$((30 * factor))s
unset KATHIKOND

script() { printf '#!/bin/sh\n%s\n' "$2" | install -D /dev/stdin "$1"; } # FILE COMMAND

if [ $# -eq 0 ]; then
  tree=tree-$(uname -m)
  for program in kathikond kathikon; do script "$tree/bin/$program" "exec '$build/$program' \"\$@\""; done
  cp "$root/LICENSE" "$tree"
  mkdir static
  quietly "$root/deploy/static/packages.py" 1.2.3~dev static "$tree"
fi
script other/kathikond 'echo the other node >&2'
PATH=$scratch/other:$PATH

cat >job.py <<'PYTHON'
from kathikon import Worker, task
from kathikon.testing import node

double = task("double")(lambda n: 2 * n)
with node(), Worker():
    assert double.enqueue(21).result() == 42
PYTHON
cat >job.mjs <<JS
import assert from "node:assert";
import {Client} from "$root/client/javascript/lib/index.js";
import {node} from "$root/client/javascript/lib/testing.js";
import {Worker} from "$root/client/javascript/lib/worker.js";

const {stop} = await node();
new Worker().handle("double", ({n}) => 2 * n).run();
assert.equal(await (await new Client().enqueue("double", {n: 21})).result(), 42);
await stop();
JS

uses_other_node() { # COMMAND...
  unless_hung "$@" >out 2>&1
  expect_text out 'the other node'
}

quietly /usr/bin/python3 -m venv --without-pip venv
uses_other_node venv/bin/python job.py
quietly /usr/bin/python3 -m pip --python venv/bin/python install --no-index --find-links "$packages" kathikon-server
quietly unless_hung venv/bin/python job.py
KATHIKOND=other/kathikond uses_other_node venv/bin/python job.py
passed 'Python prefers KATHIKOND, then the wheel in an environment that is not activated, and then the PATH'

quietly /usr/bin/python3 -m pip install --no-index --find-links "$packages" --target target kathikon-server
PYTHONPATH=$PYTHONPATH:target quietly unless_hung /usr/bin/python3 job.py
passed 'Python finds a wheel that was installed with --target'

for command in '/usr/bin/python3 job.py' 'node job.mjs'; do
  # shellcheck disable=SC2086 # The words are separate arguments.
  KATHIKOND=absent unless_hung $command >out 2>&1
  expect_text out 'Install the kathikon-server package'
done
passed 'both helpers say how to get a missing node'

echo '{}' >package.json
uses_other_node node job.mjs
quietly npm install --no-audit --no-fund --save-dev "$packages"/kathikon-server-*.tgz
quietly npm ci --no-audit --no-fund
quietly unless_hung env -C / node "$scratch/job.mjs"
KATHIKOND=other/kathikond uses_other_node node job.mjs
passed 'JavaScript prefers KATHIKOND, then the npm package, and then the PATH'

kathikond=node_modules/.bin/kathikon-server start_node node
id=$(npx --no kathikon enqueue answer) || fail "npx enqueued no job: $(cat node.log)"
quietly unless_hung venv/bin/kathikon work --exec 'echo 42' --max-jobs 1
[ "$(unless_hung venv/bin/kathikon wait "$id")" = 42 ] || fail 'the job has the wrong result'
[[ $(readlink "/proc/${node_pid[node]}/exe") == */kathikond ]] || fail 'the launcher is still running, so SIGKILL would not reach the node'
passed "the packages' commands run a job"

rm -r node_modules/kathikon-server/linux-*
! npx --no kathikon-server 2>out || fail 'the launcher succeeded without its programs'
expect_text out 'needs Linux on x64 or arm64'
passed 'the launcher explains that it has no programs for this system'
