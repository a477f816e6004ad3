#!/usr/bin/env bash
# Tests `kathikon wait` and `events`. A wait returns when its job finishes, even across a killed node. Events arrive once and in
# order, and a cursor resumes the stream.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

work() { # COMMAND: runs one job
  unless_hung "$kathikon" work --exec "$1" --queue follow --max-jobs 1 >/dev/null 2>&1
}

# Succeeds if a client is connected to the node.
is_connected() {
  ss -Htn state established "dport = :${KATHIKON_NODES#*:}" | grep -q .
}

# ends_with CODE COMMAND...: the command ends with that exit code.
ends_with() {
  local wanted=$1 code=0
  shift
  "$@" || code=$?
  [ "$code" -eq "$wanted" ]
}

start_node node

# ---- wait: how it ended is the exit code, and the result is written as it is ----
id=$("$kathikon" enqueue job --queue follow)
env "$mark=1" "$kathikon" wait "$id" --for $((60 * factor))s >"$scratch/result" 2>"$scratch/words" &
waiting=$!
ends_with 4 "$kathikon" wait "$id" --for 100ms >/dev/null 2>&1 || fail 'a job that waits has not ended'
work "printf 'a\\001b'"
wait "$waiting" || fail "wait for a completed job: $(cat "$scratch/words")"
printf 'a\001b' | cmp -s - "$scratch/result" || fail 'the result is another'
id=$("$kathikon" enqueue job --queue follow --max-attempts 1)
work 'exit 100'
ends_with 7 "$kathikon" wait "$id" || fail 'wait for a discarded job'
id=$("$kathikon" enqueue job --queue follow --in 1h)
"$kathikon" cancel "$id" >/dev/null || fail 'cancel'
ends_with 6 "$kathikon" wait "$id" || fail 'wait for a cancelled job'
ends_with 3 "$kathikon" wait 00000000000000000000000000000001 2>/dev/null || fail 'wait for no job'
passed 'wait says how a job ended'

# ---- wait across a kill of the node ----
id=$("$kathikon" enqueue job --queue follow --in 1h)
env "$mark=1" "$kathikon" wait "$id" --for $((60 * factor))s >/dev/null 2>"$scratch/words" &
waiting=$!
within 5 is_connected || fail 'the wait does not connect'
stop_node node KILL
start_node node
within 10 "$kathikon" stats >/dev/null || fail 'the node does not come back'
"$kathikon" cancel "$id" >/dev/null || fail 'cancel after the kill'
ends_with 6 wait "$waiting" || fail "a wait did not outlive its node: $(cat "$scratch/words")"
passed 'a wait outlives a kill of the node'

# ---- events ----
"$kathikon" --json events >"$scratch/all" || fail 'events'
jq -s -e 'map(.seq) == [range(1; length + 1)]' "$scratch/all" >/dev/null || fail 'events are not numbered one by one'
[ "$(jq -s 'length' "$scratch/all")" -eq 10 ] || fail "there are $(jq -s 'length' "$scratch/all") events, not 10"
"$kathikon" --json events --job "$id" >"$scratch/out" || fail 'events of a job'
[ "$(jq -r '.event' "$scratch/out" | tr '\n' ' ')" = 'enqueued cancelled ' ] || fail 'the events of a job are others'
[ "$("$kathikon" --json events --state discarded | jq -r .to)" = discarded ] || fail 'events by state'
[ -z "$("$kathikon" events --queue nobody)" ] || fail 'events of a queue that is not there'
[ "$("$kathikon" events --from 8 | wc -l)" -eq 2 ] || fail 'events behind a cursor'
last=$("$kathikon" --json events | jq -s 'last.seq')
env "$mark=1" "$kathikon" --json events --follow --from "$last" --limit 2 >"$scratch/followed" 2>"$scratch/words" &
following=$!
id=$("$kathikon" enqueue job --queue follow --in 1h)
"$kathikon" cancel "$id" >/dev/null
wait "$following" || fail "events --follow: $(cat "$scratch/words")"
[ "$(jq -r '.to' "$scratch/followed" | tr '\n' ' ')" = 'scheduled cancelled ' ] || fail 'what was followed is another'
passed 'events come once and in order, also as they happen'

# ---- A filter looks through all that is kept, not only at the first that a node is willing to look at ----
seq 70000 | sed 's/.*/{"worker":"w","queue":"loud"}/' | "$kathikon" enqueue --jsonl - >/dev/null 2>&1 || fail enqueue
"$kathikon" enqueue w --queue quiet >/dev/null || fail enqueue
[ "$("$kathikon" events --queue quiet | wc -l)" -eq 1 ] || fail 'an event behind 70,000 others was not found'
passed 'a filter finds what lies behind many other events'
