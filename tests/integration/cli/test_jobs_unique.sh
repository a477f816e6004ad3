#!/usr/bin/env bash
# Tests `kathikon enqueue` with unique keys, tags, metadata and large arguments.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node

# refused CODE WORDS COMMAND...
refused() {
  "$kathikon" "${@:3}" >/dev/null 2>"$scratch/said" </dev/null
  [ $? -eq "$1" ] || fail "${*:3}: exit code is not $1"
  grep -q -- "$2" "$scratch/said" || fail "${*:3} does not say '$2': $(cat "$scratch/said")"
}

# ---- One key, one job ----
first=$("$kathikon" enqueue report --unique daily --tag eu --tag slow --meta 'by hand') || fail 'enqueue'
refused 1 "job $first holds the unique key" enqueue report --unique daily
refused 2 'unique-until' enqueue report --unique daily --unique-until never
"$kathikon" enqueue report --unique daily --replace --unique-until 1h >/dev/null || fail 'enqueue --replace'
[ "$("$kathikon" --json show "$first" | jq -r .state)" = cancelled ] || fail 'the first was not replaced'
refused 1 'a newer job has replaced the job' retry "$first"
"$kathikon" enqueue invoice --unique daily --queue invoices >/dev/null || fail 'another task has no key of its own'
"$kathikon" show "$first" | matches 'daily (until done)' || fail 'show has no key'
[ "$("$kathikon" --json show "$first" | jq -c '[.tags, .meta]')" = '[["eu","slow"],"by hand"]' ] || fail 'tags, meta'
passed 'a unique key is held by one job, and shown with it'

# ---- Lines ----
printf '%s\n' '{"worker":"w","unique_key":"line","tags":["a"],"meta":"m"}' '{"worker":"w","unique_key":"line"}' \
  '{"worker":"w","unique_key":"line","unique_until":"later"}' '{"worker":"w","tags":"a"}' |
  "$kathikon" enqueue --jsonl - >/dev/null 2>"$scratch/said"
grep -q 'line 2: job .* holds the unique key' "$scratch/said" || fail "line 2: $(cat "$scratch/said")"
grep -q 'line 3: unique_until' "$scratch/said" || fail 'line 3'
grep -q 'line 4: tags' "$scratch/said" || fail 'line 4'
passed 'lines have keys and tags too'

# ---- Found and run again ----
[ "$("$kathikon" --json jobs --state cancelled --tag slow --worker report | jq -r '.jobs[].id')" = "$first" ] || fail 'jobs --tag'
[ "$("$kathikon" --json jobs --state cancelled --tag slo | jq '.jobs | length')" -eq 0 ] || fail 'jobs --tag, another'
again=$("$kathikon" enqueue job --queue again --args x)
refused 1 'has not finished' rerun "$again"
unless_hung "$kathikon" work --queue again --exec true --max-jobs 1 2>/dev/null
copy=$("$kathikon" rerun "$again") || fail 'rerun'
[ "$("$kathikon" --json show "$copy" | jq -r '.state + .args + .rerun_of')" = "availablex$again" ] || fail 'the copy'
passed 'jobs are found by tag and worker, and run again'

# ---- Large arguments ----
seq 1 20000 >"$scratch/args"
id=$("$kathikon" enqueue big --queue big --args-file "$scratch/args") || fail 'enqueue --args-file'
"$kathikon" --json show "$id" | jq -r .args | cmp -s - <(cat "$scratch/args"; echo) || fail 'show: other arguments'
unless_hung "$kathikon" work --queue big --exec "cat >'$scratch/got'" --max-jobs 1 2>/dev/null
cmp -s "$scratch/args" "$scratch/got" || fail 'the worker got other arguments'
passed 'large arguments come as they went'

# ---- A dump ----
quietly "$kathikon" queues set early --max-attempts 3 # A dump lists this queue's jobs first.
holder=$("$kathikon" enqueue sync --queue shops --unique shop-7 --unique-until 1d) || fail 'enqueue'
member=$("$kathikon" enqueue sync --queue early --unique shop-7 --unique-until 1d --batch "$("$kathikon" batch open)") || fail 'enqueue'
"$kathikon" show "$member" | matches "$holder" || fail 'show does not name the holder'
retried=$("$kathikon" enqueue sync --queue alone --unique shop-8 --max-attempts 1 --batch "$("$kathikon" batch open)") || fail 'enqueue'
quietly "$kathikon" queues set alone --max-attempts 3
unless_hung "$kathikon" work --queue alone --exec false --max-jobs 1 2>/dev/null
quietly "$kathikon" enqueue sync --queue shops --unique shop-8
quietly "$kathikon" retry "$retried"
for name in copy second; do # In the second dump, the member has no batch.
  "$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail 'dump'
  start_node "$name"
  "$kathikon" cluster load --finished --without-batches "$scratch/dump" 2>"$scratch/said" || fail "load: $(cat "$scratch/said")"
done
refused 1 'a newer job has replaced the job' retry "$first"
unless_hung "$kathikon" work --queue shops --exec 'echo synced' --max-jobs 2 2>/dev/null
for id in "$member" "$retried"; do
  [ "$("$kathikon" --json show "$id" | jq -r '"\(.state) \(.attempts)"')" = 'completed 0' ] || fail "the member $id has lost its holder"
done
passed 'after a load, a replaced job is still final, and a member still waits for the holder'
