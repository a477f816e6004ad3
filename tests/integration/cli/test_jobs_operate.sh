#!/usr/bin/env bash
# Tests `kathikon retry`, `delete`, `change`, `purge` and `dead` with a real node and workers.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node

enqueue() {
  "$kathikon" enqueue job --max-attempts 1 "$@" || fail "enqueue: $*"
}

work() { # JOBS OPTION...
  unless_hung "$kathikon" work --max-jobs "$@" >"$scratch/worker" 2>&1 || fail "work: $(cat "$scratch/worker")"
}

expect_state() { # ID STATE
  local state
  state=$("$kathikon" --json show "$1" | jq -r .state)
  [ "$state" = "$2" ] || fail "job $1 is $state, not $2"
}

# refused CODE WORDS COMMAND...
refused() {
  "$kathikon" "${@:3}" >/dev/null 2>"$scratch/said" </dev/null
  [ $? -eq "$1" ] || fail "${*:3}: exit code is not $1"
  grep -q -- "$2" "$scratch/said" || fail "${*:3} does not say '$2': $(cat "$scratch/said")"
}

"$kathikon" stats >/dev/null || fail 'the node does not answer'

# ---- What a script with an unset variable says does nothing ----

waits=$(enqueue --queue empty)
refused 2 'requires a value (COMMAND)' work --queue empty --exec ''
refused 2 'requires a value (ID,...)' enqueue w --after ''
refused 2 'after' enqueue w --after "$waits,"
refused 2 'requires a value' dead delete --error ''
refused 2 'requires --unique' enqueue w --unique-until 10m
refused 2 'requires --unique' cron set s @daily --worker w --replace
refused 2 'requires --after' enqueue w --if-failed run
"$kathikon" enqueue w --args '' --queue empty >/dev/null || fail 'empty arguments are some'
expect_state "$waits" available
refused 3 'TYPO' queues resume TYPO
"$kathikon" queues pause early 2>"$scratch/said" >&2 || fail 'a queue cannot be paused before its first job'
expect_text "$scratch/said" 'did not exist and was created'
id=$("$kathikon" enqueue w --after "$waits" --if-failed run --queue empty) || fail enqueue
"$kathikon" show "$id" >"$scratch/said" || fail show
expect_text "$scratch/said" "runs after    $waits"
passed 'nothing is taken for no condition'

# ---- Retry and delete ----

bad=$(enqueue --queue dead)
work 1 --exec 'echo boom >&2; exit 1' --queue dead
expect_state "$bad" discarded
[ "$("$kathikon" retry "$bad")" = "$bad: available" ] || fail 'retry'
"$kathikon" retry "$bad" >/dev/null || fail 'a retry cannot be sent again'
refused 1 'cancel it first' delete "$bad" --yes
work 1 --exec true --queue dead
expect_state "$bad" completed
refused 1 'rerun' retry "$bad"
refused 1 'permanently delete 1 job.*--yes' delete "$bad"
"$kathikon" delete "$bad" --yes >/dev/null || fail 'delete'
refused 3 '' show "$bad"
refused 3 '' delete "$bad" --yes
passed 'a dead job is retried and done; a finished one is deleted for good'

# ---- The dead-letter set ----

for i in 1 2 3; do enqueue --queue "bulk$i" >/dev/null; done
work 3 --exec "echo \"refused by \$KATHIKON_QUEUE\" >&2; exit 100" --queue bulk1,bulk2,bulk3
[ "$("$kathikon" --json dead list | jq '.jobs | length')" -eq 3 ] || fail 'dead list'
page=$("$kathikon" --json dead list --error refused --limit 2)
[ "$(jq '.jobs | length' <<<"$page")" -eq 2 ] || fail 'dead list --limit'
[ "$("$kathikon" --json dead list --error refused --limit 2 --cursor "$(jq -r .cursor <<<"$page")" |
  jq -r '.jobs[].queue')" = bulk3 ] || fail 'dead list --cursor'
"$kathikon" dead list --queue bulk2 | matches 'refused by bulk2' || fail 'dead list does not show the error'
refused 1 'up to 3 .*--yes' dead retry --error 'by bulk1'
[ "$("$kathikon" dead retry --error 'by bulk1' --yes)" = '1 retried' ] || fail 'dead retry'
[ "$("$kathikon" dead retry --error 'by bulk1' --yes)" = '0 retried' ] || fail 'dead retry, twice'
work 1 --exec true --queue bulk1
[ "$("$kathikon" dead delete --until 2020-01-01T00:00:00Z --yes)" = '0 deleted' ] || fail 'dead delete --until'
[ "$("$kathikon" dead delete --worker job --since 2020-01-01T00:00:00Z --yes)" = '2 deleted' ] || fail 'dead delete'
[ "$("$kathikon" --json stats | jq .counts.discarded)" -eq 0 ] || fail 'a dead job is left'
passed 'the dead-letter set is listed by error text, retried and deleted in bulk'

# ---- Change ----

first=$(enqueue --queue line)
second=$(enqueue --queue line)
late=$(enqueue --queue line --in 1h)
"$kathikon" change "$second" --priority 9 >/dev/null || fail 'change --priority'
"$kathikon" change "$late" --now --queue other >/dev/null || fail 'change --now'
# shellcheck disable=SC2016 # the words with $ are for the command
work 3 --exec "echo \"\$KATHIKON_JOB_ID\" >>'$scratch/order'" --queue line,other
[ "$(tr '\n' ' ' <"$scratch/order")" = "$second $first $late " ] || fail "the order is $(cat "$scratch/order")"
refused 1 'finished' change "$first" --priority 1
refused 1 'nothing' change "$first"
refused 2 'priority' change "$first" --priority 65536
passed 'change of priority, queue and time is seen by the workers'
