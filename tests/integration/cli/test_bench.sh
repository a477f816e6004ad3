#!/usr/bin/env bash
# Tests that `kathikon bench` processes every job, prints its results, and cleans up even when interrupted.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node

nothing_left() {
  [ "$("$kathikon" --json queues | jq '.queues | length')" = 0 ]
}

"$kathikon" bench --jobs 2000 --concurrency 8 >"$scratch/out" || fail "bench ended with $?"
[ "$(grep -cE '^(enqueue|claim|complete) +[1-9][0-9]* +[0-9.]+ +[0-9.]+ +[0-9.]+$' "$scratch/out")" -eq 3 ] ||
  fail "it prints: $(cat "$scratch/out")"
nothing_left || fail 'a queue is left'
"$kathikon" --json bench --jobs 1001 --batch 100 --args-size 0 >"$scratch/out" || fail "bench --json ended with $?"
jq -e '.jobs == 1001 and (.phases | length == 3) and all(.phases[]; .jobs_per_second > 0 and .p50_ms <= .p99_ms and .p99_ms <= .max_ms)' \
  "$scratch/out" >/dev/null || fail "it says: $(cat "$scratch/out")"
[ "$("$kathikon" --json stats | jq .completed_total)" = 3001 ] || fail 'not every job was completed'
passed 'bench runs all its jobs and leaves nothing'

env "$mark=1" "$kathikon" bench --jobs 1000000000 >"$scratch/out" 2>"$scratch/err" &
bench=$!
has_queue() { ! nothing_left; }
within 10 has_queue || fail 'it did not begin'
kill -INT "$bench"
wait "$bench" && fail 'a run that was stopped is no success'
nothing_left || fail 'a run that was stopped left its queue'
expect_text "$scratch/err" 'of 1000000000 jobs'
passed 'bench that is stopped leaves nothing either'
