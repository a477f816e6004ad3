#!/usr/bin/env bash
# Tests the commands of `kathikon sandbox`, and that it leaves no process or file behind, however it ends.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export TMPDIR="$scratch/temporary files" KATHIKON_TIMEOUT=$((30 * factor))s
unset KATHIKOND
mkdir "$TMPDIR" && mkfifo commands || exit 1
exec {commands}<>commands # The input never ends, as if the caller had forked.

is_clean() { [ -z "$(marked)$(ls -A "$TMPDIR")" ]; }
has_responded() { [ "$(wc -l <responses)" -eq "$sent" ]; }
response() { tail -n 1 responses | jq -er "$1"; }

# begin [LAUNCHER...]: starts a sandbox, and sets pid.
begin() {
  : >responses
  env "$mark=1" "$@" "$kathikon" sandbox --json --settings "${settings:-}" <commands >responses 2>messages &
  pid=$! sent=1
  within 60 has_responded && response .leader >/dev/null && return
  fail "the sandbox did not start: $(cat responses messages)"
}

# send COMMAND CONDITION: checks the response with a jq expression.
send() {
  echo "$1" >&"$commands"
  sent=$((sent + 1))
  within 60 has_responded && response "$2" >/dev/null && return
  fail "$1: $(tail -n 1 responses) does not satisfy $2"
}

# A busy machine must not replace the leader.
settings="election_timeout = $((500 + 250 * factor))" begin KATHIKON_NODE_ID=9 KATHIKON_TOKEN=kth_other KATHIKON_TLS_CA=missing
nodes=$(response .nodes) leader=$(response .leader)
id=$("$kathikon" --nodes "$nodes" enqueue kept) || fail 'the cluster rejects a job'
send 'kill leader' ".leader != null and .leader != $leader and .pids[$leader - 1] == null"
send 'stop leader' '.leader == null and (.pids | map(values) | length) == 1'
send 'kill leader' '.error | test("no leader")'
send 'kill all' '.pids == [null, null, null]'
send $'\n  start\t 2 \r' '.leader == null and .pids[1] != null'
send 'start all' ".leader != null and (.pids | all) and .pids[1] == $(response '.pids[1]')"
quietly "$kathikon" --nodes "$nodes" show "$id"
passed 'nodes restart with their jobs and ports, and ignore the variables of another cluster'

for line in 'kill 0' 'kill 4' 'stop 12' 'start 1 2'; do send "$line" '.error | test("invalid node")'; done
for line in kill 'restart 1' "$(printf 'x%.0s' {1..500})"; do send "$line" '.error | test("invalid command")'; done
send status '.pids | all'
passed 'an invalid command changes nothing'

quietly "$kathikon" --nodes "$nodes" user set admin cluster
kill -KILL "$(response '.pids[0]')"
within 30 contains messages 'node 1 was killed by signal 9' || fail "the exit is not reported: $(cat messages)"
send 'start 1' '.pids | all'
echo quit >&"$commands"
wait "$pid" && fail 'the exit code is 0 after failed commands'
is_clean || fail 'quit leaves something behind'
passed 'a node that another process killed can be restarted, even in a cluster with users'

printf 'stop all' | env "$mark=1" "$kathikon" sandbox >printed || fail "the exit code is $?"
expect_text printed 'export KATHIKON_URL=http://127.0.0.1:'
expect_text printed 'node 1: down, node 2: down, node 3: down'
is_clean || fail 'the end of the input leaves something behind'
begin
kill -TERM "$pid"
wait "$pid" || fail "the exit code after SIGTERM is $?"
is_clean || fail 'SIGTERM leaves something behind'
begin setsid
kill -KILL -- "-$pid"
within 30 is_clean || fail 'SIGKILL to the process group leaves something behind'
begin sh -c '"$@"; exit' caller
kill -KILL "$pid"
within 30 is_clean || fail 'SIGKILL to the caller leaves something behind'
passed 'nothing is left after the end of the input, SIGTERM or SIGKILL'

# fails_with TEXT [ARGUMENT...]
fails_with() {
  unless_hung env "$mark=1" "$kathikon" sandbox "${@:2}" <commands 2>messages && fail 'the sandbox started'
  expect_text messages "$1"
}
fails_with 'did you mean state_max' --settings 'state_mx = 16M'
KATHIKOND=./missing fails_with 'cannot run ./missing'
TMPDIR=missing fails_with 'cannot create a directory in missing'
is_clean || fail 'a failed start leaves something behind'
passed 'a failed start reports its cause'
