#!/usr/bin/env bash
# Tests `kathikon cron`. An invalid expression is rejected with the position of the error (case C29), and schedules survive a
# killed node.
#
# The test triggers a leap-day schedule manually, so the time of day cannot affect it. tests/unit/node/replica/test_schedules.c
# tests timed runs on a virtual clock.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

# The value of a field of a schedule: field NAME FILTER.
field() {
  "$kathikon" --json cron show "$1" | jq -r "$2"
}

is() { # NAME FILTER VALUE
  [ "$(field "$1" "$2")" = "$3" ]
}

has_due_time() {
  [ "$(field "$1" .due_at_ms)" != null ]
}

start_node node

# ---- set, show, list ----
"$kathikon" cron set every-minute '* * * * *' --worker tick --args '[1]' --queue cron --overlap skip >"$scratch/out" ||
  fail 'cron set'
expect_text "$scratch/out" 'every-minute: set'
"$kathikon" cron set every-minute '* * * * *' --worker tick --args '[1]' --queue cron --overlap skip >"$scratch/out"
expect_text "$scratch/out" 'every-minute: as it was'
"$kathikon" cron set berlin '30 2 29 2 *' --worker night --zone Europe/Berlin || fail 'cron set with a zone'
"$kathikon" cron set berlin '30 2 29 2 *' --worker night --zone Europe/Berlin >"$scratch/out"
expect_text "$scratch/out" 'berlin: as it was' # without --queue, too
within 5 has_due_time berlin || fail 'the leader plans no time'
[ $(($(field berlin .due_at_ms) / 1000 % 60)) -eq 0 ] || fail 'a due time is no whole minute'
"$kathikon" cron list >"$scratch/out"
expect_text "$scratch/out" 'Europe/Berlin'
is every-minute '.args | tostring' '[1]' || fail 'show lacks the args'
is every-minute .queue cron || fail 'show lacks the queue'

# ---- C29: refused at creation, with place and reason ----
for odd in '60 * * * *:0 to 59, at character 1 of' '* * * * * *:seconds' '0 0 30 2 *:never' '@every 0s:1s to 366d' '1,,2 * * * *:at character 3 of'; do
  "$kathikon" cron set odd "${odd%%:*}" --worker w >"$scratch/out" 2>&1 && fail "accepted: ${odd%%:*}"
  expect_text "$scratch/out" "${odd#*:}"
done
"$kathikon" cron set odd '@daily' --worker w --zone Mars/Base >"$scratch/out" 2>&1 && fail 'accepted a zone on Mars'
expect_text "$scratch/out" 'Mars/Base'
"$kathikon" cron show odd >"$scratch/out" 2>&1
[ $? -eq 3 ] || fail 'a refused schedule is there'
passed 'C29 odd text is refused by the tool with place and reason'

# ---- run by hand, twice with one id ----
id=$("$kathikon" cron run berlin) || fail 'cron run'
[ "$("$kathikon" cron run berlin --id "$id")" = "$id" ] || fail 'the same run again'
is berlin .jobs 1 || fail 'a repeated run made a second job'
is berlin '.past[0].outcome' 'run by hand' || fail 'the run is not in the history'

# ---- paused ----
"$kathikon" cron pause berlin || fail 'cron pause'
is berlin .paused true || fail 'it is not paused'
is berlin .due_at_ms null || fail 'a paused schedule is due'
"$kathikon" cron resume berlin || fail 'cron resume'
within 5 has_due_time berlin || fail 'a resumed schedule is not due'

# ---- a kill of the node ----
stop_node node KILL
start_node node
within 10 is berlin .jobs 1 || fail 'jobs changed over a kill'
is every-minute .queue cron || fail 'the schedule was lost'
passed 'schedules outlive a kill of their node'

# ---- delete ----
"$kathikon" cron delete berlin --yes || fail 'cron delete'
"$kathikon" cron delete every-minute --yes || fail 'cron delete'
[ "$("$kathikon" --json cron list | jq '.schedules | length')" -eq 0 ] || fail 'schedules are left'
"$kathikon" show "$id" >/dev/null || fail 'a job went with its schedule'
passed 'schedules are set, run, paused, resumed and deleted'
