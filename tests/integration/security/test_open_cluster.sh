#!/usr/bin/env bash
# Tests that each leader warns exactly once if the cluster is reachable from other machines and anonymous clients have full
# access, and that a new cluster with first_admin logs no such warning. The nodes listen on all addresses, so they run in a
# private network namespace.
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

start_reachable() { # NAME [LINE...]
  cluster_make "$1" 3 'insecure = yes' "${@:2}"
  sed -i 's/^listen_client = 127.0.0.1\(.*\)/listen_client = 0.0.0.0\1\nadvertise_client = 127.0.0.1\1/' "$scratch/$1"/*.conf
  cluster_start "$1" 3
}

nodes_c=
start_reachable c
leader=$(cluster_leader "$nodes_c")
follower=$((leader % 3 + 1))
stop_node "c/$follower"
start_node "c/$follower"
"$kathikon" --nodes "$nodes_c" --timeout $((30 * factor))s cluster wait >"$scratch/said" 2>&1 || fail "$(cat "$scratch/said")"
within 20 grep -q ' event=open_to_all ' "$scratch"/c/*.log || fail "no leader warns: $(cat "$scratch"/c/*.log)"
for node in 1 2 3; do stop_node "c/$node" KILL; done

warnings=$(lines_of open_to_all) leaders=$(lines_of leader_ready)
[ "$warnings" -le "$leaders" ] || fail "$leaders leaders have warned $warnings times"
passed 'each leader of an open cluster warns once'

"$kathikon" token >"$scratch/token"
KATHIKON_TOKEN_FILE=$scratch/token start_reachable closed "first_admin = $scratch/token"
for node in 1 2 3; do stop_node "closed/$node" KILL; done
grep -E ' event=(open_to_all|no_first_admin) ' "$scratch"/closed/*.log && fail 'a new cluster with first_admin reports a problem'
passed 'a new cluster with first_admin logs neither that it is open nor that it has no administrator'
