#!/usr/bin/env bash
# Tests `kathikon enqueue --jsonl` with a large input: memory is bounded, every line is accounted for, and the progress bar
# appears only on a terminal.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node

lines=100000
seq "$lines" | sed 's/.*/{"worker":"w","queue":"many","args":{"n":&},"schedule_in_ms":9000000}/' >"$scratch/jobs"
# The sanitizers reserve address space without end.
[ "${build##*/}" != release ] || ulimit -S -v 150000
"$kathikon" enqueue --jsonl - <"$scratch/jobs" >"$scratch/ids" 2>"$scratch/said" || fail "enqueue: $(tail -n 3 "$scratch/said")"
ulimit -S -v unlimited
[ "$(sort -u "$scratch/ids" | wc -l)" -eq "$lines" ] || fail 'not every line has its id'
grep -q "^kathikon: $lines new, 0 already existed, 0 rejected$" "$scratch/said" || fail "it says: $(cat "$scratch/said")"
grep -q $'\r' "$scratch/said" && fail 'a bar without a terminal'
[ "$("$kathikon" --json stats | jq .counts.scheduled)" = "$lines" ] || fail 'the cluster has another number'
passed "$lines lines with bounded memory"

# script(1) is the terminal.
head -n 3000 "$scratch/jobs" >"$scratch/some"
# shellcheck disable=SC2094 # it is a terminal's log
script -qefc "'$kathikon' enqueue --jsonl '$scratch/some' >'$scratch/ids'" "$scratch/screen" >/dev/null </dev/null || fail "in a terminal: $(cat "$scratch/screen")"
grep -q '\[#*\.*\] *[0-9]*%  [0-9]* jobs, [0-9]* per second' "$scratch/screen" || fail "no bar: $(cat "$scratch/screen")"
grep -q '3000 new' "$scratch/screen" || fail 'the sum is missing behind the bar'
passed 'the bar on a terminal'

# ---- What flags say holds for lines that do not say it themselves ----
printf '%s\n' '{"worker":"w"}' '{"worker":"w","queue":"own","priority":2,"schedule_at_ms":9000000000000,"tags":["b"]}' >"$scratch/two"
mapfile -t ids < <("$kathikon" enqueue --jsonl "$scratch/two" --queue mail --priority 9 --in 1h --tag a --args '[1]' 2>/dev/null)
about() { # ID: queue, priority, tags, whether it waits for more than a day
  "$kathikon" --json show "$1" | jq -c '[.queue, .priority, .tags, .scheduled_at_ms - .inserted_at_ms > 86400000]'
}
[ "$(about "${ids[0]}")" = '["mail",9,["a"],false]' ] || fail "the first line: $(about "${ids[0]}")"
[ "$("$kathikon" --json show "${ids[0]}" | jq -r .state)" = scheduled ] || fail 'the first line runs at once'
[ "$(about "${ids[1]}")" = '["own",2,["b"],true]' ] || fail "the second line: $(about "${ids[1]}")"
"$kathikon" enqueue --jsonl "$scratch/two" --id "${ids[0]}" 2>"$scratch/said" && fail 'one id for all lines'
passed 'flags hold for all lines'

# ---- No answer: what may be stored can be sent again without making second jobs ----
kill -STOP "${node_pid[node]}"
"$kathikon" --timeout 1s enqueue --jsonl "$scratch/two" --queue again >"$scratch/ids" 2>"$scratch/said"
code=$?
kill -CONT "${node_pid[node]}"
[ "$code" -eq 5 ] || [ "$code" -eq 4 ] || fail "exit code $code without an answer"
[ ! -s "$scratch/ids" ] || fail 'an id was printed as if the job were stored'
sed -n 's/.*line [0-9]*: the job may or may not have been enqueued.*"id":"\([0-9a-f-]*\)".*/\1/p' "$scratch/said" >"$scratch/open"
[ "$(wc -l <"$scratch/open")" -eq 2 ] || fail "it says: $(cat "$scratch/said")"
expect_text "$scratch/said" 'the outcome of 2 lines is unknown, starting at line 1'
sed 's/.*/{"worker":"w","queue":"again","id":"&"}/' "$scratch/open" >"$scratch/two"
for _ in 1 2; do
  "$kathikon" enqueue --jsonl "$scratch/two" >"$scratch/ids" 2>"$scratch/said"
done
[ "$("$kathikon" --json jobs --queue again | jq '.jobs | length')" -eq 2 ] || fail 'lines were stored twice'
passed 'lines whose outcome is open are named with their ids'

# ---- No room: each line is stored or refused, and nobody has to guess ----
start_node small --state_max 16M --payload_max 0
within 20 contains "$scratch/small.log" 'event=state_max' || fail "$(cat "$scratch/small.log")"
words=$(noise 3000 1)
for _ in {1..6000}; do echo "{\"worker\":\"w\",\"args\":\"$words\"}"; done >"$scratch/large"
for _ in 1 2; do # until it is full, and when it is
  "$kathikon" enqueue --jsonl "$scratch/large" >"$scratch/ids" 2>"$scratch/said"
  [ $? -eq 1 ] || fail "no room, and it says $(tail -n 3 "$scratch/said")"
  grep -q 'is unknown' "$scratch/said" && fail "it does not know: $(grep 'is unknown' "$scratch/said" | tail -n 3)"
  # What it read is stored or refused, and it says where it ended.
  answered=$(sed -n 's/^kathikon: \([0-9]*\) new, 0 already existed, \([0-9]*\) rejected$/\1 + \2/p' "$scratch/said")
  expect_text "$scratch/said" "the lines after line $((answered)) were not sent"
done
expect_text "$scratch/said" ': 0 new, 0 already existed'
"$kathikon" relay --spool "$scratch/spool" --exit-when-idle 1ms 2>"$scratch/said" || fail "relay: $(cat "$scratch/said")"
"$kathikon" enqueue w --args "\"$words\"" --spool "$scratch/spool" >/dev/null 2>"$scratch/said" || fail "no room, and a job is not spooled: $(cat "$scratch/said")"
expect_text "$scratch/said" 'it was saved in'
passed 'lines for which there is no room are refused'

# ---- At payload_max, only the large jobs are rejected ----
start_node limited --payload_max 10K
within 20 contains "$scratch/limited.log" 'event=payload_max' || fail "$(cat "$scratch/limited.log")"
has_limit() { [ "$("$kathikon" --json stats | jq .payload_bytes_max)" = "$1" ]; }
within 20 has_limit 10240 || fail 'stats does not show payload_max'
{ head -n 4 "$scratch/large"; echo '{"worker":"w"}'; } | "$kathikon" enqueue --jsonl - >/dev/null 2>"$scratch/said" && fail 'payload_max is ignored'
expect_text "$scratch/said" 'line 4: payload_max is reached, mostly by unfinished jobs: add workers or purge queues, or raise the limit'
expect_text "$scratch/said" '3 new, 0 already existed, 2 rejected'
"$kathikon" enqueue w --args "\"$words\"" --spool "$scratch/spool" >/dev/null 2>"$scratch/said" || fail "a job is not spooled: $(cat "$scratch/said")"
expect_text "$scratch/said" 'it was saved in'
passed 'payload_max rejects only large jobs'

# ---- A backlog at payload_max drains, even if each job enqueues another ----
start_node backlog --payload_max 64K
within 20 has_limit 65536 || fail 'stats does not show payload_max'
head -n 30 "$scratch/large" | "$kathikon" enqueue --jsonl - --max-attempts 1000 >"$scratch/ids" 2>/dev/null && fail 'the backlog does not reach payload_max'
KATHIKON_JOB_ID=$(head -n 1 "$scratch/ids") KATHIKON_TOKEN=1 "$kathikon" enqueue w --args "\"$words\"" --spool "$scratch/spool" >/dev/null 2>"$scratch/said"
expect_text "$scratch/said" 'it was saved in' # An invalid lease gives no headroom, and does not prevent spooling.
"$kathikon" queues set default --backoff fixed --backoff-base 200ms --backoff-cap 200ms >/dev/null || fail 'cannot set the backoff'
env "$mark=1" "$kathikon" work --queue default --exec "'$kathikon' enqueue w --queue next --args-file -" 2>"$scratch/work.log" &
has_drained() { [ "$("$kathikon" --json queues show next 2>/dev/null | jq .counts.available)" = "$(wc -l <"$scratch/ids")" ]; }
within 30 has_drained || fail "the backlog does not drain: $(tail -n 3 "$scratch/work.log")"
kill $!
passed 'a backlog at payload_max drains'

# ---- A job follows its dependency, even if the two do not fit in one request ----
export KATHIKON_NODES=${node_address[node]}
for i in {1..40}; do
  printf '{"worker":"w","queue":"chain","id":"%032x","args":"%s"%s}\n' "$i" "$(noise 60000 "$i")" \
    "$([ "$i" = 1 ] || printf ',"after":["%032x"]' $((i - 1)))"
done >"$scratch/chain"
"$kathikon" enqueue --jsonl "$scratch/chain" >/dev/null 2>"$scratch/said" || fail "a job came before the one that it waits for: $(cat "$scratch/said")"
passed 'jobs that wait for others keep their order'
