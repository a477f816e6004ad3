#!/usr/bin/env bash
# Runs the tests in cluster/ against three nodes and a fourth that joins. Arguments select tests, such as test_bulk_actions or
# test_bulk_actions.RunsTest.test_x.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root/tests/integration/http/cluster" || exit 1

cluster_make c 3
pick_port
joins=127.0.0.1:$port
pick_port
printf '%s\n' 'node_id = 4' 'join = yes' "listen_peer = $joins" "listen_client = 127.0.0.1:$port" "data = $scratch/c/4" \
  "election_timeout = $election_timeout" >"$scratch/c/4.conf"
cluster_start c 3
disown -a # the tests kill them, which is no news

export KTH_CLUSTER=$scratch/c KTH_DAEMON=$kathikond KTH_PIDS="${node_pid[c/1]} ${node_pid[c/2]} ${node_pid[c/3]}"
clients=${nodes_c:?}
export KTH_HTTP=127.0.0.1:$((${clients##*:} + 80))
[ $# -gt 0 ] || set -- discover
env "$mark=1" PYTHONPATH=.. /usr/bin/python3 -B -W error -m unittest "$@" 2>&1 || fail 'see above'
