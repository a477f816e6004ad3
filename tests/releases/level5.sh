# level5.sh - Stores the data of feature level 5. tests/releases/golden sources this file after level4.sh, and calls each function with
# the prefix of the names.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# Two retried jobs wait for their dependency again, the newer job first. The first request uses version 2 of RETRY.
waiting_retries() {
  local upstream older newer
  upstream=$("$kathikon" enqueue work --queue "$1.upstream") &&
    older=$("$kathikon" enqueue work --queue "$1.downstream" --after "$upstream" --args 1) &&
    newer=$("$kathikon" enqueue work --queue "$1.downstream" --after "$upstream" --args 2) &&
    "$kathikon" cancel "$upstream" && "$kathikon" retry "$upstream" "$newer" && "$kathikon" retry "$older"
}

# A schedule's second run takes the unique key from the first run's job, which is a dead letter.
dead_runs() {
  "$kathikon" queues set "$1.runs" --dead-letter-queue "$1.dead-runs" --dead-letter-after 1 &&
    "$kathikon" cron set "$1.runs" @yearly --worker work --queue "$1.runs" --unique "$1.runs" && "$kathikon" cron pause "$1.runs" &&
    "$kathikon" cron run "$1.runs" && "$kathikon" work --queue "$1.runs" --max-jobs 1 --exec false && "$kathikon" cron run "$1.runs"
}

# ---- The SQS API ----

# postpone QUEUE SECONDS: receives a message and changes its visibility timeout, which uses version 2 of EXTEND.
postpone() {
  local handle
  handle=$(receive "$1" 3600) || fail "$handle"
  sqs ChangeMessageVisibility "$1" "\"ReceiptHandle\":$handle,\"VisibilityTimeout\":$2" || fail "ChangeMessageVisibility in $1"
}

# A message with a label is released once, and stays in flight with a changed visibility timeout.
postponed_message() {
  create_queue "$1-postponed" '"Attributes":{}'
  send "$1-postponed" "\"MessageBody\":$(jq -n '{job_class: "ChargeJob", job_id: "7", arguments: []} | tojson')"
  postpone "$1-postponed" 0
  postpone "$1-postponed" 40000
}

has_moved() { # ARN
  sqs ListMessageMoveTasks '' "\"SourceArn\":\"$1\"" | jq -e '.Results[0].Status == "COMPLETED"'
}

# A move task returns a FIFO dead letter, which uses version 4 of CHANGE and gives the message a call time. The queues' data has every
# key that level 5 added.
moved_message() {
  local arn=arn:aws:sqs:eu-west-1:123456789012:$1
  create_queue "$1-failed.fifo" "\"Attributes\":$(jq -n --arg arn "$arn-moved.fifo" '{FifoQueue: "true", SqsManagedSseEnabled: "true",
    RedriveAllowPolicy: {redrivePermission: "byQueue", sourceQueueArns: [$arn]} | tojson}')"
  create_queue "$1-moved.fifo" "\"Attributes\":$(jq -n --arg arn "$arn-failed.fifo" '{FifoQueue: "true", MessageRetentionPeriod: "7200",
    RedrivePolicy: {deadLetterTargetArn: $arn, maxReceiveCount: 1} | tojson}')"
  send "$1-moved.fifo" '"MessageBody":"moved","MessageGroupId":"account","MessageDeduplicationId":"1"'
  postpone "$1-moved.fifo" 0
  sqs StartMessageMoveTask '' "\"SourceArn\":\"$arn-failed.fifo\",\"DestinationArn\":\"$arn-moved.fifo\",\"MaxNumberOfMessagesPerSecond\":50" ||
    fail 'StartMessageMoveTask'
  within 30 has_moved "$arn-failed.fifo" || fail 'the move task does not complete'
}
