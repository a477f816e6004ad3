# level7.sh - Stores the data of feature level 7. tests/releases/golden sources this file after level6.sh, and calls each function with
# the prefix of the names.
#
# Some state needs a week. tests/unit/raft_fsm/test_golden_level7.c covers that state.
# shellcheck shell=bash disable=SC2154 # tests/releases/golden sets the variables

# A dead letter outlasts the default retention, and depends on a completed job and a cancelled job. Call this function before
# `evictions`, which stores the class of the cancelled job.
dead_inputs() {
  "$kathikon" queues set "$1.charge" --keep-discarded 3650d || fail 'queues set'
  named_job "$1.quote"
  named_job "$1.coupon"
  named_job "$1.charge" --after "$(hex "$1.quote" 32),$(hex "$1.coupon" 32)" --if-failed run --max-attempts 1
  completes "$1.quote" 1
  "$kathikon" cancel "$(hex "$1.coupon" 32)" || fail 'cancel'
  "$kathikon" work --queue "$1.charge" --max-jobs 1 --exec false || fail "cannot run $1.charge"
}

has_fired() { # SCHEDULE
  "$kathikon" --json cron show "$1" | jq -e '.jobs > 0' >/dev/null
}

# A short interval fires and is then paused. A long interval and the last day of February stay planned.
intervals() {
  local -a job=(--worker work --queue "$1.intervals")
  "$kathikon" cron set "$1.short" '@every 1s' "${job[@]}" || fail 'the short interval'
  "$kathikon" cron set "$1.long" '@every 300d1h30m' "${job[@]}" || fail 'the long interval'
  "$kathikon" cron set "$1.last" '0 0 L 2 *' "${job[@]}" || fail 'the last day of the month'
  within 30 has_fired "$1.short" || fail 'an interval does not come due'
  "$kathikon" cron pause "$1.short" || fail 'cron pause'
}

# The permission uses version 3 of USER_SET. Its user pauses a queue.
operate_user() {
  local token
  token=kth_$(hex "$1.oncall" 64)
  "$kathikon" user set "$1.oncall" "operate:$1.*" --token-from - <<<"$token" || fail 'user set'
  named_job "$1.private" --args '"card"'
  KATHIKON_TOKEN=$token "$kathikon" queues pause "$1.private" || fail 'queues pause'
}
