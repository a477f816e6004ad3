#!/usr/bin/env bash
# Runs the HTTP API tests in this directory against one node. Arguments select tests, such as test_jobs or
# test_jobs.MakeTest.test_x.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$root/tests/integration/http" || exit 1

cluster_make api 1
cluster_start api 1
client=${nodes_api:?}
export KTH_DAEMON=$kathikond
export KTH_HTTP=127.0.0.1:$((${client##*:} + 80)) # where the port is if nobody says otherwise

# A second node, which a test lets join.
pick_port
export KTH_JOINS=127.0.0.1:$port
pick_port
printf '%s\n' 'node_id = 2' 'join = yes' "listen_peer = $KTH_JOINS" "listen_client = 127.0.0.1:$port" "data = $scratch/api/2" \
  "election_timeout = $election_timeout" >"$scratch/api/2.conf"
start_node api/2

# A separate node with little memory, which a test fills.
cluster_make small 1 'state_max = 16M'
cluster_start small 1
client=${nodes_small:?}
export KTH_HTTP_SMALL=127.0.0.1:$((${client##*:} + 80))

[ $# -gt 0 ] || set -- discover
env "$mark=1" /usr/bin/python3 -B -W error -m unittest "$@" 2>&1 || fail 'see above'
