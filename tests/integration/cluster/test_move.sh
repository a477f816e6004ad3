#!/usr/bin/env bash
# Tests that `kathikon cluster move` transfers the voters and leadership to another region and back under load, even if
# processes are killed along the way.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root" || exit 1

cluster_make c 6
cluster_start c 6
# shellcheck disable=SC2154 # cluster_make sets it
export KATHIKON_NODES=$nodes_c

# voters: "1 2 3 leads", if the three vote, and one of them leads, and the others are standbys.
voters() {
  "$kathikon" --json cluster status | jq -r '[.members[] | select(.voter) | .id] as $voters
    | (.members[] | select(.leader) | .id) as $leader
    | ($voters | join(" ")) + if ($voters | index($leader)) then " lead" else "" end
      + if all(.members[]; .voter or .standby) then "" else " and more will" end'
}
votes() { [ "$(voters)" = "$1 lead" ]; } # a node that answers may lag behind the leader
expect_voters() { within 20 votes "$1" || fail "these vote: $(voters)"; }

# ---- It says what it does, and asks ----
"$kathikon" cluster move 1,2,3 >"$scratch/out" 2>&1 </dev/null && fail 'it asked nobody'
expect_text "$scratch/out" 'votes and leadership will move from nodes 4, 5, 6 to nodes 1, 2, 3'
expect_voters '1 2 3 4 5 6'
"$kathikon" --yes cluster move 1,2,3 >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
expect_voters '1 2 3'
[ "$("$kathikon" --json cluster move 1,2,3)" = '{"changed":false}' ] || fail 'it did something again'
"$kathikon" --yes cluster move 1,2,7 >"$scratch/out" 2>&1
[ $? -eq 3 ] || fail 'node 7 is a member'
expect_text "$scratch/out" 'node 7 is not a member'
passed 'votes and lead move after a yes'

# ---- Under load ----
produce() { # NUMBER
  while [ ! -e "$scratch/enough" ]; do
    "$kathikon" --timeout $((30 * factor))s enqueue w >>"$scratch/ids.$1" 2>>"$scratch/words" || echo "exit code $?" >>"$scratch/errors"
    sleep 0.02
  done
}
: >"$scratch/ids.0"
produce 1 &
producers=$!
produce 2 &
producers+=" $!"
more_jobs() { [ "$(cat "$scratch"/ids.* | wc -l)" -gt "$1" ]; }
goes_on() { within 30 more_jobs "$(cat "$scratch"/ids.* | wc -l)" || fail "no job is taken: $(cat "$scratch/errors")"; }
within 30 more_jobs 20 || fail 'the producers do nothing'
for nodes in 4,5,6 1,2,3; do
  "$kathikon" --yes cluster move $nodes >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
  expect_voters "${nodes//,/ }"
  goes_on
done
passed 'producers go on while the cluster moves there and back'

# ---- The command, or a leader, is killed half-way ----
# begin NODES WORDS: the command begins, and has said WORDS.
begin() {
  : >"$scratch/out"
  "$kathikon" --yes cluster move "$1" >"$scratch/out" 2>&1 &
  moving=$!
  within 60 contains "$scratch/out" "$2" || fail "it has not said '$2': $(cat "$scratch/out")"
}
begin 4,5,6 'node 4 is now the leader'
kill -KILL "$moving"
wait "$moving" 2>/dev/null
"$kathikon" --yes cluster move 4,5,6 >"$scratch/out" 2>&1 || fail "the second time: $(cat "$scratch/out")"
expect_voters '4 5 6'
passed 'the same command goes on after a kill'

leader=$(cluster_leader "$nodes_c")
begin 1,2,3 'node 1 is being promoted to voter'
stop_node "c/$leader" KILL # it is to lose its vote, and not needed
wait "$moving" || fail "without the old leader: $(cat "$scratch/out")"
start_node "c/$leader"
expect_voters '1 2 3'
"$kathikon" cluster wait --for $((30 * factor))s >"$scratch/out" 2>&1 || fail "node $leader does not come back: $(cat "$scratch/out")"
begin 4,5,6 'node 4 is now the leader'
stop_node c/4 KILL
start_node c/4
wait "$moving" || fail "after the new leader was killed: $(cat "$scratch/out")"
expect_voters '4 5 6'
passed 'it bears the loss of the old leader, and of the new one'

stop_node c/2 KILL
"$kathikon" --yes cluster move 1,2,3 >"$scratch/out" 2>&1 && fail 'a dead node is to vote'
expect_text "$scratch/out" 'node 2 is not responding'
expect_voters '4 5 6'
passed 'a node that is away is refused before anything changes'

# ---- Each job is there, and no call has failed ----
goes_on
touch "$scratch/enough"
# shellcheck disable=SC2086
wait $producers
[ ! -s "$scratch/errors" ] || fail "a producer saw an error: $(head -n 3 "$scratch/errors")"
jobs=$(cat "$scratch"/ids.* | wc -l)
[ "$("$kathikon" --json stats | jq .counts.available)" -eq "$jobs" ] || fail "of $jobs jobs some are lost, or there twice"
passed "$jobs jobs, none lost, and no error"
