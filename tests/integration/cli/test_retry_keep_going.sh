#!/usr/bin/env bash
# Tests `retry --keep-going`, and `cluster load --retry-held`, which retries jobs in the same way.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
start_node node

# Job 2 is a schedule's job, whose retry is rejected while another job holds its key.
quietly "$kathikon" cron set second '0 0 29 2 *' --worker w --group a --group-ordered --unique taken
second=$("$kathikon" cron run second) || fail 'cron run'

id() { printf '%032d\n' "$@" | sed "s/^0*2\$/$second/"; }
job() { # NUMBER [JSON_MEMBERS]
  printf '{"id":"%032d","worker":"w"%s}\n' "$1" "${2:+,$2}"
}
after() { echo "\"after\":[\"$(id "$1")\"]"; }
group() { echo "\"group\":\"$1\",\"group_ordered\":true"; }
expect_ids() { # FILE NUMBER...
  [ "$(grep -oE '[0-9a-f]{32}:' "$1" | tr -d :)" = "$(id "${@:2}")" ] || fail "expected the jobs ${*:2:20}: $(head -n 20 "$1")"
}
{
  job 1 "$(group a)"
  job 3 "$(group a)"
  job 4 "$(group b),$(after 2)"
  job 5 "$(group b)"
  job 6 "$(group c)"
  job 7 "$(group c)"
  job 8 "$(after 7)"
  job 9 "$(group d)"
  job 10 "$(group d),$(after 9)"
  job 11 "$(after 10)"
  for number in {100..1100}; do job "$number"; done
} >jobs.jsonl
quietly "$kathikon" enqueue --jsonl jobs.jsonl
quietly "$kathikon" --yes cancel --queue default
quietly "$kathikon" enqueue w --unique taken

"$kathikon" retry "$(id 2)" "$(id 100)" >out 2>error
[ "$? $(cat out)" = '1 ' ] || fail "a plain retry has continued: $(cat out)"
{ id 100 && echo invalid; } | "$kathikon" retry --keep-going - >out 2>error
[ "$? $(cat out)" = '2 ' ] || fail "an invalid id was accepted: $(cat out)"
"$kathikon" --yes retry --keep-going --queue default 2>error
[ $? = 2 ] || fail 'a filter was accepted'
quietly "$kathikon" retry --keep-going - </dev/null

# Dependents come more than a page before their dependencies, job 10 contradicts its group's order, and job 99 does not exist.
# Job 4 has not joined its group yet, so it does not block job 5.
id 8 11 {100..1100} 1 2 3 5 6 7 7 10 9 99 | "$kathikon" retry --keep-going "$(id 4)" - >out 2>error
[ $? = 1 ] || fail "the exit code is not 1: $(cat error)"
expect_ids out {100..1100} 1 5 6 7 9 8 10 11
expect_ids error 2 3 99 4
[ "$("$kathikon" --json stats | jq .counts.cancelled)" = 3 ] || fail 'the wrong jobs were left'
passed 'a rejected job strands only its dependents and the rest of its group'

# A dump lists the waiting jobs 15 and 16 before the available jobs of their group.
{
  for number in 12 13 14; do job "$number" "$(group e),\"queue\":\"ledger\""; done
  job 15 "$(group e),\"queue\":\"ledger\",$(after 13)"
  job 16 "$(group e),\"queue\":\"ledger\",$(after 14)"
} >jobs.jsonl
quietly "$kathikon" enqueue --jsonl jobs.jsonl
quietly "$kathikon" --yes cancel --queue ledger
id 15 16 12 13 14 | quietly "$kathikon" retry --keep-going -
expect_ids said 12 13 14 15 16
passed 'dependents do not reorder their group'

# Jobs 21 and 26 have expired in the dump. Job 26 is no longer held when the others are retried.
{
  job 21 '"expires_in_ms":86400000,"queue":"late"'
  job 22 "$(after 21)"
  job 23 "$(after 22)"
  job 24 "$(after 21),\"if_failed\":\"run\""
  job 25 '"expires_in_ms":86400000'
  job 26 '"expires_in_ms":86400000,"queue":"late"'
  job 27 "$(after 26)"
} >jobs.jsonl
quietly "$kathikon" enqueue --jsonl jobs.jsonl
"$kathikon" cluster dump 2>/dev/null | jq -c 'select(.worker == null or .id > "'"$(id 20)"'" and .id < "'"$(id 28)"'")
  | if .worker and .queue == "late" then .expires_at_ms -= 90000000 else . end' >old-1.jsonl
start_node other
merge=("$kathikon" cluster load --jobs-only --split-at 2020-01-01T00:00:00Z old-1.jsonl)
quietly "${merge[@]}" --retry-held
expect_text said 'no job of the dumps is held'
! "$kathikon" show "$(id 25)" >said 2>&1 || fail '--retry-held has imported a job'
quietly "${merge[@]}"
quietly "$kathikon" --yes delete "$(id 26)"
echo invalid >invalid.jsonl
! "${merge[@]}" invalid.jsonl --retry-held 2>error || fail '--retry-held accepts an invalid dump'
expect_text error 'no job was retried'
quietly "${merge[@]}" --retry-held
sort -o said said
expect_ids said 24 25 27
for number in 21 22 23; do expect_text said "job $(id $number) stays cancelled"; done
quietly "${merge[@]}" --retry-held
! contains said available || fail "a job was retried twice: $(cat said)"
passed '--retry-held retries the held jobs once, except for expired jobs and their dependents'
