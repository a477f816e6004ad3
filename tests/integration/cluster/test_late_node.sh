#!/usr/bin/env bash
# Tests that `cluster add` and `cluster replace` wait for a node that starts after the leader has abandoned their first request.
# The leader waits 15 seconds for each request, so the two commands run at the same time, in separate clusters.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

nodes_add='' nodes_replace='' nodes_cut=''
cluster_make add 2
peer=$(sed -n 's/^members = .* 2=//p' "$scratch/add/2.conf")
sed -i '/^members = /s/ 2=.*//' "$scratch/add/1.conf"
sed -i "s/^members = .*/join = yes\nlisten_peer = $peer/" "$scratch/add/2.conf"
cluster_start add 1
# Only two of these nodes will run, so a stall of either one could cause an election, which would delay the command.
election_timeout=$((1250 * factor)) cluster_make replace 3
cluster_start replace 3
"$kathikon" --nodes "$nodes_replace" cluster wait --for $((60 * factor))s >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"

wait_is_rejected() {
  "$kathikon" --nodes "$nodes_add,$nodes_replace" cluster wait >"$scratch/out" 2>&1
  [ $? -eq 2 ]
}
within 20 wait_is_rejected || fail "cluster wait accepts the nodes of two clusters: $(cat "$scratch/out")"
expect_text "$scratch/out" 'belong to unrelated clusters'
"$kathikon" --nodes "$nodes_add,$nodes_replace" --yes cluster remove 3 >"$scratch/out" 2>&1 && fail 'cluster remove has guessed a cluster'
expect_text "$scratch/out" 'belong to unrelated clusters'
quietly "$kathikon" --nodes "$nodes_add,$nodes_replace" cluster status
expect_text "$scratch/said" 'warning: the listed nodes belong to unrelated clusters'
passed 'only cluster status accepts the nodes of unrelated clusters'

can_stop() { # EXIT_CODE NODES ID
  "$kathikon" --nodes "$2" --timeout $((2 * factor))s cluster can-stop "$3" >"$scratch/out" 2>&1
  [ $? -eq "$1" ]
}
for id in 1 2 3; do within 20 can_stop 0 "$nodes_replace" $id || fail "node $id cannot stop: $(cat "$scratch/out")"; done
can_stop 3 "$nodes_replace" 4 || fail "an unknown node: $(cat "$scratch/out")"
can_stop 1 "$nodes_add" 1 || fail "the only node: $(cat "$scratch/out")"

stop_node replace/3
rm -r "$scratch/replace/3"
within 20 can_stop 0 "${nodes_replace%%,*}" 3 || fail "a node that is down: $(cat "$scratch/out")"
can_stop 1 "$nodes_replace" 2 || fail "a node that the majority needs: $(cat "$scratch/out")"
expect_text "$scratch/out" 'node 3 is not ready'
passed 'cluster can-stop protects the majority'

# The exit code is 4 only if the command times out before a leader has received the request.
add_is_unknown() {
  "$kathikon" --nodes "$nodes_add" --timeout 1s cluster add 2 "$peer" >"$scratch/out" 2>&1
  [ $? -eq 5 ]
}
within 20 add_is_unknown || fail "cluster add does not exit with 5: $(cat "$scratch/out")"
expect_text "$scratch/out" 'the outcome is unknown'
passed 'a change that times out while the leader works on it has an unknown outcome'

env "$mark=1" "$kathikon" --nodes "$nodes_add" --timeout 1h cluster add 2 "$peer" >"$scratch/add.out" 2>&1 &
adding=$!
env "$mark=1" "$kathikon" --nodes "$nodes_replace" --timeout 1h cluster replace 3 >"$scratch/replace.out" 2>&1 &
replacing=$!
for name in add replace; do
  within 60 contains "$scratch/$name.out" 'retrying until --timeout' || fail "cluster $name does not retry: $(cat "$scratch/$name.out")"
done
expect_text "$scratch/add.out" "node 2 does not respond at $peer"

start_node add/2
start_node replace/3
within 60 contains "$scratch/add.out" 'the node is a member' || fail "cluster add: $(cat "$scratch/add.out")"
within 60 contains "$scratch/replace.out" 'the node has rejoined' || fail "cluster replace: $(cat "$scratch/replace.out")"
wait "$adding" || fail "cluster add failed: $(cat "$scratch/add.out")"
wait "$replacing" || fail "cluster replace failed: $(cat "$scratch/replace.out")"
passed 'cluster add and cluster replace wait for a node that starts late'

# The leader can connect to node 2, but advertises a peer address on which nothing listens.
cluster_make cut 2
peer=$(sed -n 's/^members = .* 2=//p' "$scratch/cut/2.conf")
advertised=$(sed -n 's/^members = 1=\([^ ]*\).*/\1/p' "$scratch/cut/1.conf")
pick_port
sed -i "s/^members = .*/members = 1=$advertised\nlisten_peer = 127.0.0.1:$port/" "$scratch/cut/1.conf"
sed -i "s/^members = .*/join = yes\nlisten_peer = $peer/" "$scratch/cut/2.conf"
cluster_start cut 1
start_node cut/2
is_outside() { "$kathikon" --nodes "${nodes_cut#*,}" cluster status >"$scratch/out" 2>&1 && contains "$scratch/out" 'is not in a cluster yet'; }
within 20 is_outside || fail "cluster status on a new node: $(cat "$scratch/out")"
passed 'cluster status explains that a new node is not in a cluster yet'

env "$mark=1" "$kathikon" --nodes "${nodes_cut%,*}" --timeout 1h cluster add 2 "$peer" >"$scratch/cut.out" 2>&1 &
adding=$!
within 60 contains "$scratch/cut.out" 'still waiting for node 2' || fail "cluster add: $(cat "$scratch/cut.out")"
expect_text "$scratch/cut.out" "the leader (node 1 at $advertised)"
kill "$adding"
passed 'cluster add explains its wait for a node that cannot reach the leader'
