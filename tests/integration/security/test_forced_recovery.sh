#!/usr/bin/env bash
# Tests that --force-new-cluster finds a running majority whatever its TLS settings are, and that it succeeds once the majority is
# gone. The members have host names and addresses outside loopback, so they run in private namespaces.
if [ "${1:-}" != apart ]; then
  spaces=(--net --mount)
  [ "$(id -u)" -eq 0 ] || spaces+=(--user --map-root-user)
  exec unshare "${spaces[@]}" "$0" apart
fi
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
PATH=$PATH:/usr/sbin:/sbin
{ ip link set lo up && ip address add 10.0.0.1/32 dev lo; } || fail 'cannot set up the network'
printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 queue' >"$scratch/hosts"
mount --bind "$scratch/hosts" /etc/hosts || fail 'cannot replace /etc/hosts'

make_certs() { # NAME ARGUMENT...
  "$root/deploy/tls/make-certs" "$scratch/$1" "${@:2}" >/dev/null 2>&1 || fail "make-certs $* failed"
}
make_certs valid ca
cp -a "$scratch/valid" "$scratch/expired"
DAYS=0 make_certs expired node 1
make_certs other ca
make_certs other node 1
for node in 1 2 3; do make_certs valid node "$node"; done

# start_without_node_1 NAME HOST: starts a cluster whose configuration exists, and stops node 1 once it is a member.
start_without_node_1() {
  local nodes=nodes_$1
  sed -i "/^members/s/127.0.0.1/$2/g" "$scratch/$1"/*.conf
  cluster_start "$1" 3
  "$kathikon" --nodes "${!nodes}" --timeout $((30 * factor))s cluster wait >/dev/null || fail "the cluster $1 is not healthy"
  stop_node "$1/1"
}

# force NAME CERTIFICATES ID: runs the command on node 1, with the given certificates or "none", and no other settings.
force() {
  local files=$scratch/$2 tls=()
  [ "$2" = none ] || tls=(--tls_ca "$files/ca.crt" --tls_cert "$files/node-1.crt" --tls_key "$files/node-1.key")
  "$kathikond" --data "$scratch/$1/1" --node_id 1 "${tls[@]}" --force-new-cluster "$3" >"$scratch/out" 2>&1
}

cluster_id() { # NAME
  force "$1" none ask
  sed -n 's/.* of cluster \([0-9a-f]*\) .*/\1/p' "$scratch/out"
}

expect_rejection() { # NAME CERTIFICATES TEXT
  force "$1" "$2" "$(cluster_id "$1")" && fail "with certificates '$2', the recovery overlooked the majority of cluster $1"
  expect_text "$scratch/out" "$3"
}

# expect_suggestion_rejected ARGUMENT...: runs the command that "ask" prints for these arguments.
expect_suggestion_rejected() {
  local suggested
  read -ra suggested < <("$kathikond" "$@" --force-new-cluster ask 2>&1 | sed -n 's/^    kathikond //p')
  "$kathikond" "${suggested[@]}" >"$scratch/out" 2>&1 && fail "kathikond ${suggested[*]} overlooked the majority"
  expect_text "$scratch/out" 'a majority of voters is available'
}

# ---- A cluster without TLS ----
cluster_make plain 3 'insecure = yes'
start_without_node_1 plain queue
expect_rejection plain none 'a majority of voters is available'
expect_rejection plain valid 'a majority of voters is available'
expect_suggestion_rejected --config "$scratch/plain/1.conf"
expect_suggestion_rejected --data "$scratch/plain/1" --node_id 1 --listen_client 0.0.0.0:7600 --insecure yes
passed 'a forced recovery finds a majority that does not use TLS'

# Packets for 169.254.7.2 go to a link on which no one answers. The resolver lists that address first, because it is link-local.
ip -batch - <<<'link add near type veth peer name far
address add 169.254.7.1/24 dev near
link set near up
link set far up
neighbour add 169.254.7.2 lladdr 02:00:00:00:00:02 dev near' || fail 'cannot set up a silent address'
printf '%s\n' '127.0.0.1 localhost' '169.254.7.2 queue' '10.0.0.1 queue' >"$scratch/hosts"
expect_rejection plain none 'a majority of voters is available'
printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 queue' >"$scratch/hosts"
passed 'a silent address does not hide the next one'

for node in 2 3; do stop_node "plain/$node"; done
old_cluster=$(cluster_id plain)
force plain none "$old_cluster" || fail "the forced recovery failed without a majority: $(cat "$scratch/out")"
for node in 2 3; do start_node "plain/$node"; done
# shellcheck disable=SC2154 # cluster_make sets it
within 30 cluster_serves "$nodes_plain" || fail 'the old majority does not serve'
expect_rejection plain none 'the old voters are running again'
passed 'a repeated recovery finds a majority that has returned'

# Each recovery raises the id by a random amount. Of two nodes, the one with the higher id must still recognize the other.
for node in 2 3; do stop_node "plain/$node"; done
"$kathikond" --config "$scratch/plain/2.conf" --force-new-cluster "$old_cluster" >"$scratch/out" 2>&1 || fail "$(cat "$scratch/out")"
if [[ $(sed -n 's/.* as cluster \([0-9a-f]*\),.*/\1/p' "$scratch/out") > $(cluster_id plain) ]]; then lower=1; else lower=2; fi
start_node "plain/$lower"
within 30 cluster_serves "$nodes_plain" || fail 'the recovered node does not serve'
higher=$scratch/plain/$((3 - lower)).conf
id=$("$kathikond" --config "$higher" --force-new-cluster ask 2>&1 | sed -n 's/.* of cluster \([0-9a-f]*\) .*/\1/p')
"$kathikond" --config "$higher" --force-new-cluster "$id" >"$scratch/out" 2>&1 && fail 'the recovery overlooked a recovered node'
expect_text "$scratch/out" 'already runs a recovered cluster'
stop_node "plain/$lower"
passed 'a repeated recovery finds a node that was recovered in the meantime'

# ---- A cluster with TLS ----
ca=$scratch/valid/ca.crt
cluster_make tls 3 "tls_ca = $ca"
for node in 1 2 3; do
  printf '%s\n' "tls_cert = $scratch/valid/node-$node.crt" "tls_key = $scratch/valid/node-$node.key" >>"$scratch/tls/$node.conf"
done
KATHIKON_TLS_CA=$ca start_without_node_1 tls 10.0.0.1
expect_suggestion_rejected --config "$scratch/tls/1.conf"
expect_suggestion_rejected --data "$scratch/tls/1" --node_id 1 --tls_ca "$ca" --tls_cert "$scratch/valid/node-1.crt" \
  --tls_key "$scratch/valid/node-1.key"
expect_rejection tls none 'the other node requires TLS'
expect_rejection tls other 'NOT trusted'
expect_rejection tls expired 'the peer rejected the connection'
expect_text "$scratch/out" 'a majority of voters may be running, so nothing was changed'
passed 'a forced recovery finds a majority with which TLS fails'

# ---- A lost majority. The port of a frozen node accepts connections, as a proxy in front of a dead node does. ----
stop_node tls/2
kill -STOP "${node_pid[tls/3]}"
force tls none "$(cluster_id tls)" || fail "the forced recovery failed without a majority: $(cat "$scratch/out")"
stop_node tls/3 KILL
passed 'a forced recovery needs no TLS settings, and ignores a port that only accepts connections'
