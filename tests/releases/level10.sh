# level10.sh - Stores the data of feature level 10. tests/releases/golden sources this file after level9.sh, and calls each function with
# the prefix of the names.
#
# The schedules of earlier levels already create jobs with an occurrence.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# ---- Sessions and users ----

# Two sessions share a task list, and a third has its own. The queue's first job has none of those tasks.
task_lists() {
  session_open "$1.picky" "p.$1" "\"tasks\":[\"$1.mail\",\"work\"]"
  session_open "$1.twin" "p.$1" "\"tasks\":[\"work\",\"$1.mail\"]"
  session_open "$1.narrow" "p.$1" "\"tasks\":[\"$1.mail\"]"
  "$kathikon" enqueue undeclared --queue "$1.tasks" || fail 'enqueue'
  named_job "$1.tasks"
}

is_unlisted() { # SESSION
  "$kathikon" --json workers | jq -e "all(.workers[]; .name != \"$1\")" >/dev/null
}

# A session expires while it holds a long lease.
expired_session() {
  named_job "$1.outlasting" --lease 24h
  session_open "$1.silent" "q.$1" '"ttl_ms":5000'
  claims "$1.silent" "$1.outlasting" 1
  within 30 is_unlisted "$1.silent" || fail 'a session does not expire'
}

revoked_token() {
  "$kathikon" user set "$1.former" "monitor:$1.*" --token-from - <<<"kth_$(hex "$1.former" 64)" || fail 'user set'
  "$kathikon" --yes user delete "$1.former" || fail 'user delete'
}

# ---- Queues and groups ----

# One snooze throttles a queue, and another throttles a group. Each holds back a second job.
throttles() {
  local scope
  session_open "$1.throttler" "t.$1"
  for scope in queue group; do
    named_job "$1.$scope.1" --queue "$1.slow-$scope" --group api
    named_job "$1.$scope.2" --queue "$1.slow-$scope" --group api
    claims "$1.throttler" "$1.slow-$scope" 1
    reports "$1.throttler" "$1.$scope.1" snooze "\"delay_ms\":3600000,\"throttle\":\"$scope\",\"reason\":\"too many requests\""
  done
}

# The claims find a rate scarce. Two changes of the queue then keep its token bucket and a part of its retention, and a second pause
# keeps the reason.
scarce_rate() {
  local number
  "$kathikon" queues set "$1.scarce" --rate 1/1s --keep-completed 24h,1000 || fail 'queues set'
  for number in {1..10}; do named_job "$1.scarce$number" --queue "$1.scarce" --group "$((number % 2))"; done
  completes "$1.scarce" 10
  "$kathikon" queues set "$1.scarce" --rate 1/1d && "$kathikon" queues set "$1.scarce" --keep-completed 48h &&
    "$kathikon" queues pause "$1.scarce" --reason 'the first reason' && "$kathikon" queues pause "$1.scarce"
}

has_claimable() { # QUEUE COUNT
  "$kathikon" --json groups "$1" | jq -e ".groups[0].waiting == $2" >/dev/null
}

# A due retry goes before the other job of its group.
first_retry() {
  local number
  for number in 1 2; do named_job "$1.again.$number" --queue "$1.again" --args "$number" --group a; done
  session_open "$1.failing" "f.$1"
  claims "$1.failing" "$1.again" 1
  reports "$1.failing" "$1.again.1" fail '"reason":"timeout","retry_in_ms":1'
  within 30 has_claimable "$1.again" 2 || fail 'a retry does not come due'
}

# The change names the schedule's revision.
revised_schedule() {
  "$kathikon" cron set "$1.revised" @yearly --worker work --queue "$1.revised" && "$kathikon" cron set "$1.revised" --priority 3
}

# ---- Unique keys ----

# Two tasks hold the same key. A discarded holder yields its timed key, and a holder in backoff is replaced.
task_keys() {
  named_job "$1.keys" --unique "$1.keys"
  "$kathikon" enqueue other --queue "$1.keys" --unique "$1.keys" || fail 'a key blocks another task'
  named_job "$1.yield.1" --queue "$1.yield" --args 1 --max-attempts 1 --unique "$1.yield" --unique-until 3650d
  named_job "$1.yield.2" --queue "$1.yield" --args 2 --unique "$1.backoff"
  "$kathikon" work --queue "$1.yield" --max-jobs 2 --exec false || fail "cannot run $1.yield"
  named_job "$1.yield.3" --queue "$1.yield" --args 3 --unique "$1.yield" --unique-until 3650d
  named_job "$1.yield.4" --queue "$1.yield" --args 4 --unique "$1.backoff" --replace
}

# One member follows a waiting holder, and another has taken the result of a timed key's holder. The running member adds a job with a key.
followers() {
  local batch token
  batch=$(hex "$1.following" 32)
  post batches "{\"id\":\"$batch\"}"
  named_job "$1.leader" --unique "$1.leader"
  named_job "$1.follower" --unique "$1.leader" --batch "$batch"
  named_job "$1.done" --unique "$1.done" --unique-until 3650d
  completes "$1.done" 1
  named_job "$1.copy" --unique "$1.done" --unique-until 3650d --batch "$batch"
  named_job "$1.adder" --batch "$batch"
  token=$(post jobs/claim "{\"queues\":[\"$1.adder\"]}" | jq -e '.jobs[0].token') || fail "cannot claim $1.adder"
  post jobs "{\"worker\":\"work\",\"queue\":\"$1.added\",\"unique_key\":\"$1.added\",\"batch\":\"$batch\",
    \"member\":\"$(hex "$1.adder" 32)\",\"member_token\":$token}"
  post "jobs/$(hex "$1.adder" 32)/complete" "{\"token\":$token}"
}

# A new job waits for a holder that is being cancelled.
restart() {
  named_job "$1.stopping" --unique "$1.restart" --lease 24h
  session_open "$1.stopper" "r.$1"
  claims "$1.stopper" "$1.stopping" 1
  "$kathikon" cancel --request "$(hex "$1.stopping" 32)" || fail 'cancel'
  named_job "$1.restart" --unique "$1.restart"
}

# The duplicate of an outbox row leaves a tombstone that names the holder. The outbox needs PostgreSQL, so this sends the relay's command.
relayed_duplicate() {
  named_job "$1.row" --unique "$(hex "$1.row" 32)"
  sends enqueue_duplicate "$1.dropped-row" "$1.row"
}

# ---- Batches and reruns ----

# The outer batch needs two members, and has a successful and a failed inner batch with their callback jobs. The failure has prevented its
# callback job, for whose repair a member outlasts its retention. Call this function after `evictions`.
inner_batches() {
  local outer name
  outer=$(hex "$1.outer" 32)
  "$kathikon" batch open --id "$outer" --need 2 || fail 'batch open'
  "$kathikon" queues set "$1.bad" --keep-completed 1s || fail 'queues set'
  for name in "$1".{good,bad}; do
    "$kathikon" batch open --id "$(hex "$name" 32)" --in "$outer" --then work --queue "$name-callback" || fail 'batch open'
    named_job "$name.1" --queue "$name" --batch "$(hex "$name" 32)"
  done
  named_job "$1.bad.2" --batch "$(hex "$1.bad" 32)"
  "$kathikon" cancel "$(hex "$1.bad.2" 32)" || fail 'cancel'
  for name in "$1".{good,bad}; do
    "$kathikon" batch close "$(hex "$name" 32)" || fail 'batch close'
    completes "$name" 1
  done
  # The default condition uses version 4 of BATCH_OPEN above, and version 5 here.
  "$kathikon" batch open --id "$(hex "$1.awaiting" 32)" --if-failed wait --then work --queue "$1.awaiting" || fail 'batch open'
}

# A waiting dependent reads the rerun of a rerun. All three upstream jobs outlast their queue's retention.
reruns() {
  local number
  "$kathikon" queues set "$1.rerun" --keep-completed 1s || fail 'queues set'
  named_job "$1.rerun.0" --queue "$1.rerun"
  named_job "$1.rereader" --after "$(hex "$1.rerun.0" 32)"
  for number in 0 1 2; do
    "$kathikon" work --queue "$1.rerun" --max-jobs 1 --exec "printf run-$number" || fail "cannot run $1.rerun"
    [ "$number" = 2 ] || "$kathikon" rerun "$(hex "$1.rerun.$number" 32)" --id "$(hex "$1.rerun.$((number + 1))" 32)" || fail 'rerun'
  done
}

# ---- The clock ----

# The node runs with a fast clock, which leaves the wall clock ahead of real time until $SECONDS reaches $lead_end. A job's run time is
# converted meanwhile.
clock_lead() {
  local lead=6 job
  stop_node node
  LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME=+$lead FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 start_golden_node
  named_job "$1.early"
  stop_node node
  start_golden_node
  # shellcheck disable=SC2034 # tests/releases/golden reads it
  lead_end=$((SECONDS + 16 * lead))
  job=$(named_job "$1.converted" --at "$(date -ud '30 seconds' +%FT%TZ)") || fail "$job"
  "$kathikon" --json show "$job" | jq -e '.available_at_ms > .scheduled_at_ms' || fail 'the wall clock is not ahead'
}
