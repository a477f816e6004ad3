#!/usr/bin/env bash
# Kills leaders and freezes a follower while boto3 sends and consumes through HAProxy, which is configured as in docs/guides/sqs.md.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

cluster_make a 3
cluster_start a 3
# shellcheck disable=SC2154 # cluster_make sets this variable
nodes=$nodes_a
cd "$scratch" || exit 1
blocks "$root/docs/guides/sqs.md" .
for n in 1 2 3; do
  address=$(cut -d , -f "$n" <<<"$nodes")
  sed -i "s/10.0.0.$n:7680/127.0.0.1:$((${address#*:} + 80))/" haproxy.cfg
done
sed -Ei 's/(timeout (client|server)) .*/\1 1d/' haproxy.cfg # Only the health check can end a request to a frozen node.
PATH=$PATH:/usr/sbin haproxy -f haproxy.cfg -n 100 -db >haproxy.log 2>&1 &
within 30 curl -sf -o /dev/null "$SQS_ENDPOINT/readyz" || fail "HAProxy does not serve: $(cat haproxy.log)"

quietly kathikon --nodes "$nodes" user set anonymous cluster
AWS_SECRET_ACCESS_KEY=$(kathikon --nodes "$nodes" user set app 'enqueue,claim,manage:failover') || exit 1
AWS_ACCESS_KEY_ID=$(KATHIKON_TOKEN=$AWS_SECRET_ACCESS_KEY kathikon token --access-key) || exit 1
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
python3 "$here/failover_client.py" >sent 2>client.log &
client=$!

for round in 1 2 3 4; do
  cluster_completes "$nodes" 30 || fail "no progress before kill $round: $(tail -n 5 client.log)"
  leader=$(cluster_leader "$nodes") || fail 'there is no leader'
  stop_node "a/$leader" KILL
  cluster_completes "$nodes" 30 || fail "no progress after kill $round: $(tail -n 5 client.log)"
  start_node "a/$leader"
done
all_are_up() { [ "$(grep -o 'sqs/node. is [A-Za-z]*' haproxy.log | tac | sort -usk 1,1 | grep -vc UP)" = 0 ]; }
within 30 all_are_up || fail "HAProxy does not use every node: $(tail -n 5 haproxy.log)"
follower=$(($(cluster_leader "$nodes") % 3 + 1))
kill -STOP "${node_pid[a/$follower]}"
is_down() { grep "sqs/node$follower is " haproxy.log | tail -n 1 | matches DOWN; }
within 30 is_down || fail 'HAProxy does not notice the frozen follower'
touch stop
has_exited() { ! kill -0 "$client" 2>/dev/null; }
within 60 has_exited || fail 'requests still wait for the frozen follower'
kill -CONT "${node_pid[a/$follower]}"
wait "$client" || fail "$(tail -n 20 client.log)"
stored=$(kathikon --nodes "$nodes" --json stats | jq .enqueued)
[ "$stored" = "$(cat sent)" ] || fail "$(cat sent) messages were sent, but $stored were stored"
passed "four leaders killed, a follower frozen, and each of $stored messages stored once"
