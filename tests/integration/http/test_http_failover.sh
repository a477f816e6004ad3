#!/usr/bin/env bash
# Runs jobs over HTTP while the leader is killed repeatedly. No job may be lost or duplicated, and a live node must respond to
# each request within its deadline.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

kills=3
cluster_make c 3
cluster_start c 3
pages=
nodes=${nodes_c:?}
for client in ${nodes//,/ }; do pages+="${pages:+,}127.0.0.1:$((${client##*:} + 80))"; done

/usr/bin/python3 "$root/tests/integration/http/failover.py" "$pages" "$scratch/until" >"$scratch/ledger" &
ledger=$!
for ((i = 0; i < kills; i++)); do
  cluster_completes "$nodes_c" 100 || fail "no jobs are completed after $i kills: $(cat "$scratch/ledger")"
  leader=$(cluster_leader "$nodes_c")
  stop_node "c/$leader" KILL
  within 30 cluster_serves "$nodes_c" || fail "nobody leads after node $leader was killed"
  start_node "c/$leader"
done
cluster_completes "$nodes_c" 100 || fail "no jobs are completed after the last kill: $(cat "$scratch/ledger")"
: >"$scratch/until"
wait "$ledger" || fail "$(cat "$scratch/ledger")"
passed "$kills leaders killed under a load over HTTP: $(head -n 1 "$scratch/ledger")"
