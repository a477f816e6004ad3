#!/usr/bin/env bash
# Tests `kathikon batch`: adding members in several steps and from inside a job, nested batches, waiting, and a killed node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

export kathikon

is() { # ID FILTER VALUE
  [ "$("$kathikon" --json batch show "$1" | jq -r "$2")" = "$3" ]
}

start_node node

# ---- in pieces, over a kill of the node ----
batch=$("$kathikon" batch open --then report --args '{"of":"march"}' --queue ends --note 'march') || fail 'batch open'
[ "$("$kathikon" batch open --id "$batch" --then report --args '{"of":"march"}' --queue ends --note 'march')" = "$batch" ] ||
  fail 'the same open again'
"$kathikon" batch open --id "$batch" --then other >"$scratch/out" 2>&1 && fail 'another batch under the same id'
expect_text "$scratch/out" 'a different batch'
seq 1500 | sed 's/.*/{"worker":"page","args":&}/' >"$scratch/lines"
"$kathikon" enqueue --batch "$batch" --jsonl "$scratch/lines" >"$scratch/out" 2>/dev/null || fail 'enqueue --jsonl --batch'
"$kathikon" enqueue page --batch "$batch" >/dev/null || fail 'enqueue --batch'
is "$batch" .members 1501 || fail 'the members are not counted'
stop_node node KILL
start_node node
within 10 is "$batch" .members 1501 || fail 'the batch did not outlive a kill'
"$kathikon" batch close "$batch" >/dev/null || fail 'batch close'
"$kathikon" enqueue page --batch "$batch" >"$scratch/out" 2>&1 && fail 'a closed batch took a job'
expect_text "$scratch/out" 'closed'
"$kathikon" batch wait "$batch" --for 100ms >/dev/null 2>&1
[ $? -eq 4 ] || fail 'wait: not ended is 4'
"$kathikon" purge default --state available --yes >/dev/null || fail 'purge'
"$kathikon" batch wait "$batch" >"$scratch/out"
[ $? -eq 7 ] || fail 'wait: failed is 7'
expect_text "$scratch/out" 'cancelled     1501'
job=$("$kathikon" --json batch show "$batch" | jq -r .job)
[ "$("$kathikon" --json show "$job" | jq -r '.worker + " " + .state')" = 'report cancelled' ] || fail 'there is no cancelled callback job'
"$kathikon" before "$job" >"$scratch/out" 2>&1
[ $? -eq 3 ] || fail 'before: missing jobs are 3'
expect_text "$scratch/out" '1501 jobs are missing'
passed 'a batch takes its members in pieces and makes its job when they have ended'

# ---- from inside: each page that is fetched finds another one, though the batch is closed ----
batch=$("$kathikon" batch open --then index --queue ends) || fail 'batch open'
"$kathikon" enqueue fetch --batch "$batch" --args 3 --queue web >/dev/null || fail 'enqueue'
"$kathikon" batch close "$batch" >/dev/null || fail 'batch close'
# shellcheck disable=SC2016
"$kathikon" work --queue web --max-jobs 4 --exec '
  n=$(cat)
  [ "$n" -eq 0 ] || "$kathikon" enqueue fetch --batch "$KATHIKON_BATCH" --args $((n - 1)) --queue web' \
  >/dev/null 2>"$scratch/work" &
worker=$!
"$kathikon" batch wait "$batch" --for $((60 * factor))s >"$scratch/out" || { cat "$scratch/work"; fail 'it did not succeed'; }
expect_text "$scratch/out" 'members       4'
job=$("$kathikon" --json batch show "$batch" | jq -r .job)
[ "$("$kathikon" before "$job" --json | jq -r .state | sort | uniq -c | xargs)" = '4 completed' ] || fail 'before: not all members'
"$kathikon" before "$job" | matches 'completed  *fetch' || fail 'before: no line for people'
wait "$worker" || fail 'work'
passed 'who works on a member adds to a closed batch'

# ---- a job for one kind of end ----
batch=$("$kathikon" batch open --then publish --when succeeded --queue ends) || fail 'batch open --when'
"$kathikon" batch close "$batch" >/dev/null || fail 'batch close'
job=$("$kathikon" --json batch show "$batch" | jq -r .job)
[ "$("$kathikon" --json show "$job" | jq -r .worker)" = publish ] || fail 'no job for a success'
batch=$("$kathikon" batch open --then alarm --when failed --queue ends) || fail 'batch open --when'
"$kathikon" batch close "$batch" >/dev/null || fail 'batch close'
is "$batch" .job null || fail 'a job for a failure that was none'
"$kathikon" batch open --when failed >/dev/null 2>&1 && fail '--when without --then'
"$kathikon" batch open --then x --when never >"$scratch/out" 2>&1 && fail 'an unknown --when'
expect_text "$scratch/out" "expected 'ended', 'succeeded' or 'failed'"
passed 'a batch makes its job only for the end that was asked for'

# ---- cancelled, with more members than one command takes ----
batch=$("$kathikon" batch open --then report --queue ends) || fail 'batch open'
"$kathikon" enqueue --batch "$batch" --queue given-up --jsonl "$scratch/lines" >"$scratch/out" 2>/dev/null || fail 'enqueue --jsonl'
[ "$("$kathikon" batch cancel "$batch")" = "$batch: cancelled" ] || fail 'batch cancel'
"$kathikon" batch cancel "$batch" >/dev/null || fail 'batch cancel, once more'
is "$batch" .state failed || fail 'a cancelled batch did not end'
is "$batch" .cancelled 1500 || fail 'its members were not cancelled'
is "$batch" .job null || fail 'a cancelled batch made its job'
[ "$("$kathikon" --json jobs --batch "$batch" --limit 1000 | jq '[.jobs[] | select(.state == "cancelled")] | length')" -eq 1000 ] ||
  fail 'jobs --batch'
"$kathikon" jobs --batch "$batch" --queue x >/dev/null 2>&1
[ $? -eq 2 ] || fail '--batch with --queue'
"$kathikon" batch show "$batch" >"$scratch/out" || fail 'batch show'
expect_text "$scratch/out" 'the batch was cancelled'
"$kathikon" batch cancel 00000000000000000000000000000001 >/dev/null 2>&1
[ $? -eq 3 ] || fail 'no such batch is 3'
passed 'a batch is cancelled with all its members'

# ---- nested; list; delete ----
outer=$("$kathikon" batch open --note outer) || fail 'batch open'
inner=$("$kathikon" batch open --in "$outer" --need any --then part --when ended --queue parts) || fail 'batch open --in'
"$kathikon" batch close "$outer" >/dev/null || fail 'batch close'
"$kathikon" batch close "$inner" >/dev/null || fail 'batch close'
is "$inner" .state failed || fail 'without members none can be completed'
is "$outer" .state closed || fail 'the outer batch does not wait for the job of the inner one'
"$kathikon" batch delete "$outer" >/dev/null 2>&1 && fail 'a batch was deleted that has not ended'
unless_hung "$kathikon" work --queue parts --max-jobs 1 --exec true >/dev/null 2>&1 || fail 'work'
is "$outer" .state failed || fail 'the outer batch has not ended'
[ "$("$kathikon" --json batch list --limit 2 | jq -r '.batches[0].id')" = "$inner" ] || fail 'the youngest is not first'
cursor=$("$kathikon" --json batch list --limit 2 | jq -r .cursor)
[ "$("$kathikon" --json batch list --cursor "$cursor" | jq '.batches | length')" -eq 5 ] || fail 'the second page'
"$kathikon" batch delete "$outer" >/dev/null || fail 'batch delete'
"$kathikon" batch show "$outer" >/dev/null 2>&1
[ $? -eq 3 ] || fail 'a deleted batch is there'
passed 'batches are nested, listed and deleted'

# ---- A batch with a key can be filled again ----
fill() { # KEY [OPTION...]: reads the lines from standard input.
  "$kathikon" batch enqueue - --key "$@" 2>"$scratch/out"
}
key_id() { # KEY: prints the id that the HTTP API derives from the key.
  /usr/bin/python3 -c 'import hashlib, sys
id = bytearray(hashlib.sha256(sys.argv[1].encode()).digest()[:16])
id[6], id[8] = id[6] & 15 | 128, id[8] & 63 | 128
print(id.hex())' "$1"
}
pages() {
  printf '{"worker":"page","queue":"keyed","args":%s}\n' "$@"
}
batch=$(key_id import)
pages 1 2 oops 4 | fill import && fail 'a malformed line was accepted'
expect_text "$scratch/out" "batch $batch is not complete"
is "$batch" '"\(.state) \(.members)"' 'open 2' || fail 'a failed run does not leave the batch open with the earlier jobs'
[ "$(pages 1 2 3 4 | fill import)" = "$batch" ] || fail "the second run: $(cat "$scratch/out")"
expect_text "$scratch/out" '2 new, 2 already existed'
[ "$("$kathikon" --json show "$(key_id "batch:$batch:3")" | jq -r .args)" = 4 ] || fail 'the id of a member does not follow from its position'
pages 1 2 3 4 5 | fill import >/dev/null && fail 'a closed batch has accepted another line'
expect_text "$scratch/out" 'line 5: the batch was closed without this job'
pages 1 2 3 4 | fill import >/dev/null || fail "the fourth run: $(cat "$scratch/out")"
is "$batch" '"\(.state) \(.members)"' 'closed 4' || fail 'a filled batch has changed'

printf '[{"worker":"page","queue":"array"},\n' | fill array && fail 'an unfinished array was accepted'
is "$(key_id array)" .state open || fail 'an unfinished array has closed its batch'
for _ in 1 2; do
  printf '{"worker":"page","queue":"array","unique_key":"%s"}\n' a b a | fill repeats >/dev/null || fail "a repeated key: $(cat "$scratch/out")"
done

# A member adds a job to its closed batch twice, next to a job outside the batch.
cat >"$scratch/grow" <<'SCRIPT'
for _ in 1 2; do "$kathikon" enqueue more --batch "$KATHIKON_BATCH" --key "more-$KATHIKON_JOB_ID" || exit 100; done
printf '{"worker":"outside"}\n{"worker":"more","batch":"%s"}\n' "$KATHIKON_BATCH" | "$kathikon" enqueue --jsonl - || exit 100
SCRIPT
unless_hung "$kathikon" work --queue keyed --max-jobs 1 --exec "sh '$scratch/grow'" 2>"$scratch/out" || fail 'work'
is "$batch" '"\(.members) \(.completed)"' '6 1' || fail "a member cannot add to its batch: $(cat "$scratch/out")"
"$kathikon" batch cancel "$batch" >/dev/null || fail 'batch cancel'
pages 1 | fill import && fail 'a cancelled batch was filled'
expect_text "$scratch/out" "batch $batch was cancelled"

holder=$("$kathikon" enqueue page --unique taken --queue held) || fail 'enqueue'
for _ in 1 2; do
  echo '{"worker":"page","unique_key":"taken"}' | fill twins --duplicates error && fail 'a duplicate is not an error'
  expect_text "$scratch/out" "job $holder holds the unique key"
done
batch=$(echo '{"worker":"page","unique_key":"taken"}' | fill twins) || fail 'a duplicate is an error by default'
is "$batch" '"\(.state) \(.members)"' 'closed 1' || fail 'the batch does not wait for the holder'
unless_hung "$kathikon" work --queue held --max-jobs 1 --exec true 2>"$scratch/out" || fail 'work'
is "$batch" .state succeeded || fail 'the member has not completed with the holder'
passed 'a batch with a key is filled once, however often the command runs'

# ---- --signal-early ----
id=$("$kathikon" enqueue long --queue early) || fail 'enqueue'
env "$mark=1" "$kathikon" work --queue early --grace 1h --signal-early \
  --exec "trap 'touch \"$scratch/saved\"; exit 0' TERM; touch '$scratch/begun'; sleep 3600 & wait" 2>/dev/null &
worker=$!
within 10 test -e "$scratch/begun" || fail 'the command does not start'
kill -TERM "$worker"
within 10 test -e "$scratch/saved" || fail 'the command is not signalled at the start of the grace period'
wait "$worker" || fail "the worker exited with $?"
[ "$("$kathikon" --json show "$id" | jq -r '"\(.state) \(.attempts)"')" = 'available 0' ] || fail 'the interrupted job is not requeued'
passed 'with --signal-early, a command gets the whole grace period to stop'

# ---- --health-file ----
health=$scratch/health
! "$kathikon" work --exec true --exit-when-idle 1ms --health-file "$scratch" 2>"$scratch/why" || fail 'a directory is accepted'
grep -q 'cannot write' "$scratch/why" || fail "the error is: $(cat "$scratch/why")"
touch -d @0 "$scratch/epoch" "$health"
env "$mark=1" "$kathikon" work --queue early --grace 1h --health-file "$health" \
  --exec "touch '$scratch/busy'; while [ -e '$scratch/busy' ]; do sleep 0.1; done" 2>/dev/null &
worker=$!
within 10 test -e "$scratch/busy" || fail 'the command does not start'
within 10 test "$health" -nt "$scratch/epoch" || fail 'the health file is not created'
kill -TERM "$worker"
touch -d @0 "$health"
within 10 test "$health" -nt "$scratch/epoch" || fail 'the health file is not touched during the grace period'
rm "$scratch/busy"
wait "$worker" || fail "the worker exited with $?"
[ ! -e "$health" ] || fail 'the health file outlives the worker'
passed 'the health file is touched until the worker exits'

unique_pages() { printf '{"worker":"page","queue":"array","unique_key":"%s"}\n' "$@"; }
start_node refill
quietly "$kathikon" enqueue page --queue array --unique outside
for _ in 1 2; do
  unique_pages outside inside | fill holder >/dev/null || fail "an outside holder: $(cat "$scratch/out")"
done
pages 1 2 3 | fill holder >/dev/null && fail 'a closed batch has accepted another line'
unique_pages outside inside extra | fill holder >/dev/null && fail 'a closed batch has accepted another key'
passed 'a refill skips a duplicate that the first attempt has skipped'

# ---- links ----
shows() { # ID TEXT
  "$kathikon" show "$1" >"$scratch/out" || fail "show $1"
  expect_text "$scratch/out" "$2"
}
batch=$("$kathikon" batch open --then report --queue links) || fail 'batch open'
holder=$("$kathikon" enqueue page --queue links --unique key) || fail 'enqueue the holder'
member=$("$kathikon" enqueue page --queue links --unique key --batch "$batch") || fail 'enqueue the member'
shows "$member" "waits for     job $holder"
newer=$("$kathikon" enqueue page --queue links --unique key --replace) || fail 'enqueue --replace'
shows "$holder" "replaced by   job $newer"
"$kathikon" batch close "$batch" >/dev/null || fail 'batch close'
"$kathikon" cancel "$member" >"$scratch/out" 2>&1 || fail 'cancel the member'
[ "$(cat "$scratch/out")" = cancelled ] || fail "a cancel printed $(cat "$scratch/out")"
job=$("$kathikon" --json batch show "$batch" | jq -r .job)
shows "$job" "stopped by    batch $batch"
[ "$("$kathikon" --json show "$job" | jq -c .link)" = '{"kind":"batch","batch":"'"$batch"'","resumes":true}' ] || fail 'the link in JSON'
"$kathikon" cancel "$job" >"$scratch/out" 2>&1 || fail 'cancel a stopped job'
expect_text "$scratch/out" 'given up'
shows "$job" 'will not resume'
"$kathikon" batch cancel "$batch" >/dev/null || fail 'cancel a failed batch'
passed 'show names what a job waits for, and what has stopped or replaced it'
