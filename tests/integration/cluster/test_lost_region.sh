#!/usr/bin/env bash
# Tests a lost region that returns while the recovered node is down, with TLS. Nodes 1 and 2 are lost, and 3 to 5 take over.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$scratch" || exit 1

works() { "$@" >out 2>&1 || fail "$*: $(cat out)"; }
on() { "$kathikon" --yes --timeout $((30 * factor))s --nodes "${client[$1]}" "${@:2}"; } # NODE WORD...
offline() { "$kathikond" --config "r/$1.conf" "${@:2}"; }                                # NODE FLAG...
logs() { within 30 contains "r/$1.log" "$2" || fail "node $1 does not log '$2': $(tail -n 3 "r/$1.log")"; }
lost_are() { [ "$(on 4 --json cluster status | jq -c '[.lost_members[].node]')" = "$1" ]; }
warns() { on 4 cluster status >out 2>&1 && contains out 'now belongs to the unrelated cluster'; }
wipe_region() { for node in 1 2; do stop_node "r/$node" KILL && rm -r r/$node; done; }
start_region() { for node in 1 2; do start_node "r/$node"; done; }

export KATHIKON_TLS_CA=$scratch/tls/ca.crt
works "$root/deploy/tls/make-certs" tls ca
cluster_make r 5 'segment_size = 8M'
for node in 1 2 3 4 5; do
  works "$root/deploy/tls/make-certs" tls node $node 127.0.0.1
  printf '%s\n' "tls_cert = $scratch/tls/node-$node.crt" "tls_key = $scratch/tls/node-$node.key" >>r/$node.conf
  peer[node]=$(grep -o " $node=[^ ]*" r/$node.conf | cut -d = -f 2)
  client[node]=$(sed -n 's/^listen_client = //p' r/$node.conf)
  sed -i '/^members/s/ 3=.*//' r/$node.conf
  [ $node -le 2 ] || sed -i "s/^members.*/join = yes\nlisten_peer = ${peer[node]}/" r/$node.conf
  start_node "r/$node"
done
for node in 3 4 5; do works on 1 cluster add --standby $node "${peer[node]}"; done
works on 1 cluster wait

for node in 1 2 3 4 5; do stop_node "r/$node" KILL; done
works offline 3 --force-new-cluster "$(offline 3 --force-new-cluster ask --json 2>/dev/null | jq -r .cluster)"
: >r/3.log
start_node r/3
for node in 4 5; do
  works offline $node --rejoin
  start_node "r/$node"
  works on 3 cluster add $node "${peer[node]}"
done
works on 3 cluster wait
lost_are '[1,2]' || fail "the lost members: $(on 4 --json cluster status)"
[[ $(on 4 --json cluster status) != *"${peer[1]}"* ]] || fail "the chart's setup.sh would take a lost node for a member"
! sed '1,/event=leader_ready/d' r/3.log | grep 'event=peer_unreachable peer=[12] ' || fail 'a lost member causes warnings'
works on 3 cluster backup backup.kth
stop_node r/3
passed 'the new cluster names its lost members, and does not wait for them'

start_region
for node in 1 2; do logs $node event=left_behind; done
! warns || fail 'the old cluster counts as unrelated'
passed 'any node of the new cluster fences off the old disks'

wipe_region
for node in 1 2; do works offline $node --restore backup.kth; done
start_region
within 30 cluster_serves "${client[1]}" || fail "the restored cluster does not serve: $(tail -qn 2 r/[12].log)"
within 30 warns || fail "no warning about the restored cluster: $(cat out)"
logs 4 event=second_cluster
passed 'a backup can be restored on the lost machines, which the new cluster reports'

wipe_region
for node in 1 2; do start_node "r/$node" && logs $node 'kathikon cluster add instead. For a new cluster, stop all nodes before you empty them, and any recovered copy too"'; done
passed 'the reinstalled region forms no second cluster'

start_node r/3
works on 4 cluster add --standby 1 "${peer[1]}"
works on 4 cluster remove 2
works on 4 cluster wait
within 30 lost_are '[]' || fail "the lost members: $(on 4 --json cluster status)"
passed 'a lost member is forgotten once it is added or removed'
