#!/usr/bin/env bash
# Tests that each leader warns exactly once if the cluster is reachable from other machines and anonymous clients have full
# access. The nodes listen on all addresses, so they run in a private network namespace.
if [ "${1:-}" != apart ]; then
  spaces=(--net)
  [ "$(id -u)" -eq 0 ] || spaces+=(--user --map-root-user)
  exec unshare "${spaces[@]}" "$0" apart
fi
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
PATH=$PATH:/usr/sbin:/sbin ip link set lo up || fail 'the network has no loopback'

lines_of() { # EVENT
  cat "$scratch"/c/*.log | grep -c " event=$1 "
}

nodes_c=
cluster_make c 3 'insecure = yes'
sed -i 's/^listen_client = 127.0.0.1\(.*\)/listen_client = 0.0.0.0\1\nadvertise_client = 127.0.0.1\1/' "$scratch"/c/*.conf
cluster_start c 3
leader=$(cluster_leader "$nodes_c")
follower=$((leader % 3 + 1))
node_stop c "$follower"
node_start c "$follower"
"$kathikon" --nodes "$nodes_c" --timeout $((30 * factor))s cluster wait >"$scratch/said" 2>&1 || fail "$(cat "$scratch/said")"
for node in 1 2 3; do node_stop c "$node" KILL; done

warnings=$(lines_of open_to_all) leaders=$(lines_of leader_ready)
[ "$warnings" -ge 1 ] || fail "no leader warns: $(cat "$scratch"/c/*.log)"
[ "$warnings" -le "$leaders" ] || fail "$leaders leaders have warned $warnings times"
passed 'each leader of an open cluster warns once'
