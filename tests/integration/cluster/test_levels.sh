#!/usr/bin/env bash
# Tests the feature level on real nodes: the floor, the merge of old data, the hold, and the raise after an hour. A node with
# KTH_PRETEND_LEVEL stands in for an earlier release.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

floor=$(sed -n 's/^#define LEVEL_SERVED_MIN \([0-9]*\)u$/\1/p' "$root/raft_fsm/fsm.h")
newest=$(sed -n 's/^#define FSM_LEVEL \([0-9]*\)u$/\1/p' "$root/raft_fsm/fsm.h")
too_old=3

# at NODE ARGUMENT...: runs the CLI against that node alone.
at() { "$kathikon" --nodes "${node_address[$1]}" "${@:2}"; }

# shows FILTER: the JSON of `cluster status` satisfies the jq filter.
shows() { "$kathikon" --json cluster status 2>/dev/null | tee "$scratch/status" | jq -e "$1" >/dev/null; }
expect_status() { within 30 shows "$1" || fail "expected $1: $(cat "$scratch/status")"; }

has_health() { curl -s "${node_http[$1]}/metrics" | matches "^kathikon_health{state=\"$2\"} 1"; }

# start_member NODE: starts a member, and notes its HTTP address.
start_member() {
  start_node "$1"
  node_http[$1]=127.0.0.1:$((${node_address[$1]##*:} + 80))
}

# ---- A node does not serve below the floor ----
cluster_make old 3 'segment_size = 8M'
# shellcheck disable=SC2154 # cluster_make sets it.
export KATHIKON_NODES=$nodes_old
KTH_PRETEND_LEVEL=$too_old cluster_start old 3
shared=$("$kathikon" enqueue shared) || fail 'enqueue'
"$kathikon" cluster wait >/dev/null || fail 'the old cluster is not ready'
stop_node old/3
within 30 cluster_serves "$KATHIKON_NODES" || fail 'the two old nodes have no leader'
start_member old/3
within 30 has_health old/3 old_level || fail "the upgraded node does not report its level: $(tail -n 3 "$scratch/old/3.log")"
"$kathikon" cluster wait --for 1s >"$scratch/out" 2>&1 && fail 'the upgrade could continue with the next node'
expect_text "$scratch/out" "the cluster is at feature level $too_old, but this release needs level $floor"
curl -s --json '{"worker":"rejected"}' "${node_http[old/3]}/v1/jobs?timeout_ms=1000" >"$scratch/out"
expect_text "$scratch/out" "this release needs level $floor"
"$kathikon" --nodes "${node_address[old/3]},$KATHIKON_NODES" enqueue shared >/dev/null || fail 'a client does not fail over to the old nodes'
at old/3 cluster dump --stale 2>/dev/null | matches "$shared" || fail 'a node below the floor gives no stale dump'
at old/3 cluster backup "$scratch/stale.kth" --stale >"$scratch/out" 2>&1 || fail "no stale backup: $(cat "$scratch/out")"
passed 'a node below the floor is not ready and rejects clients, but allows stale dumps and backups'

# ---- A forced recovery and a merge of old data ----
stop_node old/3
only_old=$("$kathikon" enqueue only_old) || fail 'enqueue'
has_job() { at "$1" cluster dump --stale 2>/dev/null | matches "$2"; }
within 30 has_job old/1 "$only_old" || fail 'node 1 lacks the job'
stop_node old/1
stop_node old/2
force=("$kathikond" --config "$scratch/old/3.conf" --force-new-cluster)
"${force[@]}" "$("${force[@]}" ask 2>&1 | sed -n 's/.* of cluster \([0-9a-f]*\) .*/\1/p')" >/dev/null || fail 'no forced recovery'
start_member old/3
export KATHIKON_NODES=${node_address[old/3]}
expect_status ".level == $floor and [.lost_members[].node] == [1, 2]"
start_member old/1
within 30 has_health old/1 fenced || fail "the old node is not fenced off: $(tail -n 3 "$scratch/old/1.log")"
as_old() { at old/1 --token-file "$scratch/old/1/pass" "$@"; }
[ "$(as_old --json stats --stale 2>/dev/null | jq .level)" = "$too_old" ] || fail 'the fenced node has changed its level'
as_old cluster dump --stale >"$scratch/old.jsonl" 2>"$scratch/out" || fail "no dump of the fenced node: $(cat "$scratch/out")"
as_old cluster backup "$scratch/old.kth" --stale >"$scratch/out" 2>&1 || fail "no backup of the fenced node: $(cat "$scratch/out")"
"$kathikon" cluster load --jobs-only "$scratch/old.jsonl" 2>"$scratch/out" || fail "the merge: $(cat "$scratch/out")"
expect_text "$scratch/out" 'merge: 1 new jobs to run'
for id in "$shared" "$only_old"; do
  [ "$("$kathikon" --json show "$id" | jq -r .state)" = available ] || fail "job $id is not available after the merge"
done
stop_node old/1
stop_node old/3
passed 'a forced recovery raises old data to the floor, and merges the jobs of a fenced node at the old level'

# ---- One member holds the level ----
cluster_make held 3 'segment_size = 8M'
# shellcheck disable=SC2154 # cluster_make sets it.
export KATHIKON_NODES=$nodes_held
KTH_PRETEND_LEVEL=$floor cluster_start held 3
"$kathikon" enqueue job >/dev/null || fail 'enqueue'
stop_node held/2
KATHIKON_HOLD_LEVEL=$floor start_member held/2

# expect_hold: the status and `cluster upgrade` name the member that holds the level.
expect_hold() {
  expect_status ".level == $floor and .level_raise_in_ms == null and (.level_note // \"\" | test(\"HOLD_LEVEL is set on node 2[.]\"))"
  "$kathikon" --yes cluster upgrade >"$scratch/out" 2>&1 && fail 'cluster upgrade ignores a hold'
  expect_text "$scratch/out" 'KATHIKON_HOLD_LEVEL is set on node 2.'
}
expect_hold
for node in 1 3; do
  stop_node "held/$node"
  start_member "held/$node"
  "$kathikon" cluster wait >/dev/null || fail 'the cluster is not ready'
done
for node in 1 2; do
  "$kathikon" cluster transfer "$node" >/dev/null 2>&1 || fail 'cluster transfer'
  expect_hold
  curl -s -X POST -H 'Content-Type: application/json' "${node_http[held/3]}/v1/cluster/upgrade" >"$scratch/out"
  expect_text "$scratch/out" 'KATHIKON_HOLD_LEVEL is set on node 2.'
done
stop_node held/2
expect_status '.level_note // "" | test("no response from node 2[.]")'
KTH_PRETEND_LEVEL=$floor start_member held/2
expect_status '.level_note // "" | test("an older release runs on node 2[.]")'
stop_node held/2
KATHIKON_HOLD_LEVEL=$newest start_member held/2
expect_status ".level == $floor and .level_raise_in_ms > 3000000 and .level_raise_in_ms <= 3600000"
"$kathikon" cluster status 2>&1 | matches "node 2 holds feature level $newest, which does not" || fail 'a useless hold is not reported'
"$kathikon" cluster status 2>/dev/null | matches "the feature level rises from $floor to $newest in [0-9]* minutes" || fail 'the raise is not announced'
"$kathikon" --yes cluster upgrade >/dev/null || fail 'cluster upgrade'
expect_status ".level == $newest and .level_note == null and .level_raise_in_ms == null"
"$kathikon" cluster status | matches "^Feature level: ${newest}[.]" || fail 'the status does not show the level'
for node in 1 2 3; do stop_node "held/$node"; done
passed 'the status says what holds the level or when it rises, and cluster upgrade obeys a hold on any member'

# ---- The hour ----
if [ "${build##*/}" != release ]; then
  echo 'SKIPPED: the sanitizers intercept the clock, so libfaketime needs the release build'
  exit 0
fi
KTH_PRETEND_LEVEL=$floor start_node single
"$kathikon" enqueue job >/dev/null || fail 'enqueue'
stop_node single

# advance SECONDS: sets both clocks of the node that far ahead.
advance() { echo "+$1" >"$scratch/clock.new" && mv "$scratch/clock.new" "$scratch/clock"; }
advance 0
LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME_TIMESTAMP_FILE=$scratch/clock FAKETIME_NO_CACHE=1 NO_FAKE_STAT=1 \
  FAKETIME_DONT_FAKE_MONOTONIC=0 start_node single
expect_status '.level_raise_in_ms > 3000000'
advance 3000
expect_status ".level == $floor and .level_raise_in_ms > 0 and .level_raise_in_ms <= 600000"
advance 3600
expect_status ".level == $newest"
expect_text "$scratch/single.log" "event=level_raise from=$floor level=$newest"
passed 'the level rises by itself after an hour'
