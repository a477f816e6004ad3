#!/usr/bin/env bash
# Tests that a load does not silently lose the callback job of an unfinished batch.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

loads() { "$kathikon" cluster load "$@" >/dev/null 2>"$scratch/out"; }
open_batch() { "$kathikon" --json batch open "$@" 2>/dev/null | jq -er .id; }
only() { jq -c "select(.queue == \"$1\" and .kind == \"job\")" "$scratch/dump" >"$scratch/$1"; }

start_node old
plain=$(open_batch) || fail 'cannot open a batch'
outer=$(open_batch --then publish) || fail 'cannot open a batch'
inner=$(open_batch --in "$outer") || fail 'cannot open a nested batch'
quietly "$kathikon" enqueue row --queue plain --batch "$plain"
for _ in 1 2; do quietly "$kathikon" enqueue row --queue nested --batch "$inner"; done
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail 'cannot dump'
only plain
only nested
loads "$scratch/dump" || fail "the cluster that has the batch rejects its dump: $(cat "$scratch/out")"

start_node new
for flags in '' --dry-run; do
  loads "$scratch/dump" $flags && fail "the load $flags accepts the loss of a callback job"
  expect_text "$scratch/out" "batch $outer is unfinished, and its callback job \"publish\" will not run"
  expect_text "$scratch/out" 'add --without-batches'
  [ "$(grep -c 'is unfinished' "$scratch/out")" = 1 ] || fail "other batches are named: $(cat "$scratch/out")"
done
"$kathikon" queues show plain >/dev/null 2>&1 && fail 'the failed load has created a queue'
passed "a load that would lose an outer batch's callback job changes nothing"

jq -c 'del(.pending_callbacks)' "$scratch/plain" | loads - && fail 'a dump of an earlier release may lose a callback job'
expect_text "$scratch/out" "batch $plain is unfinished"
loads "$scratch/plain" || fail "a batch without a callback job fails the load: $(cat "$scratch/out")"
passed 'a batch without a callback job is loaded, if the dump shows that'

for flags in --dry-run ''; do
  loads "$scratch/nested" --split-at 2020-01-01T00:00:00Z $flags || fail "the merge $flags fails: $(cat "$scratch/out")"
  expect_text "$scratch/out" "batch $outer is unfinished"
done
passed 'a merge and its dry run name the callback job'

start_node third
loads "$scratch/dump" --without-batches || fail "the flag does not help: $(cat "$scratch/out")"
expect_text "$scratch/out" '3 jobs were loaded without their batch'
passed '--without-batches loads the members as plain jobs'

# Prints the id of the job that the command has created.
id_of() { "$kathikon" --json "$@" 2>/dev/null | jq -er .id; }
complete_pages() { unless_hung "$kathikon" work --queue pages --max-jobs "$1" --exec true >/dev/null 2>&1 || fail "cannot work"; }
reads() { "$kathikon" --json before "$1" 2>/dev/null | jq -r .id | xargs; }

start_node repaired
batch=$(open_batch --then merge) || fail 'cannot open a batch'
redone=$(id_of enqueue page --queue pages --batch "$batch")
kept=$(id_of enqueue page --queue pages --batch "$batch")
other=$(id_of enqueue page --queue pages)
quietly "$kathikon" batch close "$batch"
complete_pages 3
dependent=$(id_of enqueue merge --after "$redone")
early=$(id_of enqueue merge --after "$other")
copy=$("$kathikon" rerun "$redone")
complete_pages 1
copy=$("$kathikon" rerun "$copy")
complete_pages 1
quietly "$kathikon" cancel "$("$kathikon" rerun "$kept")"
quietly "$kathikon" rerun "$other"
callback=$("$kathikon" --json cluster dump 2>/dev/null | tee "$scratch/dump" | jq -r 'select(.batch_members) | .id')
start_node moved
loads "$scratch/dump" || fail "cannot load the reruns: $(cat "$scratch/out")"
[ "$(reads "$callback")" = "$copy $kept" ] || fail "the callback job reads $(reads "$callback")"
[ "$(reads "$dependent")" = "$copy" ] || fail "the dependent reads $(reads "$dependent")"
expect_text "$scratch/out" "job $early cannot read all of its upstream results"
"$kathikon" before "$early" >/dev/null 2>&1 && fail 'the old result stands in for an unfinished rerun'
passed 'a loaded job reads the newest rerun, unless that has failed'

start_node rerun_callback
batch=$(open_batch --then merge --queue pages) || fail 'cannot open a batch'
redone=$(id_of enqueue page --queue pages --batch "$batch")
quietly "$kathikon" batch close "$batch"
complete_pages 2
copy=$("$kathikon" rerun "$redone")
complete_pages 1
quietly "$kathikon" rerun "$redone" --args 1
quietly "$kathikon" rerun "$redone" --queue debug
complete_pages 1
callback=$("$kathikon" rerun "$("$kathikon" --json batch show "$batch" | jq -r .job)")
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail 'cannot dump'
for flag in '' --finished; do
  start_node "moved_callback$flag"
  loads "$scratch/dump" ${flag:+"$flag"} || fail "cannot load the callback job's rerun: $(cat "$scratch/out")"
  [ "$(reads "$callback")" = "$copy" ] || fail "the callback job's rerun reads '$(reads "$callback")' after a load $flag"
done
passed 'the rerun of a completed callback job reads the newest exact copy after a load'
