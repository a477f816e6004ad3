#!/usr/bin/env bash
# Upgrades nodes of the previous release too early, while their cluster is below this build's floor. The level must stay, the old nodes must
# keep serving, and the errors must say what to do.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_build

floor=$(sed -n 's/^#define LEVEL_SERVED_MIN \([0-9]*\)u$/\1/p' "$root/raft_fsm/fsm.h")
held=$((floor - 1))
old=$release/sbin/kathikond
new=$kathikond
old_cli=$release/bin/kathikon

# runs N PROGRAM: restarts the node with that program.
runs() {
  stop_node "c/$1"
  kathikond=$2 start_node "c/$1"
}
has_health() { curl -s "127.0.0.1:$((${node_address[c/$1]##*:} + 80))/metrics" | matches "^kathikon_health{state=\"$2\"} 1"; }
expect_health() { within 30 has_health "$@" || fail "node $1 is not $2: $(tail -n 3 "$scratch/c/$1.log")"; }
level_at() { "$kathikon" --nodes "${node_address[c/$1]}" --json stats --stale 2>/dev/null | jq .level; }

# serves LEVEL: the cluster stores a job at that level.
serves() {
  quietly unless_hung "$old_cli" enqueue job
  [ "$(unless_hung "$old_cli" --json stats | jq .level)" = "$1" ] || fail "the cluster is not at level $1"
}

# resigns N: the node becomes the leader, and hands the leadership to an old node.
resigns() {
  local offset
  offset=$(stat -c %s "$scratch/c/$1.log")
  within 30 has_resigned "$1" "$offset" || fail "node $1 does not resign: $(tail -n 3 "$scratch/c/$1.log")"
}
has_resigned() {
  "$old_cli" --timeout 2s cluster transfer "$1" >/dev/null 2>&1
  tail -c "+$(($2 + 1))" "$scratch/c/$1.log" | matches 'event=leader_resigned .*feature level'
}

# runbook_prints TEXT: runs the check of the upgrade runbook with the previous release's CLI.
runbook_prints() {
  sed -n '/^### Check the feature level/,/^```$/p' "$root/docs/runbooks/upgrade.md" | sed '1,/^```sh run/d; $d' >"$scratch/check"
  [ "$(PATH=$release/bin:$PATH bash "$scratch/check" 2>/dev/null | tail -n 1)" = "$1" ]
}
expect_runbook() { within 30 runbook_prints "$1" || fail "the runbook's check does not print $1: $("$old_cli" cluster status 2>&1)"; }

cluster_make c 3 'segment_size = 8M'
# shellcheck disable=SC2154 # cluster_make sets it.
export KATHIKON_NODES=$nodes_c
KATHIKON_HOLD_LEVEL=$held kathikond=$old cluster_start c 3
original=$("$old_cli" enqueue page --queue pages) || fail 'enqueue'
quietly unless_hung "$old_cli" work --queue pages --exec true --max-jobs 1
dependent=$("$old_cli" enqueue merge --after "$original") || fail 'enqueue'
quietly "$old_cli" rerun "$original"
expect_runbook false

# ---- The hold is on the upgraded node ----
rejects_hold() {
  unless_hung "$@" >"$scratch/out" 2>&1 && fail "the node starts: $*"
  expect_text "$scratch/out" "this release needs level $floor: remove the hold if the cluster has that level."
  expect_text "$scratch/out" 'reinstall the old release, and follow the upgrade runbook'
}
stop_node c/3
cp -a "$scratch/c/3" "$scratch/untouched"
rejects_hold env "KATHIKON_HOLD_LEVEL=$held" "$new" --config "$scratch/c/3.conf"
rejects_hold "$new" --config "$scratch/c/3.conf" --hold_level "$held"
echo "hold_level = $held" >>"$scratch/c/3.conf"
rejects_hold "$new" --config "$scratch/c/3.conf"
diff -r "$scratch/untouched" "$scratch/c/3" || fail 'the rejected start has changed the data'
kathikond=$old start_node c/3
serves "$held"
passed 'a node with the old hold does not start, says what to do, and leaves its data alone'

# ---- The hold is only on node 3 ----
runs 2 "$old"
for node in 1 2; do
  runs "$node" "$new"
  expect_health "$node" old_level
  resigns "$node"
  serves "$held"
done
"$old_cli" cluster wait --for 1s >"$scratch/out" 2>&1 && fail 'the upgrade could continue with the next node'
expect_text "$scratch/out" "this release needs level $floor: to keep the level, reinstall the old release."
expect_text "$scratch/out" 'or upgrade and start all nodes'
"$kathikon" --nodes "${node_address[c/1]}" cluster dump --stale >"$scratch/dump" 2>/dev/null || fail 'no stale dump'
passed "upgraded nodes leave the leadership to the old node that holds level $held, even if they are the majority"

# ---- A full stop, after which node 3 cannot start ----
for node in 1 2 3; do stop_node "c/$node"; done
for node in 1 2; do start_node "c/$node"; done
for node in 1 2; do
  expect_health "$node" old_level
  [ "$(level_at "$node")" = "$held" ] || fail "node $node has raised the level without the member that holds it"
done
names_missing_member() {
  for node in 1 2; do curl -s "127.0.0.1:$((${node_address[c/$node]##*:} + 80))/readyz"; done | matches 'node 3 is down'
}
within 30 names_missing_member || fail 'no node names the missing member'
for node in 1 2; do stop_node "c/$node"; done
cp -a "$scratch/c" "$scratch/stopped"
for node in 1 2 3; do kathikond=$old start_node "c/$node"; done
serves "$held"
passed 'without the member that holds it, the level stays, and the old release serves the data again'

# ---- Node 3 imitates a release that does not support the floor ----
sed -i '/^hold_level/d' "$scratch/c/3.conf"
KTH_PRETEND_LEVEL=$held runs 3 "$old"
expect_runbook false
runs 1 "$new"
expect_health 1 old_level
resigns 1
serves "$held"
expect_health 3 ready
passed 'an upgraded node stops no member of an older release'

# ---- The remedies ----
runs 3 "$old"
within 30 "$old_cli" --yes cluster upgrade >"$scratch/out" 2>&1 || fail "cluster upgrade: $(cat "$scratch/out")"
expect_health 1 ready
serves "$floor"
runs 1 "$old"
expect_runbook true
KATHIKON_HOLD_LEVEL=$held runs 3 "$old"
expect_runbook false
passed "cluster upgrade makes the upgraded node ready, and the runbook's check then finds only a forgotten hold"

for node in 1 2 3; do stop_node "c/$node"; done
rm -r "$scratch/c"
mv "$scratch/stopped" "$scratch/c"
sed -i '/^hold_level/d' "$scratch/c/3.conf"
cluster_start c 3
serves "$floor"
passed 'without the hold, a full stop raises the level to the floor'

# ---- The dump of an upgraded node below the floor ----
start_node loaded
quietly "$kathikon" cluster load "$scratch/dump"
[ "$("$kathikon" --json before "$dependent" | jq -r .id)" = "$original" ] || fail 'the dependent does not read the original job'
passed 'a rerun below feature level 10 does not count after a load either'
