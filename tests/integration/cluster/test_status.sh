#!/usr/bin/env bash
# Tests that cluster status, cluster wait, /readyz and the log name each problem and its next step. The cluster requires access
# tokens, so an empty node cannot authenticate the CLI.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

(umask 077 && "$kathikon" token >"$scratch/token")
cluster_make c 5 "first_admin = $scratch/token"
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_TOKEN_FILE=$scratch/token KATHIKON_NODES=$nodes_c
cluster_start c 5

address() { cut -d , -f "$1" <<<"$nodes_c"; }
status() { "$kathikon" cluster status "$@"; }
readyz() { curl -s -w '%{http_code}' "http://127.0.0.1:$(($(address "$1" | cut -d : -f 2) + 80))/readyz${2:-}"; }
prints() { # PATTERN COMMAND...
  "${@:2}" >"$scratch/out" 2>&1
  grep -qE "$1" "$scratch/out"
}
expect() { within 30 prints "$@" || fail "${*:2} does not print '$1': $(cat "$scratch/out")"; }
wipe() { stop_node "c/$1" KILL && rm -r "$scratch/c/$1"; }

expect 'all 5 nodes are ready' "$kathikon" cluster wait
"$kathikon" --yes cluster transfer 1 >/dev/null || fail 'cannot make node 1 the leader'
expect '^2 \* +voter' status --nodes "$(address 2)"
expect '^1 \* +leader' status --nodes "$(address 2),$(address 3)"
is_quiet() { [ -z "$(status 2>&1 >/dev/null)" ]; }
within 30 is_quiet || fail "a healthy cluster causes warnings: $(status 2>&1)"
passed "the table is the leader's view, unless only one node is listed"

stop_node c/5
node_mark_diverged c 5
start_node c/5
expect '^5 +diverged' status
expect 'node 5 is not ready: .* differs .*dump --stale.*--rejoin' status
status --json | jq -e '[.members[] | select(.problem != null) | [.id, .state]] == [[5, "diverged"]]' >/dev/null || fail "$(status --json)"
passed 'a diverged node is shown with its next commands'

stop_node c/4 KILL
wipe 5
start_node c/5
expect 'node 5 is not ready: .*lost its data.*cluster replace 5' status
expect 'node 4 is down or unreachable' status
expect '^  node 4 is down or unreachable' "$kathikon" status
stop_node c/5
start_node c/5 --auto_rejoin yes
expect 'node 5 is not ready: .*without a command' status
expect 'until node 5 has been rebuilt. That waits for node 4' status
expect 'node 5 is not ready: .*without a command' "$kathikon" cluster wait 5 --for 1s
expect '^503' readyz 1 '?spare=true'
start_node c/4
expect 'all 5 nodes are ready' "$kathikon" cluster wait
passed 'a rebuild names the voter that it waits for'

for node in 5 4; do "$kathikon" --yes cluster remove "$node" >/dev/null 2>&1 || fail "cannot remove node $node"; done
expect '^5 \* +removed' status --nodes "$(address 5)"
for _ in {1..10}; do prints '^[123] \* +leader' status || fail "a removed node supplies the table: $(cat "$scratch/out")"; done
expect "the node at $(address 5) is not ready: this node was removed" status
for node in 4 5; do stop_node "c/$node"; done
passed 'a removed node does not hide the leader'

expect_lost_majority() {
  local node advice='lost their data.*put .* back, or follow the runbook for a lost majority'
  for node in 1 2 3; do
    expect "$advice" readyz "$node"
    expect "event=health .*$advice" cat "$scratch/c/$node.log"
  done
  expect "$advice" status --timeout "1s"
  expect "$advice" "$kathikon" cluster wait --for 1s
}
for node in 2 3; do wipe "$node"; done
sed -i -E '/^members/s/ 4=.*//' "$scratch"/c/[23].conf
for node in 2 3; do start_node "c/$node"; done
expect_lost_majority
expect '2 of its 3 voters have lost their data' status
expect '^  There is no leader' "$kathikon" status
# After a restart, the survivor cannot apply its log, so it knows no users either.
stop_node c/1 KILL
: >"$scratch/c/1.log"
start_node c/1
expect_lost_majority
passed 'every node explains an emptied majority'
