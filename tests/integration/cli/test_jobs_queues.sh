#!/usr/bin/env bash
# Tests that queue settings from `kathikon queues` affect real workers and survive a restart. Cases C39, C57 and C84.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_worker() {
  env "$mark=1" "$kathikon" work "$@" >"$scratch/worker" 2>&1 &
  worker=$!
}

stop_worker() {
  kill -TERM "$worker"
  wait "$worker" || fail "the worker ended with $?"
}

# The value of a field of a queue: queue NAME FILTER.
queue() {
  "$kathikon" --json queues show "$1" | jq -r "$2"
}

has() { # QUEUE FILTER VALUE
  [ "$(queue "$1" "$2")" = "$3" ]
}

enqueue() {
  "$kathikon" enqueue job --queue "$1" "${@:2}" >/dev/null || fail "enqueue: $1"
}

start_node node

# ---- C84: a paused queue loses nothing, and a claim that waits for it wakes with the resume ----

enqueue c84
"$kathikon" queues pause 'c84 ' 2>"$scratch/said" && fail 'a name with a blank was taken'
expect_text "$scratch/said" 'the name contains a space'
"$kathikon" queues pause c84 early >/dev/null || fail 'pause'
enqueue c84
has c84 .counts.available 2 || fail 'a count changed with the pause'
has early .paused true || fail 'a queue could not be paused before its first job'
start_worker --exec true --queue c84,early
enqueue early
within 5 has early .counts.available 1 || fail 'a paused queue does not take jobs'
stop_node node KILL
start_node node
within 10 has c84 .paused true || fail 'the pause did not survive the node'
has c84 .counts.available 2 || fail 'a job of a paused queue was handed out'
said=$("$kathikon" queues resume --all 2>&1 >/dev/null) || fail 'resume --all'
grep -q 'created later' <<<"$said" || fail 'resume --all does not say what it does not bind'
within 10 has c84 .counts.completed 2 || fail 'the waiting worker did not wake with the resume'
within 10 has early .counts.completed 1 || fail 'the waiting worker did not wake with the resume'
stop_worker
passed 'C84 pause keeps all counts, survives a restart, and resume wakes who waits'

# ---- At most so many at once, whatever the workers would take ----

"$kathikon" queues set few --executing-max 2 >/dev/null || fail 'set'
for _ in 1 2 3 4 5 6; do enqueue few; done
mkdir "$scratch/few"
start_worker --exec "cd '$scratch/few' && mkdir r\$\$ && ls -d r* | wc -l >>seen; sleep 0.2; rmdir r\$\$" --queue few \
  --concurrency 6
within 15 has few .counts.completed 6 || fail "the jobs were not done: $(queue few .counts)"
stop_worker
[ "$(sort -n "$scratch/few/seen" | tail -1)" -le 2 ] || fail 'more than two ran at once'
passed 'no more than executing_max jobs run at once, and each that ends lets the next one start'

# ---- A rate limit wakes who waits when the next token comes ----

"$kathikon" queues set slow --rate 2/1s >/dev/null || fail 'set --rate'
for _ in 1 2 3 4 5; do enqueue slow; done
begin=$(date +%s%N)
start_worker --exec true --queue slow --concurrency 4
within 15 has slow .counts.completed 5 || fail 'the rate limit lets nothing through'
took=$((($(date +%s%N) - begin) / 1000000))
[ "$took" -ge 1400 ] || fail "five jobs at 2 a second took $took ms"
stop_worker
passed "five jobs at 2 a second took $took ms"

# ---- C39: weights share out the turns ----

for _ in 1 2 3 4; do
  enqueue heavy
  enqueue light
done
# shellcheck disable=SC2016 # the words with $ are for the command
start_worker --exec "echo \"\$KATHIKON_QUEUE\" >>'$scratch/order'" --queue heavy=2,light=1
within 15 has light .counts.completed 4 || fail 'a queue starves'
stop_worker
order=$(tr '\n' ' ' <"$scratch/order")
[ "$order" = 'heavy light heavy heavy light heavy light light ' ] || fail "the order is $order"
"$kathikon" work --exec true --queue a=0 2>"$scratch/said" && fail 'a weight of 0 was taken'
grep -q '1 to 1000' "$scratch/said" || fail "a weight of 0: $(cat "$scratch/said")"
passed "C39 two queues share by weight: $order"

# ---- Purge and delete; C57: nothing is left of it ----

seq 2500 | sed 's/.*/{"worker":"w","queue":"many","schedule_in_ms":9000000}/' >"$scratch/many"
"$kathikon" enqueue --jsonl "$scratch/many" >/dev/null || fail 'enqueue --jsonl'
"$kathikon" queues delete many --yes 2>"$scratch/said" && fail 'a queue with jobs was deleted'
grep -q 'purge it first' "$scratch/said" || fail "delete says: $(cat "$scratch/said")"
"$kathikon" queues purge many --state scheduled 2>"$scratch/said" </dev/null && fail 'purged without --yes'
grep -q '2500 scheduled jobs.*--yes' "$scratch/said" || fail "purge says: $(cat "$scratch/said")"
[ "$("$kathikon" queues purge many --state scheduled --yes)" = 'many: 2500 removed, 0 left' ] || fail 'purge'
"$kathikon" queues delete many --yes >/dev/null || fail 'the empty queue was not deleted'
"$kathikon" queues show many 2>/dev/null
[ $? -eq 3 ] || fail 'a deleted queue is shown'
"$kathikon" queues set x --rate 0/1s 2>"$scratch/said" && fail 'a rate of nothing was taken'
"$kathikon" queues set x --jitter 101 2>"$scratch/said" && fail 'a jitter of 101 % was taken'
passed 'C57 purge says what it will do and wants --yes; an empty queue can be deleted'

# ---- The cluster accepts U+009B, which a terminal treats like ESC [ ----
csi=$'\xc2\x9b'
escaped() { # ARGUMENT...: the CLI prints the character as an escape
  "$kathikon" "$@" >"$scratch/out" || fail "$* exited with $?"
  if LC_ALL=C grep -qF "$csi" "$scratch/out"; then fail "$* printed a control character"; fi
  grep -qF 'a\u009b2J' "$scratch/out" || fail "$* printed: $(cat "$scratch/out")"
}
"$kathikon" queues pause escapes --reason "a${csi}2J" >/dev/null || fail 'pause with a reason'
escaped queues show escapes
"$kathikon" cron set escapes '0 0 29 2 *' --worker "a${csi}2J" >/dev/null || fail 'cron set'
escaped cron show escapes
escaped cron list
passed 'control characters in pause reasons and task names are printed as escapes'

# ---- Two queues share a dead-letter queue ----
"$kathikon" queues set left --dead-letter-queue dead 2>"$scratch/said" && fail 'half a rule was accepted'
expect_text "$scratch/said" 'needs both'
"$kathikon" queues set left --dead-letter-queue dead --dead-letter-after 20 >/dev/null 2>"$scratch/said" || fail 'set a rule'
expect_text "$scratch/said" 'discarded after 20 attempts'
"$kathikon" queues set left --dead-letter-after 1 --waiting-max 1 >/dev/null || fail 'change a rule'
"$kathikon" queues set right --dead-letter-queue dead --dead-letter-after 1 --lease 9s >/dev/null || fail 'set a rule and a setting'
enqueue left
enqueue right
"$kathikon" enqueue job --queue left 2>"$scratch/said" && fail 'a full queue accepted a job'
expect_text "$scratch/said" 'limit on waiting jobs'
"$kathikon" work --exec false --queue left,right --max-jobs 2 >/dev/null 2>&1 || fail 'the worker failed'
moved=$("$kathikon" --json jobs --queue dead --state available | jq -r '.jobs[] | select(.moved_from == "left").id')
"$kathikon" show "$moved" | grep -qx 'moved from    left' || fail 'show does not name the source of a dead letter'
seq 300 | sed 's/.*/{"worker":"job","queue":"dead"}/' | "$kathikon" enqueue --jsonl - >/dev/null 2>&1 || fail 'fill the queue'

# A dump carries the rules, and the source of each dead letter.
"$kathikon" cluster dump 2>/dev/null | grep -E '"(name|queue)":"(left|right|dead)"' >"$scratch/dump"
"$kathikon" queues set left --dead-letter-after 0 --waiting-max 0 >/dev/null || fail 'remove the rules'
has left '[.dead_letter_queue, .waiting_max] | @json' '[null,null]' || fail 'the rules were not removed'
"$kathikon" cluster load "$scratch/dump" >/dev/null 2>&1 || fail 'load'
has left '[.dead_letter_queue, .dead_letter_after, .waiting_max] | @json' '["dead",1,1]' || fail 'the load lost the rules'

[ "$("$kathikon" queues redrive dead 2>"$scratch/said")" = 'dead: 2 moved, 300 left' ] || fail 'redrive'
expect_text "$scratch/said" 'use --to'
for name in left right; do
  [ "$("$kathikon" --json jobs --queue "$name" --state available | jq -c '[.jobs[].attempts]')" = '[0]' ] || fail "$name lacks its job"
done
[ "$("$kathikon" queues redrive dead --to left)" = 'dead: 300 moved, 0 left' ] || fail 'redrive to a named queue'
passed 'a redrive returns each dead letter to its source, and dumps carry the rules'

token=$("$kathikon" token)
KATHIKON_TOKEN=$token "$kathikon" token --access-key | grep -qxE 'KTH[0-9A-F]{72}' || fail 'no access key was printed'
"$kathikon" token --access-key 2>"$scratch/said" && fail 'an access key was printed without a token'
expect_text "$scratch/said" KATHIKON_TOKEN
passed 'token --access-key needs an access token'
