#!/usr/bin/env bash
# Tests large args on disk with real nodes: restarts, stale reads, a follower that catches up, repair, dumps, backups and --verify.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

settings=('segment_size = 8M' 'snapshot_min = 1M' 'log_keep = 0')
cluster_make big 3 "${settings[@]}"
cluster_start big 3
# shellcheck disable=SC2154 # cluster_make sets the variable
export KATHIKON_NODES=$nodes_big KATHIKON_TIMEOUT=$((30 * factor))s
cluster_stores_payloads "$nodes_big"

# Prints a hash of the args in the jobs or the dump on stdin.
args_hash() { jq -r '.args // empty' | tr -d '"' | sort | sha256sum; }
# has_all FLAG...: a dump has the args of all jobs.
has_all() { [ "$("$kathikon" cluster dump "$@" 2>/dev/null | args_hash)" = "$expected" ]; }
address_of() { cut -d , -f "$1" <<<"$nodes_big"; }

noise 3000000 1 | fold -w 10000 | jq -cR '{queue: "big", worker: "w", args: .}' >"$scratch/jobs"
expected=$(args_hash <"$scratch/jobs")
late=$(($(cluster_leader "$nodes_big") % 3 + 1))
stop_node "big/$late" KILL
# The log keeps at least 16 entries, so the follower needs a snapshot only after more than that.
split -l 16 "$scratch/jobs" "$scratch/part-"
for part in "$scratch"/part-*; do
  "$kathikon" enqueue --jsonl "$part" >"$scratch/out" 2>&1 || fail "enqueue: $(cat "$scratch/out")"
done
[ "$("$kathikon" --json stats | jq .state_bytes)" -lt 400000 ] || fail 'the args are in memory'
"$kathikon" --json stats | jq -e '.payload_bytes >= 4000000 and .payload_bytes < 4010000 and .payload_bytes_max > .payload_bytes' >/dev/null ||
  fail "stats has the wrong payload figures: $("$kathikon" stats)"
"$kathikon" stats | grep -q '^args on disk  *39[0-9][0-9] KiB of ' || fail "stats lacks the args on disk: $("$kathikon" stats)"
"$kathikon" cluster snapshot >/dev/null || fail 'snapshot'
start_node "big/$late"
within 30 contains "$scratch/big/$late.log" 'event=snapshot_installed' || fail 'the follower has installed no snapshot'
within 30 has_all --stale --nodes "$(address_of "$late")" || fail 'a stale dump of the follower lacks args'
passed 'a follower receives the args and serves them from its disk'

for node in 1 2 3; do stop_node "big/$node" KILL; done
"$kathikond" --verify "$scratch/big/$late" >"$scratch/out" 2>&1 || fail "verify: $(cat "$scratch/out")"
force=("$kathikond" --config "$scratch/big/$late.conf" --force-new-cluster)
"${force[@]}" ask >"$scratch/out" 2>&1
grep -q warning "$scratch/out" && fail "a forced recovery warns about intact data: $(cat "$scratch/out")"
printf 'damage' | dd of="$scratch/big/$late/payloads-0000000000000000" bs=1 seek=50000 conv=notrunc status=none
"$kathikond" --verify "$scratch/big/$late" >"$scratch/out" 2>&1 && fail 'damaged args pass verification'
expect_text "$scratch/out" 'the args of 1 job are damaged'
warning="warning: the data of node $late failed verification: the args of 1 job are damaged"
"${force[@]}" ask >"$scratch/out" 2>&1
[ $? -eq 64 ] || fail "the report of a forced recovery has another exit code: $(cat "$scratch/out")"
expect_text "$scratch/out" "$warning"
grep -q 'start the node' "$scratch/out" && fail 'a forced recovery promises a repair from the lost nodes'
[ "$("${force[@]}" ask --json 2>/dev/null | jq .intact)" = false ] || fail 'the JSON report omits the damage'
cp -a "$scratch/big/$late" "$scratch/copy"
"${force[@]}" "$(sed -n 's/.* of cluster \([0-9a-f]*\) .*/\1/p' "$scratch/out")" --data "$scratch/copy" >"$scratch/report" 2>&1 ||
  fail "damaged args prevent a forced recovery: $(cat "$scratch/report")"
expect_text "$scratch/report" "$warning"
passed 'a forced recovery warns about damaged args'

# Root needs no permission unless it drops its capabilities.
restricted=("$kathikond" --config "$scratch/big/$late.conf" --data "$scratch/copy")
[ "$(id -u)" -ne 0 ] || restricted=(setpriv --bounding-set -all --inh-caps -all "${restricted[@]}")
chmod 400 "$scratch/copy/payloads-0000000000000000"
unless_hung "${restricted[@]}" >"$scratch/out" 2>&1 && fail 'a node starts with a read-only payload file'
expect_text "$scratch/out" 'must own all files'
chmod 0 "$scratch/copy/payloads-0000000000000000"
"${restricted[@]}" --force-new-cluster ask >"$scratch/out" 2>&1
expect_text "$scratch/out" 'must own all files'
"${restricted[@]}" --rejoin >"$scratch/out" 2>&1 || fail "an unreadable payload file prevents a rejoin: $(cat "$scratch/out")"
passed 'a payload file without permission prevents a start, but not a rejoin'

cluster_start big 3
# The damaged node may be the leader, and it can repair the args only once another node is ready to supply them.
within 30 has_all --stale --nodes "$(address_of "$late")" || fail 'the damaged args were not repaired'
has_all --nodes "$nodes_big" || fail 'a dump after a restart lacks args'
within 30 contains "$scratch/big/$late.log" 'event=payload_damaged' || fail 'the damage is not logged'
passed 'the args survive a restart, and damaged args are repaired'

"$kathikon" cluster backup "$scratch/backup" --from "$(address_of "$late")" >/dev/null || fail 'backup'
for node in 1 2 3; do stop_node "big/$node"; done
"$kathikond" --verify "$scratch/backup" >"$scratch/out" 2>&1 || fail "verify: $(cat "$scratch/out")"
cluster_make restored 1 "${settings[@]}"
restore=("$kathikond" --config "$scratch/restored/1.conf" --restore "$scratch/backup")
"${restore[@]}" >/dev/null || fail 'restore'
# An unfinished restore leaves its marker and no identity file. Early in the restore, there is no log either.
for missing in 'identity' 'identity wal-* meta-* snapshot-*'; do
  (cd "$scratch/restored/1" && eval "rm $missing" && touch restore.tmp) || fail "cannot remove $missing"
  "${restore[@]}" >"$scratch/out" 2>&1 || fail "a restore cannot be repeated without $missing: $(cat "$scratch/out")"
done
cluster_start restored 1
# shellcheck disable=SC2154 # cluster_make sets the variable
has_all --nodes "$nodes_restored" || fail 'the restored cluster lacks args'
passed 'a backup carries the args'

# Release 0.3.0 does not remove the marker of an unfinished restore when it starts.
stop_node restored/1
for damage in 'echo >identity' 'rm identity' 'rm identity wal-*'; do
  rm -r "$scratch/copy" && cp -a "$scratch/restored/1" "$scratch/copy"
  (cd "$scratch/copy" && eval "$damage" && touch restore.tmp) || fail "cannot run '$damage'"
  "${restore[@]}" --data "$scratch/copy" >"$scratch/out" 2>&1 && fail "a restore overwrites data after '$damage'"
  expect_text "$scratch/out" 'not empty'
done
passed 'a stale restore.tmp does not let a restore overwrite data'

# A single node cannot repair, so the args of this job are lost.
printf 'damage' | dd of="$scratch/restored/1/payloads-0000000000000000" bs=1 seek=50000 conv=notrunc status=none
cluster_start restored 1
export KATHIKON_NODES=$nodes_restored
"$kathikon" cluster dump >"$scratch/dump" 2>"$scratch/out" && fail 'a dump that lacks a job succeeds'
expect_text "$scratch/out" 'cluster dump: skipped job '
expect_text "$scratch/out" 'the dump lacks 1 of the jobs'
[ "$(grep -c '"args"' "$scratch/dump")" -eq $(($(wc -l <"$scratch/jobs") - 1)) ] || fail 'the dump lacks other jobs'
passed 'a dump names a job whose args are lost, and has all other jobs'

"$kathikon" cluster backup "$scratch/backup" --yes >"$scratch/out" 2>&1 && fail 'a damaged backup succeeds'
expect_text "$scratch/out" 'the backup lacks the args of some jobs (1)'
"$kathikond" --verify "$scratch/backup" >"$scratch/out" 2>&1 || fail 'a damaged backup has replaced the intact one'
"$kathikond" --verify "$scratch/backup.damaged" >"$scratch/out" 2>&1 && fail 'a damaged backup passes verification'
expect_text "$scratch/out" 'the args of 1 job are damaged'
passed 'a damaged backup fails, and is kept under another name'

# A sanitizer reserves more memory than the limit allows, and reports failed allocations itself.
if [[ ${build##*/} != ?san ]]; then
  cluster_make small 1 'payload_max = 0'
  cluster_start small 1
  # shellcheck disable=SC2154 # cluster_make sets the variable
  export KATHIKON_NODES=$nodes_small
  for _ in 1 2 3 4 5 6 7 8; do
    "$kathikon" enqueue --jsonl "$scratch/jobs" >"$scratch/out" 2>&1 || fail "enqueue: $(cat "$scratch/out")"
  done
  "$kathikon" cluster backup "$scratch/large" >/dev/null || fail 'backup'
  code=0
  (ulimit -d 16000 && exec "$kathikond" --verify "$scratch/large") >"$scratch/out" 2>&1 || code=$?
  [ "$code" -eq 1 ] || fail "kathikond without enough memory exits with $code: $(cat "$scratch/out")"
  expect_text "$scratch/out" 'level=error part=node event=out_of_memory'
  passed 'kathikond logs that it has run out of memory, and exits'
fi
