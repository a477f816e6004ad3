#!/usr/bin/env bash
# Tests that the bulk requests of the CLI and of the HTTP API keep the order of an ordered group.
#
# Commands in flight can overtake each other in a failover, so the jobs must share one command. The number of log entries shows that they do.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
start_node node --payload_max 16M
url=http://${node_http[node]}
count=40

ordered_jobs() { # QUEUE COUNT
  jq -nc "range($2) | {worker: \"w\", queue: \"$1\", group: \"g\", group_ordered: true, tags: [tostring]}"
}

post() { # PATH BODY
  curl -sSf --json "$2" "$url/v1/jobs/$1"
}

upload() { # PATH
  curl -sS -H 'Content-Type: application/x-ndjson' --data-binary @- "$url$1"
}

available() { # QUEUE FILTER
  curl -sSf "$url/v1/jobs?state=available&queue=$1" | jq -c ".jobs | $2"
}

entries() {
  curl -sSf "$url/metrics" | awk '$1 == "kathikon_batches_total" { print $2 }'
}

keeps_order() { # QUEUE COMMAND...
  local before
  before=$(entries)
  "${@:2}" >/dev/null || fail "$2 $3"
  [ $(($(entries) - before)) -lt $count ] || fail "$2 $3 took $(($(entries) - before)) log entries"
  [ "$(available "$1" "map(.tags[0] | tonumber) == [range($count)]")" = true ] || fail "$2 $3 changed the order"
}

actions_keep_order() {
  ordered_jobs a $count | upload /v1/jobs >/dev/null
  ids=$(available a '{jobs: map({id})}')
  quietly kathikon queues pause a
  keeps_order b kathikon group move a g b --yes
  keeps_order c kathikon queues redrive b --to c
  quietly kathikon queues pause c
  keeps_order d post change '{"where": {"state": "available", "queue": "c"}, "queue": "d"}'
  keeps_order e post change "$(jq '.jobs[].queue = "e"' <<<"$ids")"
  post cancel "$ids" >/dev/null
  keeps_order e post retry '{"where": {"state": "cancelled", "queue": "e"}}'
  post cancel "$ids" >/dev/null
  keeps_order e post retry "$ids"
  quietly kathikon queues pause e
  keeps_order f kathikon move --queue e --to f --yes
  quietly kathikon cancel --queue f --yes
  keeps_order f kathikon retry --queue f --state cancelled --yes
}

actions_keep_order
passed 'moves, redrives and retries send the jobs of an ordered group together'

# Line 1001 is in a later command than the first rejected line, and the queue could have room by then.
# One group may use 95% of the limit, which is 999 jobs.
for queue in http cli; do
  kathikon queues set $queue --waiting-max 1051 >/dev/null || fail 'queues set'
  { ordered_jobs $queue 1001 && ordered_jobs other 1; } >$queue.jsonl
done
upload /v1/jobs <http.jsonl | jq -c '[.new, (.errors[1] | .line, .status, .detail)]' >said
expect_text said '1000,1001,507,"an earlier job of the same ordered group'
kathikon enqueue --jsonl cli.jsonl >/dev/null 2>said
expect_text said '1001: an earlier job of the same ordered group'
expect_text said '1000 new, 0 already existed, 2 rejected'
passed 'a full queue rejects the rest of an ordered group, but no other job'

# The first job finds its queue full and is spooled. The other queue has room.
kathikon queues set cli --waiting-max 999 >/dev/null || fail 'queues set'
mkdir spool
{ ordered_jobs cli 1 && ordered_jobs other 500; } >spooled.jsonl
kathikon enqueue --jsonl spooled.jsonl --spool spool >/dev/null 2>said
expect_text said '500 new'
expect_text said '1 more jobs were saved'
passed 'ordered jobs do not follow the spooled job of another queue'

{ echo '{"worker": "w", "queue": "cli"}' && ordered_jobs other 500; } >spooled.jsonl
kathikon enqueue --jsonl spooled.jsonl --spool spool >/dev/null 2>said
expect_text said '500 new'
passed 'ordered jobs do not follow an unordered job into the spool'

kathikon queues set cli --waiting-max 2000 >/dev/null || fail 'queues set'
{ ordered_jobs cli 2 && ordered_jobs other 1; } | kathikon enqueue --jsonl - --spool spool >/dev/null 2>said
expect_text said '2 more jobs were saved'
kathikon relay --spool spool --exit-when-idle 100ms 2>said || fail "relay: $(cat said)"
[ -z "$(ls -A spool)" ] || fail "the relay has left files: $(ls -A spool)"
kathikon queues set cli --waiting-max 999 >/dev/null || fail 'queues set'
passed 'ordered jobs follow the spooled job of an earlier command'

pausing_producer() {
  ordered_jobs cli 1
  within 10 grep -qs 'line 1:' piped && kathikon queues set cli --waiting-max 2000 >/dev/null
  ordered_jobs cli 1
}
pausing_producer | kathikon enqueue --jsonl - >/dev/null 2>piped
expect_text piped '1 new, 0 already existed, 1 rejected'
passed 'a pause in a pipe unblocks an ordered group'

# A scheduled job that moves first can become due in the new queue, and so overtake the available jobs.
scheduled=$(ordered_jobs from 1 | kathikon enqueue --jsonl - --in 1h 2>/dev/null) || fail 'enqueue'
ordered_jobs from $count | upload /v1/jobs >/dev/null
quietly kathikon queues pause from
keeps_order to kathikon group move from g to --yes
moved_at() { # ID
  curl -sSf "$url/v1/jobs/$1" | jq 'select(.queue == "to") | .history[-1].at_ms'
}
[ "$(moved_at "$scheduled")" -ge "$(moved_at "$(available to 'last.id' | jq -r .)")" ] || fail 'the scheduled job did not move last'
passed 'a group move handles the scheduled jobs last'

# Jobs 1 to 3 are an ordered group. Jobs 4 to 8 each depend on the previous job, in queues that a scan visits in the wrong order.
jq -nc 'def id: "0" * 31 + tostring; range(1; 9) | {id: id, worker: "chain", queue: "zzzzyxxz"[. - 1:.]} +
  if . < 4 then {group: "g", group_ordered: true} else {after: [. - 1 | id]} end' >chain.jsonl
upload /v1/jobs <chain.jsonl >/dev/null
mapfile -t backward < <(jq -rs 'reverse[].id' chain.jsonl)

retry_where() { # FILTER. Prints the number of jobs that each request has retried.
  local body="{\"where\": $1}"
  for _ in {1..200}; do
    post 'retry?run_ms=0' "$body" >step && jq .done step || return
    body=$(jq -ce 'select(.more) | {next}' step) || return 0
  done
  return 1
}

retries_chain() { # COMMAND...
  post cancel "$(jq -cs '{jobs: map({id}) | reverse}' chain.jsonl)" >/dev/null || fail 'cancel'
  "$@" >/dev/null || fail "$*"
  [ "$(curl -sSf -H 'Accept: application/x-ndjson' "$url/v1/jobs?state=scheduled&worker=chain" | grep -c '"id"')" = 5 ] ||
    fail "a job does not wait for its dependency after: $*"
}

retries_chain post retry "$(jq -cs '{jobs: map({id})}' chain.jsonl)"
retries_chain post retry "$(jq -cs '{jobs: map({id}) | reverse}' chain.jsonl)"
retries_chain retry_where '{"state": "cancelled", "worker": "chain"}'
retries_chain kathikon retry --task chain --state cancelled --yes
retries_chain kathikon retry "${backward[@]}"
passed 'a bulk retry handles dependencies first'

jq -nc 'def id: "2" * 28 + tostring; range(1000; 2200) | {id: id, worker: "links", queue: "links\(. % 3)"} +
  if . > 1000 then {after: [. - 1 | id]} else {} end' | upload /v1/jobs >/dev/null
has_links() { # STATE COUNT
  [ "$(curl -sSf -H 'Accept: application/x-ndjson' "$url/v1/jobs?state=$1&worker=links" | grep -c '"id"')" = "$2" ]
}
post cancel "$(available links1 '{jobs: map({id})}')" >/dev/null
within 10 has_links cancelled 1200 || fail 'the chain was not cancelled'
retry_where '{"state": "cancelled", "worker": "links"}' >/dev/null || fail 'the retry takes a request for each link'
has_links scheduled 1199 || fail 'the retry did not restore the chain'
quietly kathikon cancel --task links --yes
quietly kathikon retry --task links --state cancelled --yes
has_links scheduled 1199 || fail 'the CLI did not restore the chain'
passed 'a retry by filter needs few scans for a chain that alternates between queues'

step=$(kathikon enqueue step --queue step0)
for queue in step1 step2 step2 step1; do
  step=$(kathikon enqueue step --queue $queue --after "$step" --if-failed run) || fail 'enqueue'
done
quietly kathikon cancel --task step --yes
kathikon search --task step --json | jq -e '[.jobs | sort_by(.id)[].cancelled_at_ms] | all and . == (sort | reverse)' >/dev/null ||
  fail 'a job could start, because its dependency was cancelled first'
passed 'a cancel by filter handles dependents first'

step=$(kathikon enqueue step --queue spared)
quietly kathikon enqueue cleanup --queue spared --after "$step" --if-failed run
quietly kathikon cancel --queue spared --state available --yes
[ "$(available spared 'map(.worker)')" = '["cleanup"]' ] || fail 'the cancel took a cleanup that it had not selected'
kathikon group cancel '' g --yes &>said && fail 'an empty name selects every queue'
kathikon group cancel spared '' --yes &>said && fail 'an empty key selects every group'
passed 'a cancel spares the jobs that it has not selected'

# Job 0 waits for the gate, jobs 1 to 3 wait for job 0, and job 4 waits for job 1.
links=("$(kathikon enqueue gate --queue gate)")
for after in 0 1 1 1 2; do
  links+=("$(kathikon enqueue link --queue tree --group g --group-ordered --tag $((${#links[@]} - 1)) --after "${links[after]}" --if-failed run)")
done
quietly kathikon cancel --queue tree --yes
order=$(kathikon jobs --queue tree --state cancelled --json | jq -j '.jobs[].tags[0]')
[ "$order" = 41230 ] || fail "the jobs were cancelled in the order $order"
passed 'in an ordered group, a cancel also handles dependents first, and keeps the order of siblings'

first=$(kathikon enqueue link --queue mixed --group g --group-ordered --args first)
for rule in cancel run; do
  quietly kathikon enqueue link --queue mixed --group g --group-ordered --args $rule --after "$first" --if-failed $rule
done
quietly kathikon cancel --queue mixed --yes
quietly kathikon retry --queue mixed --state cancelled --yes
quietly kathikon work --queue mixed --max-jobs 3 --exec 'xargs >>ran'
[ "$(xargs <ran)" = 'first cancel run' ] || fail "the group ran in the order $(xargs <ran)"
passed 'a cleanup that was cancelled first does not overtake its group after a retry'

# The retry of a schedule's job is rejected while another job holds its key.
quietly kathikon cron set charge '0 0 29 2 *' --worker pay --queue charges --unique k
charge=$(kathikon cron run charge) && ship=$(kathikon enqueue pay --queue ships --after "$charge")
{ kathikon cancel "$charge" && kathikon enqueue pay --queue charges --unique k; } >/dev/null || fail 'cancel'
post retry "{\"jobs\": [{\"id\": \"$charge\"}, {\"id\": \"$ship\"}]}" >/dev/null || fail 'retry'
retry_where '{"state": "cancelled", "worker": "pay"}' >/dev/null || fail 'retry by filter'
[ "$(available ships length)" = 0 ] || fail 'a job runs although its dependency was not retried'
quietly kathikon cancel "$ship"
kathikon retry --task pay --state cancelled --yes &>said && fail 'the CLI ignored a rejected job'
expect_text said "not retried, starting with $charge"
[ "$(available ships length)" = 0 ] || fail 'the CLI overrode a dependency'
passed 'a bulk retry does not override a dependency that it could not retry'

ordered_jobs long 100 | upload /v1/jobs >/dev/null
kathikon queues set long --backoff fixed --backoff-base 1h --backoff-cap 1h >/dev/null || fail 'queues set'
kathikon work --queue long --max-jobs 1 --exec false 2>/dev/null
kathikon group cancel long g --yes >/dev/null
[ "$(retry_where '{"state": "cancelled", "queue": "long"}' | xargs)" = '1 99' ] || fail 'the retry did not stop after its page'
[ "$(available long 'map(.tags[0] | tonumber) == [range(100)]')" = true ] || fail 'the retry changed the order'
passed 'a retry by filter starts with the job that blocked its group, and stops when its run time ends'

kathikon work --queue long --max-jobs 1 --exec false 2>/dev/null
kathikon move --queue long --to longer --yes &>said && fail 'the CLI moved a group that a worker could claim'
expect_text said 'with kathikon queues pause long'
quietly kathikon queues pause long
quietly kathikon move --queue long --to longer --yes
kathikon groups longer --json | jq -e '.groups[0].blocked_by == "order"' >/dev/null || fail 'the failed job no longer blocks its group'
quietly kathikon cancel --queue longer --yes
quietly kathikon retry --queue longer --state cancelled --yes
[ "$(available longer 'map(.tags[0] | tonumber) == [range(100)]')" = true ] || fail 'the CLI changed the order'
passed 'the job that blocks a group stays first when the CLI moves, cancels and retries the group'

head -c 600000 /dev/urandom | base64 -w0 >noise
ordered_jobs large 1 | jq -c --rawfile noise noise '.args = [$noise]' | upload /v1/jobs >/dev/null
curl -sSf -H 'Accept: application/x-ndjson' "$url/v1/jobs?state=available&queue=large&whole=true" |
  jq -c 'select(.id) | range(10; 47) as $n | .id = "1" * 30 + "\($n)" | .args += [$n] | if $n == 46 then .group = "h" | .args = [] else . end' |
  upload '/v1/jobs?import=true' >imported
jq -e '[.errors[].line] == [range(.new; 37)] and (.errors[-1].detail | test("an earlier job"))' imported >/dev/null ||
  fail "the import responded with $(head -c 600 imported)"
passed 'an import into a full cluster rejects the rest of an ordered group, but no other job'
