#!/usr/bin/env bash
# Tests that the ids of one command share commits, and keep their order and their own outcomes.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
start_node node
quietly kathikon user set anonymous cluster
url=http://${node_http[node]}

id() { printf '%032d\n' "$@"; }

add() { # FIRST END JQ_OBJECT: enqueues the jobs with the numbers from FIRST up to END.
  jq -nc 'def id: ("0" * 32 + tostring)[-32:]; range('"$1; $2"') | {id: id, worker: "w"} + '"$3" >jobs.jsonl
  quietly kathikon enqueue --jsonl jobs.jsonl
}

entries() {
  curl -sSf "$url/metrics?brief=true" | awk '$1 == "kathikon_batches_total" { print $2 }'
}

run() { # EXIT_CODE ARGUMENT...: runs the CLI, which may take 30 log entries.
  local before code=0 used
  before=$(entries)
  kathikon --yes "${@:2}" >out 2>error || code=$?
  used=$(($(entries) - before))
  [ "$code" = "$1" ] || fail "${*:2:3} exited with $code: $(head -n 5 error)"
  [ "$used" -le 30 ] || fail "${*:2:3} took $used log entries"
}

expect_ids() { # FILE ID...: checks the first id in each line.
  [ "$(grep -oE '^[^0-9]*[0-9]{32}' "$1" | grep -oE '[0-9]{32}')" = "$(printf '%s\n' "${@:2}")" ] || fail "wrong ids in $1: $(head -n 5 "$1")"
}

listed() { # QUEUE JQ_FILTER
  kathikon --json jobs --queue "$1" --limit 1000 | jq -r ".jobs[] | $2"
}

# The ids contradict the order of the enqueues.
add 1000 2000 '{queue: "a", group: "g", group_ordered: true, tags: [id]}'
mapfile -t ids < <(id {1999..1000})
keeps_order() { # QUEUE
  expect_ids out "${ids[@]}"
  listed "$1" .id >order
  expect_ids order "${ids[@]}"
}
run 0 cancel "${ids[@]}"
expect_ids out "${ids[@]}"
run 0 retry "${ids[@]}"
keeps_order a
run 0 move --to b "${ids[@]}"
keeps_order b
run 0 --json show "${ids[@]}"
expect_ids out "${ids[@]}"
[ "$(jq -s 'all(has("blocked_by") and has("waiting"))' out)" = true ] || fail "show lacks the causes: $(head -n 2 out)"
run 0 cancel "${ids[@]}"
run 0 retry --keep-going - < <(printf '%s\n' "${ids[@]}")
keeps_order b
run 0 change --in 1h "${ids[@]}"
run 0 --json show "${ids[@]}"
[ "$(jq -s 'map(.scheduled_at_ms) | . == unique' out)" = true ] || fail 'the jobs do not become due in the given order'
run 0 cancel "${ids[@]}"
run 6 --json wait "${ids[@]}"
expect_ids out "${ids[@]}"
run 0 rerun --queue c "${ids[@]}"
[ "$(listed c .id)" = "$(cat out)" ] || fail 'rerun has printed the wrong ids'
listed c '.tags[0]' >order
expect_ids order "${ids[@]}"
run 0 delete "${ids[@]}"
expect_ids out "${ids[@]}"
for command in cancel show wait; do
  run 3 $command "${ids[@]}"
  expect_ids error "${ids[@]}"
done
passed '1,000 ids share commits, and an ordered group keeps their order'

add 2000 3000 '{queue: "keyed\(. % 50)", unique_key: id}'
mapfile -t ids < <(id {2000..2999})
mapfile -t twice < <(id {2000..2499} | sed p)
run 0 cancel "${twice[@]}"
expect_ids out "${twice[@]}"
run 0 cancel "${ids[@]}"
run 0 retry "${ids[@]}"
run 0 cancel "${ids[@]}"
run 0 --json rerun "${ids[@]}"
jq -r .rerun_of out >order
expect_ids order "${ids[@]}"
passed 'so do repeated ids and jobs with unique keys'

# Job 3 is rejected, and job 9 does not exist.
stops_at() { # EXIT_CODE COMMAND NUMBER
  run "$1" --json "$2" "$(id 1)" "$(id "$3")" "$(id 2)"
  [ "$(wc -l <out)" = 1 ] || fail "$2 did not stop at job $3: $(cat out)"
  expect_ids error "$(id "$3")"
  expect_text error "skipped the 1 id(s) after $(id "$3")"
}
add 1 4 '{queue: "stop"}'
add 4 5 '{queue: "stop", unique_key: "k"}'
add 5 6 '{queue: "stop", unique_key: "k", unique_replace: true}'
run 0 change --in 1h "$(id 3)"
run 0 cancel "$(id 1)" "$(id 2)" "$(id 5)"
stops_at 1 rerun 3
stops_at 3 rerun 9
stops_at 1 retry 3
stops_at 1 retry 4
stops_at 3 retry 9
run 0 cancel "$(id 1)"
add 6 7 '{queue: "stop", unique_key: "k"}'
stops_at 1 rerun 4
run 2 delete "$(id 1)" mistyped
stops_at 1 delete 3
run 3 delete "$(id 4)" "$(id 4)" "$(id 2)"
run 6 wait "$(id 2)"
passed 'retry, rerun and delete stop at the first rejected job'

# The user may only view the odd jobs, and cannot see every tenth job.
add 3000 4000 '{queue: (if . % 10 == 0 then "hidden" elif . % 2 == 1 then "viewed" else "own" end)}'
mapfile -t ids < <(id {3000..3999})
mapfile -t own < <(printf '%s\n' "${ids[@]}" | grep '[2468]$')
quietly kathikon user set team 'manage:own' 'inspect:viewed' --token-to team.token
run 3 --token-file team.token cancel "${ids[@]}"
expect_ids out "${own[@]}"
run 0 cancel "${ids[@]}"
run 3 --token-file team.token retry "$(id 3002)" "$(id 3003)" "$(id 3004)"
expect_ids out "$(id 3002)"
run 3 --token-file team.token retry --keep-going "${ids[@]}"
expect_ids out "${own[@]}"
passed 'hidden and forbidden ids fail by themselves'

# Each cleanup waits for the previous job, and job 5200 blocks its group. Both lists span two commits.
add 4000 5200 '{queue: "chain"} + if . > 4000 then {after: [. - 1 | id], if_failed: "run"} else {} end'
add 5200 6400 '{queue: "line", group: "g", group_ordered: true}'
quietly kathikon queues set line --backoff fixed --backoff-base 1h --backoff-cap 1h
kathikon work --queue line --max-jobs 1 --exec false 2>/dev/null
mapfile -t ids < <(id {4000..5199})
run 0 cancel "${ids[@]}"
expect_ids out "${ids[@]}"
[ "$(kathikon --json events --queue chain --state available | wc -l)" = 1 ] || fail 'the cancel has made a cleanup available'
mapfile -t ids < <(id {5200..6399})
run 0 cancel "${ids[@]}"
kathikon --json events --queue line --state cancelled | jq -r .job >order
expect_ids order "${ids[@]:1}" "${ids[0]}"
passed 'a cancel of over 1,000 ids unblocks none of them'

# The arguments exceed the memory for one page.
add 7000 7032 '{queue: "large"}'
printf '%1000000s' '' >large.args
quietly kathikon enqueue w --id "$(id 7032)" --args-file large.args
mapfile -t ids < <(id {7000..7031} && yes "$(id 7032)" | head -n 50 && id 7000)
run 0 show "${ids[@]}"
grep '^id ' out >order
expect_ids order "${ids[@]}"
passed 'show reads large jobs in smaller pages'
