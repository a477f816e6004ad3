#!/usr/bin/env bash
# Tests that a leader hands over if the other nodes cannot reach its client port. Only one follower gets requests.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

nodes_blocked=''
cluster_make blocked 3
pick_port
echo "advertise_client = 127.0.0.1:$port" >>"$scratch/blocked/1.conf"
pick_port
echo "listen_http = 127.0.0.1:$port" >>"$scratch/blocked/2.conf"
for node in 1 2 3; do start_node "blocked/$node"; done

enqueue() {
  curl -sf -o /dev/null -H 'Content-Type: application/json' -d '{"worker":"w"}' "http://127.0.0.1:$port/v1/jobs?timeout_ms=1000"
}
has_resigned() {
  contains "$scratch/blocked/1.log" "cannot reach this node's client port" && return 0
  # A job is accepted only while another node leads.
  if enqueue && ! contains "$scratch/blocked/1.log" event=leader_resigned; then
    "$kathikon" --nodes "${nodes_blocked%%,*}" --timeout 1s cluster transfer 1 >/dev/null 2>&1
  fi
  return 1
}
within 90 has_resigned || fail "node 1 does not resign: $(tail -qn 3 "$scratch"/blocked/*.log)"
within 90 enqueue || fail 'the new leader accepts no job'
passed 'a leader with an unreachable client port hands over'
