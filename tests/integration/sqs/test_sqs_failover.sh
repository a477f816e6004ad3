#!/usr/bin/env bash
# Kills the leader repeatedly while boto3 sends and consumes through HAProxy, which is configured as in docs/guides/sqs.md.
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
PATH=$PATH:/usr/sbin haproxy -f haproxy.cfg -n 100 -db >haproxy.log 2>&1 &
within 30 curl -sf -o /dev/null "$SQS_ENDPOINT/readyz" || fail "HAProxy does not serve: $(cat haproxy.log)"

AWS_SECRET_ACCESS_KEY=$(kathikon --nodes "$nodes" user set app 'enqueue,claim,manage:failover') || exit 1
AWS_ACCESS_KEY_ID=$(KATHIKON_TOKEN=$AWS_SECRET_ACCESS_KEY kathikon token --access-key) || exit 1
export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
knows_user() { curl -sf -o /dev/null -H "Authorization: Bearer $AWS_SECRET_ACCESS_KEY" "http://127.0.0.1:$((${1#*:} + 80))/v1/whoami?stale=true"; }
for address in ${nodes//,/ }; do within 30 knows_user "$address" || fail "$address does not know the user"; done
python3 "$here/failover_client.py" >sent 2>client.log &
client=$!

for round in 1 2 3 4; do
  cluster_completes "$nodes" 30 || fail "no progress before kill $round: $(tail -n 5 client.log)"
  leader=$(cluster_leader "$nodes") || fail 'there is no leader'
  stop_node "a/$leader" KILL
  cluster_completes "$nodes" 30 || fail "no progress after kill $round: $(tail -n 5 client.log)"
  start_node "a/$leader"
done
touch stop
wait "$client" || fail "$(tail -n 20 client.log)"
stored=$(kathikon --nodes "$nodes" --json stats | jq .enqueued)
[ "$stored" = "$(cat sent)" ] || fail "$(cat sent) messages were sent, but $stored were stored"
passed "four leaders killed, and each of $stored messages stored once"
