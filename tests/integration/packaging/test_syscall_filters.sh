#!/usr/bin/env bash
# Tests that each program works under the system call filter of its systemd unit.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
units=$root/deploy/systemd
filtered=(env "$mark=1" /usr/bin/python3 -B "$root/tests/integration/packaging/syscall_filter.py")
export PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1 RUBYLIB=$root/client/ruby/lib PATH=$build:$root/client/ruby/exe:$PATH
export KATHIKON_TIMEOUT=$((20 * factor))s
ulimit -c 0
cd "$scratch" || exit 1

# completes ID: the job has the result "yes".
completes() {
  [ "$("$kathikon" wait "$1" --for "$((20 * factor))s")" = '"yes"' ]
}

# serves UNIT QUEUE COMMAND...: the worker runs a job, and shuts down gracefully.
serves() {
  local unit=$1 queue=$2 worker
  shift 2
  "${filtered[@]}" "$units/$unit" "$@" 2>worker.log &
  worker=$!
  completes "$("$kathikon" enqueue served --queue "$queue" --args '{}')" || fail "$unit: $* ran no job: $(cat worker.log)"
  kill -TERM "$worker"
  wait "$worker" || fail "$unit: $* exited with $? after SIGTERM: $(cat worker.log)"
  passed "$unit: $*"
}

pick_port
"${filtered[@]}" "$units/kathikond.service" "$kathikond" --data node --listen_client "127.0.0.1:$port" 2>node.log &
export KATHIKON_NODES=127.0.0.1:$port
within 20 contains node.log event=leader_ready || fail "kathikond.service: $(cat node.log)"

cat >tasks.py <<'EOF'
from kathikon import task
task("served", queue="python3")(lambda: "yes")
EOF
cat >worker.mjs <<EOF
import {Worker} from "$root/client/javascript/lib/worker.js";
await new Worker({queues: ["node"]}).handle("served", () => "yes").run();
EOF
cat >tasks.rb <<'EOF'
require "kathikon"
class Served
  include Kathikon::Task
  task "served", queue: "ruby"
  def perform = "yes"
end
EOF
mapfile -t programs < <(sed -n 's/^#\?PROGRAM="\(.*\)"/\1/p' "$units/app.conf")
[ "${#programs[@]}" -ge 3 ] || fail 'app.conf lacks its examples'
for program in "${programs[@]}"; do
  read -ra words <<<"$program"
  serves kathikon-app@.service "${words[0]##*/}" "${words[@]}"
done
serves kathikon-work@.service commands kathikon work --queue commands --exec "node -e 'process.stdout.write(JSON.stringify(\"yes\"))'"

"${filtered[@]}" "$units/kathikon-app@.service" elixir -e 'IO.puts(:yes)' >out 2>&1 || fail "the Erlang VM: $(cat out)"
"${filtered[@]}" "$units/kathikon-app@.service" go version >out 2>&1 || fail "the Go runtime: $(cat out)"
passed 'kathikon-app@.service: the Erlang VM and the Go runtime start'

mkdir -m 700 spool
pick_port
id=$(KATHIKON_NODES=127.0.0.1:$port KATHIKON_SPOOL=$scratch/spool KATHIKON_TIMEOUT=1s /usr/bin/python3 -c 'from kathikon import *
job = Client().enqueue(NewJob("spooled", {}))
assert job.outcome == "spooled"
print(job.id)') || fail 'no job was spooled'
"${filtered[@]}" "$units/kathikon-spool@.service" kathikon relay --spool spool 2>relay.log &
within 20 kathikon show "$id" >out 2>&1 || fail "the spool relay: $(cat relay.log)"
passed 'kathikon-spool@.service: a spooled job reaches the node'

mkdir backups
"${filtered[@]}" "$units/kathikon-backup.service" "$root/deploy/backup" backups 1 >out 2>&1 || fail "the backup: $(cat out)"
passed 'kathikon-backup.service: a backup is taken and verified'

# Which calls a runtime or library probes for depends on its version. No unit allows syslog(2); action 10 only reads a size.
for unit in "$units"/*.service; do
  "${filtered[@]}" "$unit" /usr/bin/python3 -c 'import ctypes, errno
assert ctypes.CDLL(None, use_errno=True).klogctl(10, None, 0) == -1 and ctypes.get_errno() == errno.EPERM' ||
    fail "${unit##*/}: a call outside the filter did not fail with EPERM"
done
passed 'in each unit a call outside the filter fails, and the process continues'
