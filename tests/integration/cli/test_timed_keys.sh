#!/usr/bin/env bash
# Tests that each command that frees timed unique keys warns and names the remedy, that harmless commands do not warn,
# and that a load keeps the keys.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

warns() { # REMEDY COMMAND...
  "$kathikon" --yes "${@:2}" >/dev/null 2>"$scratch/said" || fail "${*:2} failed: $(cat "$scratch/said")"
  [ "$(grep -c -- "warning: .*timed unique keys.*$1" "$scratch/said")" = 1 ] || fail "${*:2} printed: $(cat "$scratch/said")"
}

is_silent() { # COMMAND...
  quietly "$kathikon" --yes "$@"
  ! contains "$scratch/said" warning || fail "$* printed: $(cat "$scratch/said")"
}

# finish QUEUE UNTIL [PROGRAM]: runs a job with a new unique key, and sets $id.
keys=0
finish() {
  keys=$((keys + 1))
  id=$("$kathikon" enqueue charge --queue "$1" --unique "key-$keys" --unique-until "$2" --max-attempts 1) || fail 'cannot enqueue'
  quietly "$kathikon" work --queue "$1" --exec "${3:-true}" --max-jobs 1
}

removed() { ! "$kathikon" show "$1" >/dev/null 2>&1; }

holds() { # KEY
  "$kathikon" enqueue charge --unique "$1" 2>"$scratch/said" && fail "no job holds $1"
  expect_text "$scratch/said" 'holds the unique key'
}

start_node old
finish timed 1d
finish timed 1d
finish other 1ms
finish other 'done'
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail 'cannot dump'

is_silent queues set timed --keep-completed 1ms,1
finish timed 1ms
within 30 removed "$id" || fail 'an unpinned job has outlasted the limit'
holds key-1
id=$("$kathikon" enqueue charge --queue other)
quietly "$kathikon" cancel "$id"
for twice in 10,500 1h,2h; do
  "$kathikon" queues set timed --keep-completed "$twice" 2>"$scratch/out" && fail "$twice was accepted"
  expect_text "$scratch/out" 'at most one duration and one count'
done
is_silent queues set timed --keep-completed default
passed 'a retention spares the keys'

is_silent delete "$id"
is_silent purge other --state completed
is_silent purge timed --state completed --before 2020-01-01T00:00:00Z
warns 'keep each job' delete --queue timed --dry-run
warns 'keep each job' purge timed --state completed
finish timed 1d
warns "$id until" delete "$id"
finish timed 1d false
is_silent dead delete --task other
warns "$id until" dead delete
printf '{"worker":"plain","args":"%s"}\n' {1..1000} | quietly "$kathikon" enqueue --jsonl -
id=$("$kathikon" enqueue charge --unique on-the-second-page --unique-until 1d)
warns "$id until" purge default --state available
passed 'deletes and purges warn about active keys'

stop_node old
start_node new
is_silent cluster load "$scratch/dump"
expect_text "$scratch/said" '2 jobs; 0 jobs already existed, 2 finished jobs were skipped'
holds key-1
passed 'a load keeps the live keys, and skips the other finished jobs'

"$kathikon" user set admin cluster >"$scratch/token" 2>/dev/null || fail 'cannot add a user'
quietly "$kathikon" --token-file "$scratch/token" --yes user set anonymous 'enqueue,claim,inspect,manage:*'
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/said" && fail 'a load without the permission has dropped the keys'
expect_text "$scratch/said" '2 finished jobs hold timed unique keys'
passed 'a load that cannot keep the keys fails'
