# level6.sh - Stores the data of feature level 6. tests/releases/golden sources this file after level5.sh, and calls each function with
# the prefix of the names. The forced recovery in level4.sh records a lost member.
#
# Some state needs a week, a full table or an interrupted deletion. tests/unit/raft_fsm/test_golden_level6.c covers that state.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# named_job NAME FLAG...: enqueues a job whose id is derived from the name. The name is also the default queue.
named_job() {
  "$kathikon" enqueue work --id "$(hex "$1" 32)" --queue "$1" "${@:2}" || fail "cannot enqueue $1"
}

# completes QUEUE COUNT
completes() {
  "$kathikon" work --queue "$1" --max-jobs "$2" --exec 'printf kept' || fail "cannot run $2 jobs of $1"
}

# ---- Retention and eviction ----

# A timed key, a dependent and a callback job each pin a completed job. The last two also pin a cancelled job, whose class an
# eviction stores. The callback job's batch has lost a nested batch.
pinned_jobs() {
  local outer nested
  outer=$("$kathikon" batch open --then work --when ended --queue "$1.callback") && nested=$("$kathikon" batch open --in "$outer") || return
  named_job "$1.timed" --queue "$1.pinned" --unique "$1.timed" --unique-until 3650d
  named_job "$1.input" --queue "$1.pinned"
  named_job "$1.part" --queue "$1.pinned" --batch "$outer"
  named_job "$1.dropped" --batch "$outer"
  named_job "$1.optional"
  named_job "$1.reader" --after "$(hex "$1.input" 32),$(hex "$1.optional" 32)" --if-failed run
  completes "$1.pinned" 3
  "$kathikon" cancel "$(hex "$1.dropped" 32)" && "$kathikon" cancel "$(hex "$1.optional" 32)" &&
    "$kathikon" batch close "$nested" && "$kathikon" batch close "$outer" && "$kathikon" batch delete "$nested"
}

# The causes of these cancellations are a user, a cancelled dependency, a dead letter and a replacement.
cancelled_jobs() {
  named_job "$1.cause"
  named_job "$1.undo" --after "$(hex "$1.cause" 32)"
  named_job "$1.letter" --max-attempts 1
  named_job "$1.blocked" --after "$(hex "$1.letter" 32)"
  named_job "$1.replaced" --unique "$1.replaced"
  named_job "$1.successor" --queue "$1.replaced" --unique "$1.replaced" --replace
  "$kathikon" cancel "$(hex "$1.cause" 32)" && "$kathikon" work --queue "$1.letter" --max-jobs 1 --exec false
}

is_removed() { # NAME
  "$kathikon" show "$(hex "$1" 32)" >"$scratch/out" 2>&1
  contains "$scratch/out" 'no job has that id'
}

# A low payload_max evicts a completed job and a pinned job, and classifies the cancelled jobs. It evicts every completed job with a payload,
# so call this function before the rest of the half is stored.
evictions() {
  pinned_jobs "$1" || fail 'the pinned jobs'
  cancelled_jobs "$1" || fail 'the cancelled jobs'
  named_job "$1.history" --queue "$1.pinned" --args "$(noise 900 3)"
  named_job "$1.evicted" --queue "$1.pinned" --args "$(noise 900 4)"
  named_job "$1.bereft" --after "$(hex "$1.evicted" 32)"
  completes "$1.pinned" 2
  stop_node node
  start_golden_node 1024
  within 30 is_removed "$1.evicted" || fail 'a pinned job is not evicted'
  stop_node node
  start_golden_node
}

# ---- Leases ----

# Three jobs crash twice. One is then isolated on its last attempt, so a claim of the same process postpones another.
suspects() {
  local name
  session_open "$1.crashing" "$1"
  for name in "$1".{suspect,postponed,isolated}; do
    named_job "$name" --max-attempts 3 --lease 24h
    for _ in 1 2; do
      claims "$1.crashing" "$name" 1
      crashes "$1.crashing" "$name"
    done
  done
  claims "$1.crashing" "$1.isolated" 1
  claims "$1.crashing" "$1.postponed" 0
}

# A repeated claim renews one ordinary and two prefetched leases. One prefetched job then crashes.
prefetched_crash() {
  local name
  for name in "$1".{started,spared,ahead}; do named_job "$name" --queue "$1.ahead" --lease 24h; done
  session_open "$1.prefetch" "$1"
  for _ in 1 2; do
    post jobs/claim "{\"queues\":[\"$1.ahead\"],\"session\":\"$(hex "$1.prefetch" 32)\",\"number\":1,\"prefetch\":2}"
  done
  crashes "$1.prefetch" "$1.spared"
}

# A snooze gives a failed job its attempt back, which uses version 2 of SNOOZE.
reset_attempts() {
  named_job "$1.reset"
  session_open "$1.snoozing" "$1"
  claims "$1.snoozing" "$1.reset" 1
  crashes "$1.snoozing" "$1.reset"
  claims "$1.snoozing" "$1.reset" 1
  reports "$1.snoozing" "$1.reset" snooze '"delay_ms":86400000,"reset_attempts":true'
}

# ---- Operators ----

monitor_user() {
  "$kathikon" user set "$1.monitor" "monitor:$1.*" --token-from - <<<"kth_$(hex "$1.monitor" 64)" || fail 'user set'
}

# Each bulk request for the jobs of an ordered group uses ACTIONS.
action_lists() {
  local number
  for number in 1 2 3 4; do named_job "$1.listed$number" --queue "$1.unlisted" --args "$number" --group list --group-ordered; done
  post jobs/cancel "{\"where\":{\"queue\":\"$1.unlisted\",\"state\":\"available\"}}"
  post jobs/retry "{\"where\":{\"queue\":\"$1.unlisted\",\"state\":\"cancelled\"}}"
  "$kathikon" queues pause "$1.unlisted" || fail 'queues pause'
  "$kathikon" --yes group move "$1.unlisted" list "$1.listed" || fail 'group move'
  "$kathikon" queues resume "$1.unlisted" || fail 'queues resume'
}

# ---- The SQS API ----

# A message outlives the default limit of 20 attempts, and stays in flight. Another message has that limit from its queue.
receive_limits() {
  "$kathikon" queues set "$1-unlimited" --lease 1m || fail 'queues set'
  send "$1-unlimited" '"MessageBody":"unlimited"'
  for _ in {1..20}; do postpone "$1-unlimited" 0; done
  receive "$1-unlimited" 43200
  "$kathikon" queues set "$1-limited" --max-attempts 20 || fail 'queues set'
  send "$1-limited" '"MessageBody":"limited"'
}

# The deletion uses version 3 of QUEUE_PURGE.
deleted_queue() {
  create_queue "$1-deleted" '"Attributes":{}'
  send "$1-deleted" '"MessageBody":"deleted"'
  sqs DeleteQueue "$1-deleted" '' || fail 'DeleteQueue'
}
