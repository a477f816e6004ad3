#!/usr/bin/env bash
# Tests the queue settings on a follower whose disk is full. That node stays ready, but its state no longer changes.
if [ -n "${SQS_ISOLATED:-}" ] && [ -z "${OWN_MOUNTS:-}" ]; then OWN_MOUNTS=1 exec unshare --mount "$0"; fi
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

cluster_make a 3 'segment_size = 8M' 'payload_max = 0'
# shellcheck disable=SC2154 # cluster_make sets this variable
nodes=$nodes_a
for n in 1 2 3; do
  mkdir "$scratch/a/$n"
  mount -t tmpfs -o size=160m,mode=700 none "$scratch/a/$n" || fail 'cannot mount a tmpfs'
done
cluster_start a 3
leader=$(cluster_leader "$nodes") || fail 'there is no leader'
follower=$((leader % 3 + 1))

url() { echo "http://127.0.0.1:$(($(cut -d , -f "$1" <<<"$nodes" | cut -d : -f 2) + 80))"; }
form() { curl -s -d "$2" "$(url "$1")/queue/a"; }
metric() { curl -s "$(url "$1")/metrics" | sed -n "s/^kathikon_$2 //p"; }
send_later() {
  sleep 1.1 # The cached settings expire.
  form "$follower" "Action=SendMessage&MessageBody=$(printf %02000d 0)" >"$scratch/sent"
}
send_takes_one_commit() {
  local before
  before=$(metric "$leader" log_last_index)
  send_later
  grep -q '<MessageId>' "$scratch/sent" && [ "$(metric "$leader" log_last_index)" = $((before + 1)) ]
}

within 30 curl -sf -o /dev/null -d 'Action=CreateQueue&QueueName=a' "$(url "$leader")" || fail 'cannot create the queue'
within 30 send_takes_one_commit || fail 'a healthy follower asks the leader for the settings'

cat /dev/zero >"$scratch/a/$follower/filler" 2>/dev/null
{
  printf 'Action=SendMessage&MessageBody='
  noise 750000 1
} >"$scratch/large"
for _ in {1..40}; do form "$leader" "@$scratch/large" >"$scratch/sent"; done
expect_text "$scratch/sent" '<MessageId>'

form "$leader" 'Action=SetQueueAttributes&Attribute.1.Name=MaximumMessageSize&Attribute.1.Value=1024' >/dev/null
send_later
expect_text "$scratch/sent" 'MaximumMessageSize is 1024'
form "$leader" 'Action=DeleteQueue' >/dev/null
send_later
expect_text "$scratch/sent" 'NonExistentQueue'
[ "$(metric "$follower" log_last_index)" -lt "$(metric "$leader" log_last_index)" ] || fail 'the follower is not behind'
for n in 1 2 3; do
  stop_node "a/$n" KILL
  umount --lazy "$scratch/a/$n"
done
passed 'a full follower uses the current settings of a queue'
