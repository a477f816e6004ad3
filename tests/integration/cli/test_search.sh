#!/usr/bin/env bash
# Tests `status`, `search`, `errors` and `running`, and the actions by filter. test_bulk_order.sh tests the order of those actions.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
start_node node
quietly kathikon stats

post() { # PATH BODY [CURL_FLAG...]
  curl -sSf --json "${@:2}" "http://${node_http[node]}/v1/$1"
}

add() { # JQ_PROGRAM
  jq -nc "$1" >jobs.jsonl
  quietly kathikon enqueue --jsonl jobs.jsonl
}

# Fails up to 1,000 jobs, each with its arguments as the error. By default, the jobs are discarded.
fail_jobs() { # QUEUE [FIELD]
  post jobs/claim "{\"queues\": [\"$1\"], \"count\": 1000, \"lease_ms\": 3600000}" |
    jq "{jobs: [.jobs[] | {id, token, reason: .args, ${2:-permanent: true}}]}" >failures
  quietly post jobs/fail @failures
}

gives() { # EXPECTED JQ_PROGRAM ARGUMENT...
  local actual
  actual=$(kathikon --json "${@:3}" 2>said | jq -r "[$2] | map(tostring) | join(\" \")") || fail "${*:3}: $(cat said)"
  [ "$actual" = "$1" ] || fail "${*:3} gave '$actual' instead of '$1'"
}

finds() { # TASKS ARGUMENT...
  gives "$1" '.jobs[].worker' search "${@:2}"
}

says() { # EXIT_CODE TEXT ARGUMENT...
  kathikon "${@:3}" &>said </dev/null
  [ $? = "$1" ] || fail "${*:3} did not exit with $1: $(cat said)"
  expect_text said "$2"
}

# Runs the CLI on a terminal, and answers its question with the output of the command.
answer() { # ARGUMENTS COMMAND...
  : >screen
  { within 10 contains screen 'Continue?' && "${@:2}"; } | unless_hung script -qefc "kathikon $1" screen >/dev/null
}

says 0 'The node is healthy.' status
says 0 'found no jobs' search
add '{worker: "pay", queue: "pay", args: ("Timeout: order 7", "Timeout: order 8", "Timeout: \u001b[2Jbank")}'
fail_jobs pay
add '{worker: "mail", queue: "mail", tags: ["order-7"], args: {to: "Ada"}}'
add '{worker: "remind", queue: "later", tags: ["order-7"], group: "g", schedule_in_ms: 3600000}'
finds 'remind mail' --tag order-7
finds mail '"to": "ada"'
finds remind --group g
finds 'mail pay pay pay' --state available,discarded --since 1d
finds mail --task mail
finds 'pay pay' --error 'timeout*ORDER'
finds '' --error 'order*timeout'
finds '' --error ada
finds '' --until 1d
finds '' --until 99999d
finds '' --since 9999-01-01T00:00:00Z
says 0 '\x1b[2Jbank' search bank
says 0 'try a shorter text' search 'to ada'
says 3 'no queue has that name' search --queue typo
says 3 "the queue 'default' does not exist; kathikon search" jobs
passed 'search finds jobs in all queues and states'

gives '2 Timeout: order * true' '(.errors[] | .count, .error), .more' errors --limit 1
finds 'pay pay' --error 'Timeout: order *'
add 'range(1100) | {worker: "rare\(.)", queue: "errors", args: "rare"}'
fail_jobs errors
fail_jobs errors
gives 'pay 2' '.errors[0] | .worker, .count' errors
expect_text said 'the counts can be too low'
passed 'errors ranks the messages, and many rare errors do not hide a frequent one'

add 'range(1100) | {worker: "urgent", queue: "many", priority: 9}'
add '{worker: "newest", queue: "many"}'
gives 'newest urgent true' '.jobs[].worker, .more' search --limit 2
expect_text said 'more jobs match than the 2 shown'
gives false .more search --tag order-7 --limit 2
passed 'search shows the newest jobs of any priority, and says when it omits matches'

add '{worker: ("encode", "next"), queue: "video", group: "v", group_ordered: true}'
session=$(printf %032d 7)
quietly post "sessions/$session" '{"name": "encoder", "host": "box", "pid": 42, "ttl_ms": 3600000}' -X PUT
post jobs/claim "{\"queues\": [\"video\"], \"session\": \"$session\", \"number\": 1, \"lease_ms\": 3600000}" >claimed || fail 'claim'
quietly post jobs/progress "$(jq '{jobs: [.jobs[] | {id, token, percent: 40}]}' claimed)"
gives 'encode encoder 40' '.jobs[] | .worker, .worker_name, .progress.percent' running
says 0 '42@box (encoder)' running
quietly kathikon queues pause video
says 1 'could overtake it' move --group v --to other --yes
says 1 'could overtake it' move --task next --to other --yes
quietly kathikon queues resume video
passed 'running names the worker and the progress, and a move does not overtake a running job'

quietly kathikon queues pause many mail
gives 'mail paused many paused video group_order' '.queues[] | .queue, .cause' status
says 0 'pay: 3 of 3 attempts failed.' status
add '{worker: "typo", queue: "unknown", args: "no handler for task typo"}'
fail_jobs unknown 'retry_in_ms: 3600000'
says 0 "no handler for task 'typo'" status
gives true '.queues[] | select(.queue == "unknown") | .message | endswith("with these arguments.")' status
passed 'status explains the waiting queues, and names the failing tasks'

for command in cancel retry delete 'move --to=other'; do
  read -ra words <<<"$command --yes"
  says 2 'expected ids, or a filter' "${words[@]}"
  says 2 'the value is empty' "${words[@]}" --tag ''
  says 2 'must not be blank' "${words[@]}" --text ' '
  says 2 'looks like a flag' "${words[@]}" --text --dry-run
  says 2 'only once' "${words[@]}" --error smtp --error timeout
  says 2 'cannot be combined' "${words[@]}" --dry-run "$(printf %032d 1)"
done
says 2 'must be completed, cancelled or discarded' delete --state available --yes
says 1 'this will cancel 2 jobs (1 scheduled, 1 available); pass --yes' cancel --tag order-7
says 1 "the queue 'typo' does not exist yet" move --tag order-7 --to typo
says 1 'any part of a field' cancel --text order-7
says 0 'would retry 3 jobs (3 discarded)' retry --task pay --dry-run --yes
answer 'delete --task pay' echo n && fail 'a declined action succeeded'
gives 'scheduled available' '.jobs[].state' search --tag order-7
finds 'pay pay pay' --task pay --state discarded
passed 'an action changes nothing without a valid filter and a confirmation'

gives '1101 1101' '.matched, .moved' move --queue many --to mail --yes
gives 0 .matched move --task urgent --to mail --yes
says 0 '1 cancelled, 1 asked to stop' cancel --queue video --yes
gives 0 .retried retry --queue video --yes
gives 1 .deleted delete --queue video --yes
gives 1100 .deleted delete --error rare --yes
finds '' --queue errors
gives 1 .retried retry --error bank --keep-attempts --yes
gives 'available 1' '.jobs[] | .state, .attempts' search bank
passed 'each action takes its default states'

fail_again() {
  fail_jobs pay && echo y
}
answer 'retry --task pay' fail_again || fail "$(cat screen)"
gives '"Timeout: \u001b[2Jbank"' '.jobs[].args_start' search --task pay --state discarded
change_jobs() {
  add '{worker: "late", queue: "later"}'
  quietly kathikon change --now "$(kathikon search --task remind --json | jq -r '.jobs[].id')"
  echo y
}
answer 'cancel --queue later' change_jobs || fail "$(cat screen)"
expect_text screen '#] 100%'
gives 'remind cancelled late available' '.jobs[] | .worker, .state' search --queue later
passed 'an action follows the counted jobs, and spares those that arrive during the question'

add '{worker: "counted", queue: "growing", args: "down"}'
fail_jobs growing 'retry_in_ms: 3600000'
add '{worker: "older", queue: "growing", args: "down"}'
add_match() {
  fail_jobs growing 'retry_in_ms: 3600000'
  printf 'y\nn\n'
}
answer 'cancel --queue growing --error down' add_match && fail 'the cancel exceeded the confirmed count'
expect_text screen 'this will cancel 2 jobs'
finds 'older counted' --queue growing --state retryable
passed 'an action asks again if more jobs match after the question'

pack=$(kathikon enqueue pack --queue ship)
quietly kathikon enqueue counted --queue ship --after "$pack"
stop_new_job() {
  charge=$(kathikon enqueue charge --queue charge)
  quietly kathikon enqueue late --queue ship --after "$charge"
  quietly kathikon cancel "$charge"
  echo "$charge" >charge
  printf 'y\ny\n'
}
answer 'cancel --queue ship --state available' stop_new_job || fail "$(cat screen)"
quietly kathikon retry "$pack" "$(cat charge)"
finds counted --queue ship --state cancelled
finds late --queue ship --state scheduled
passed 'a cancel gives up the jobs that it stops, but spares a stopped job that arrives after the count'

first=$(kathikon enqueue one --queue ids) second=$(kathikon enqueue two --queue ids)
says 0 "$second: available" move "$first" "$second" --to moved
says 0 "$second: available" change "$first" "$second" --priority 3
says 2 'not a valid id' cancel "$first" typo
says 3 "$second: cancelled" cancel "$(printf %032d 1)" "$second"
gives 'cancelled 3 available 3' '.jobs[] | .state, .priority' search --queue moved
passed 'cancel, move and change take several ids'

add 'range(1001) | {worker: "spread", queue: "spread\(.)"}'
gives 1001 .matched cancel --task spread --dry-run
passed 'an action covers more than one page of queues'

entries() {
  curl -sSf "http://${node_http[node]}/metrics?brief=true" | awk '$1 == "kathikon_batches_total" { print $2 }'
}

# Fails unless the command takes fewer log entries than half of the queues.
is_cheap() { # COMMAND...
  local before used
  before=$(entries)
  "$@"
  used=$(($(entries) - before))
  [ "$used" -lt 500 ] || fail "$* took $used log entries"
}

http_lists() { # EXPECTED QUERY
  local actual
  actual=$(curl -sSf -H 'Accept: application/x-ndjson' "http://${node_http[node]}/v1/jobs?$2" | jq -sr 'map(.queue) | sort | join(" ")')
  [ "$actual" = "$1" ] || fail "$2 listed '$actual' instead of '$1'"
}

http_cancels() { # EXPECTED FILTER
  local body="{\"where\": $2}" count=0 reply
  for _ in {1..100}; do
    reply=$(post jobs/cancel "$body") || fail "cannot cancel $2"
    count=$((count + $(jq .done <<<"$reply"))) body=$(jq -c 'select(.more) | {next}' <<<"$reply")
    [ -n "$body" ] || break
  done
  [ "$count" = "$1" ] || fail "$2 cancelled $count jobs instead of $1"
}

# The matches are in neighboring queues, twice in one queue, behind many other jobs, and on the second page of queues.
rare='spread0 spread400 spread401 spread401 spread600 spread777 spread998 spread999'
add 'range(300) | {worker: "spread", queue: "spread600"}'
add "(\"$rare\" | split(\" \")[]) as \$queue | (\"cli\", \"http\") | {worker: \"rare\", queue: \$queue, tags: [.], args: \"needle-\(.)\"}"
is_cheap gives "$rare" '[.jobs[].queue] | sort[]' search --text needle-cli
is_cheap http_lists "$rare" 'state=available&tag=http'
is_cheap http_lists "$rare" 'state=available&text=NEEDLE-http&any_case=true'
is_cheap gives 8 .cancelled cancel --tag cli --yes
is_cheap http_cancels 8 '{"tag": "http", "states": ["scheduled", "available"]}'
gives 1301 .matched cancel --task spread --dry-run
passed 'a selection of a few jobs shares its log entries among the queues without a match'

add 'range(300) | {worker: "tenant", queue: "tenant-\(.)", id: ("\(. + 1000)" * 8)}'
add '{worker: "report", after: ["1000" * 8]}'
says 0 'would cancel 300 jobs (300 available); at least 1 other job depends on them' cancel --task tenant --dry-run
before=$(entries)
says 0 '300 cancelled' cancel --task tenant --yes
says 0 '300 retried' retry --task tenant --state cancelled --yes
[ $(($(entries) - before)) -lt 60 ] || fail "two actions on 300 queues took $(($(entries) - before)) log entries"
passed 'an action costs no log entry for each queue, and its count names the dependents'

KATHIKON_TOKEN=$(kathikon user set admin cluster 2>said) && export KATHIKON_TOKEN
quietly kathikon user set anonymous none
viewer=$(kathikon user set viewer inspect:video 2>said)
KATHIKON_TOKEN=$viewer gives 'encode null' '.jobs[] | .worker, .worker_name' running
KATHIKON_TOKEN=$(kathikon user set team inspect,manage:pay 2>said)
finds 'pay pay pay'
gives pay '.errors[].worker' errors
gives 'pay pay' '.cluster[], .queues[].queue, .tasks[].worker' status
says 1 'some jobs were not moved' move --task pay --to mail --yes
gives 1 .retried retry --since 1d --yes
gives 3 .cancelled cancel --since 1d --yes
gives 3 .deleted delete --since 1d --yes
passed 'a user with one queue sees and changes only that queue'
