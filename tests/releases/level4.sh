# level4.sh - Stores the data of feature level 4 that the library cannot store. tests/releases/golden sources this file, and calls
# each function with the prefix of the names.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# Creates two completed jobs, and a failed job with a payload, a group and a checkpoint. Dumps the cluster to $scratch/region.
old_jobs() {
  local id
  "$kathikon" enqueue work --queue "$1.unmerged" && "$kathikon" enqueue work --queue "$1.merged" &&
    "$kathikon" work --queue "$1.unmerged" --queue "$1.merged" --max-jobs 2 --exec 'echo done' &&
    id=$("$kathikon" enqueue work --queue "$1.merged" --id "$(hex "$1.merged" 32)" --args "$(noise 450 2)" --group old --group-ordered) &&
    "$kathikon" work --queue "$1.merged" --max-jobs 1 --exec "printf old | '$kathikon' checkpoint $id --save -; exit 1" &&
    "$kathikon" cluster dump >"$scratch/region"
}

# fails_over PREFIX OLD_NODE_ID: stores a split and imported jobs. A second node becomes the only voter, and accepts jobs after node 1
# has stopped. Node 1 is then recovered by force, and merges those jobs. One finished job is left in PREFIX-region.jsonl, unmerged.
fails_over() {
  local old=node$2 old_peer id
  pick_port
  old_peer=127.0.0.1:$port
  start_node "$old" "${node_flags[@]}" --node_id "$2" --join yes --listen_peer "$old_peer" --listen_http '' --payload_max 1G
  KATHIKON_NODES=${node_address[node]}
  "$kathikon" cluster add "$2" "$old_peer" || fail 'cluster add'
  "$kathikon" --yes cluster move "$2" || fail 'cluster move'
  "$kathikon" cluster wait || fail 'cluster wait'
  stop_node node

  KATHIKON_NODES=${node_address[$old]} old_jobs "$1" || fail 'the jobs of the old region'
  stop_node "$old"

  id=$("$kathikond" --verify "$scratch/node" | sed -n 's/^node .* of cluster //p')
  "$kathikond" --data "$scratch/node" --force-new-cluster "$id" || fail 'the forced recovery'
  start_golden_node
  grep -F "\"queue\":\"$1.unmerged\"" "$scratch/region" >"$to/$1-region.jsonl" || fail 'the dump of the old region'
  grep -F "\"queue\":\"$1.merged\"" "$scratch/region" | "$kathikon" cluster load --run - || fail 'the merge'
}

# A claim takes one job and prefetches another.
prefetches() {
  for _ in 1 2 3; do post jobs "{\"worker\":\"work\",\"queue\":\"$1.prefetched\",\"lease_ms\":86400000}"; done
  post jobs/claim "{\"queues\":[\"$1.prefetched\"],\"prefetch\":1}" | jq -e '.jobs | length == 2' || fail 'no job is prefetched'
}

# Relays two jobs with call times and the same unique key. The second job is older, so it is stored as a cancelled duplicate.
late_jobs() {
  local name called_ms
  called_ms=$(date +%s)000
  mkdir "$scratch/$1-late"
  for name in newer older; do
    printf '{"id":"%s","worker":"work","queue":"%s","unique_key":"%s","unique_replace":true,"schedule_in_ms":60000}\n' \
      "$(hex "$1.$name" 32)" "$1.late" "$1.late" >"$scratch/$1-late/$((called_ms -= 1000))-0.jobs"
    relay "$scratch/$1-late"
  done
  "$kathikon" --json show "$(hex "$1.older" 32)" | jq -e '.state == "cancelled"' || fail 'an older job has replaced a newer job'
}

# Discards the jobs of two groups, and retries those of one group.
group_retries() {
  local group
  for group in retried discarded; do
    "$kathikon" enqueue work --queue "$1.regrouped" --max-attempts 1 --group "$group" || fail 'enqueue'
  done
  "$kathikon" work --queue "$1.regrouped" --max-jobs 2 --exec false || fail 'work'
  "$kathikon" --yes dead retry --queue "$1.regrouped" --group retried || fail 'dead retry --group'
}

# ---- The SQS API ----

# send QUEUE JSON_MEMBERS
send() {
  sqs SendMessage "$1" "$2" || fail "SendMessage to $1"
}

# receive QUEUE SECONDS: prints the receipt handle of a message, which stays invisible for that long.
receive() {
  sqs ReceiveMessage "$1" "\"VisibilityTimeout\":$2,\"WaitTimeSeconds\":20" | jq -e '.Messages[0].ReceiptHandle' || fail "ReceiveMessage from $1"
}

create_queue() { # NAME JSON_MEMBERS
  sqs CreateQueue '' "\"QueueName\":\"$1\",$2" || fail "CreateQueue $1"
}

messages() {
  local handle policy attributes='"text":{"DataType":"String","StringValue":"äda"},"bytes":{"DataType":"Binary","BinaryValue":"YQAK/w=="}'
  policy=$(jq -n --arg arn "arn:aws:sqs:us-east-1:000000000000:$1-dead" '{deadLetterTargetArn: $arn, maxReceiveCount: 1} | tojson')
  create_queue "$1-dead" '"Attributes":{"MessageRetentionPeriod":"1209600"}'
  create_queue "$1-mail" '"tags":{"team":"red"},"Attributes":{"VisibilityTimeout":"45","MaximumMessageSize":"65536",
    "MessageRetentionPeriod":"86400","ReceiveMessageWaitTimeSeconds":"1","RedrivePolicy":'"$policy}"
  create_queue "$1-orders.fifo" '"Attributes":{"FifoQueue":"true","ContentBasedDeduplication":"true","DeduplicationScope":"messageGroup",
    "FifoThroughputLimit":"perMessageGroupId"}'
  create_queue "$1-purged" '"Attributes":{"DelaySeconds":"5"}'

  # This message moves to the dead-letter queue.
  send "$1-mail" "\"MessageBody\":\"dead\",\"MessageAttributes\":{$attributes}"
  handle=$(receive "$1-mail" 3600) || fail "$handle"
  sqs ChangeMessageVisibility "$1-mail" "\"ReceiptHandle\":$handle,\"VisibilityTimeout\":0" || fail 'ChangeMessageVisibility'
  # These attributes do not fit in the job's meta field, so they follow the body in the args.
  send "$1-mail" "\"MessageBody\":\"large\",\"MessageGroupId\":\"tenant\",
    \"MessageAttributes\":{\"long\":{\"DataType\":\"String\",\"StringValue\":\"$(printf %05000d 0)\"}}"

  # An outdated receipt handle deletes a message, and a purge removes a message in flight.
  send "$1-purged" '"MessageBody":"deleted","DelaySeconds":0'
  handle=$(receive "$1-purged" 0) || fail "$handle"
  receive "$1-purged" 3600
  sqs DeleteMessage "$1-purged" "\"ReceiptHandle\":$handle" || fail 'DeleteMessage'
  send "$1-purged" '"MessageBody":"purged","DelaySeconds":0'
  receive "$1-purged" 3600
  sqs PurgeQueue "$1-purged" '' || fail 'PurgeQueue'

  send "$1-orders.fifo" '"MessageBody":"in flight","MessageGroupId":"busy"'
  receive "$1-orders.fifo" 43200
  send "$1-orders.fifo" '"MessageBody":"one","MessageGroupId":"account"'
  send "$1-orders.fifo" '"MessageBody":"two","MessageGroupId":"account","MessageDeduplicationId":"2"'
  send "$1-orders.fifo" '"MessageBody":"duplicate","MessageGroupId":"account","MessageDeduplicationId":"2"'
}
