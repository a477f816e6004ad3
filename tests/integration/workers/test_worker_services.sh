#!/usr/bin/env bash
# Checks that each worker that the systemd unit's settings name works with the unit's command.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
speed_up_runtimes
cd "$root" || exit 1

export KATHIKON_TIMEOUT=$((30 * factor))s
start_node node
unit=deploy/systemd/kathikon-app@.service
start=$(sed -n 's/^ExecStart=//p' "$unit")
mkdir "$scratch/srv"
printf '%s\n' 'from kathikon import task' '@task("served", queue="python3")' 'def served():' '    return "yes"' >"$scratch/srv/tasks.py"
printf '%s\n' "import {Worker} from '$root/client/javascript/lib/worker.js';" \
  'await new Worker({queues: ["node"]}).handle("served", () => "yes").run();' >"$scratch/srv/worker.mjs"
printf '%s\n' 'require "kathikon"' 'class Served' 'include Kathikon::Task' 'task "served", queue: "ruby"' 'def perform = "yes"' 'end' \
  >"$scratch/srv/tasks.rb"
while IFS= read -r program; do
  (
    cd "$scratch/srv" || exit
    set -a
    # shellcheck source=deploy/systemd/app.conf
    . "$root/deploy/systemd/app.conf"
    # shellcheck disable=SC2034 # for the worker
    PYTHONPATH=$root/client/python RUBYLIB=$root/client/ruby/lib PATH=$root/client/ruby/exe:$PATH
    # shellcheck disable=SC2034 # as above
    KATHIKON_URL=http://${node_http[node]} PROGRAM=$program
    unset KATHIKON_NODES
    eval "exec env $mark=1 $start"
  ) 2>"$scratch/worker" &
  worker=$!
  name=${program%% *}
  id=$("$kathikon" enqueue served --queue "${name##*/}" --args '{}') || fail 'enqueue'
  [ "$("$kathikon" wait "$id" --for "$((60 * factor))s")" = '"yes"' ] || fail "$program: $(cat "$scratch/worker")"
  kill -TERM "$worker"
  wait "$worker" || fail "$program ended with $? after SIGTERM: $(cat "$scratch/worker")"
  passed "as a service: $program"
done < <(sed -n 's/^#\?PROGRAM="\(.*\)"/\1/p' deploy/systemd/app.conf)
accepts() { # UNIT VARIABLE=VALUE
  env "$2" sh -c "$(sed -n 's/\$\$/$/g; s/^ExecStartPre=//p' "deploy/systemd/kathikon-$1@.service")" 2>"$scratch/out"
}
# systemd removes the space between a closing quote and a comment.
for setting in 'app PROGRAM=node worker.mjs # mail' 'app PROGRAM=node worker.mjs mail#main' 'work COMMAND=convert --to /data# main'; do
  accepts "${setting%% *}" "${setting#* }" && fail "a trailing comment is accepted: $setting"
  expect_text "$scratch/out" 'has a trailing comment'
done
# shellcheck disable=SC2016 # for the command's shell
for setting in 'app PROGRAM=node worker.mjs' 'work COMMAND=cat # a shell comment' 'work COMMAND=[ $# = 0 ] && echo ${name#a} "#ops"'; do
  accepts "${setting%% *}" "${setting#* }" || fail "$setting: $(cat "$scratch/out")"
done
passed 'a trailing comment does not become an argument'
exposure=$(systemd-analyze security --offline=true --no-pager "$unit" 2>/dev/null | sed -n 's/.*exposure level for [^:]*: \([0-9.]*\).*/\1/p')
awk -v e="${exposure:-10}" 'BEGIN { exit !(e <= 2.0) }' || fail "the exposure of the unit is $exposure, over 2.0"
