#!/usr/bin/env bash
# Tests that `kathikon cluster dump` and `load` copy queues, settings, schedules and binary jobs to another cluster unchanged,
# and that a dump reports concurrent changes.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node fresh
new=(--nodes "$KATHIKON_NODES")
start_node old
"$kathikon" queues set mail --executing-max 3 --keep-completed 2d >/dev/null || fail 'queues set'
"$kathikon" queues set slow --executing-max 1 >/dev/null || fail 'queues set'
"$kathikon" queues pause slow --reason 'the disk is full' >/dev/null || fail 'queues pause'
"$kathikon" cron set nightly '0 3 29 2 *' --zone Europe/Berlin --worker clean --args '{"deep":1}' --tag t --meta m --unique u --replace \
  --missed all --overlap skip >/dev/null || fail 'cron set'
"$kathikon" cron pause nightly >/dev/null || fail 'cron pause'
for i in 1 2 3; do "$kathikon" enqueue send --queue mail --priority "$i" --args "\"$i\"" >/dev/null || fail 'enqueue'; done
printf 'a\000\377"\n' >"$scratch/bytes"
bytes=$("$kathikon" enqueue raw --queue mail --args-file "$scratch/bytes") || fail 'enqueue of any bytes'
later=$("$kathikon" enqueue send --queue mail --in 2h --tag a --tag b --meta m --unique k) || fail 'enqueue'
"$kathikon" queues set other --backoff fixed --backoff-base 1h >/dev/null || fail 'queues set'
"$kathikon" enqueue failing --queue other --max-attempts 5 >/dev/null || fail 'enqueue'
"$kathikon" work --queue other --exec 'exit 1' --max-jobs 1 >/dev/null 2>&1
"$kathikon" enqueue over --queue over >/dev/null || fail 'enqueue'
"$kathikon" work --queue over --exec true --max-jobs 1 >/dev/null 2>&1 || fail 'work'

"$kathikon" cluster dump >"$scratch/dump" 2>"$scratch/out" || fail "dump: $(cat "$scratch/out")"
expect_text "$scratch/out" '7 jobs'
"$kathikon" "${new[@]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '6 jobs; 0 jobs already existed, 1 finished jobs were skipped'
"$kathikon" "${new[@]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load again: $(cat "$scratch/out")"
expect_text "$scratch/out" '0 jobs; 6 jobs already existed'

# A dump of the new cluster has the same readable keys.
"$kathikon" "${new[@]}" cluster dump >"$scratch/second" 2>/dev/null || fail 'dump of the new cluster'
same() {
  jq -cS 'select(.state != "completed") | del(.cluster, .record)' "$1" | sort
}
diff <(same "$scratch/dump") <(same "$scratch/second") || fail 'the new cluster is another'
jq -c 'select(.kind == "job" and .queue == "other") | [.state, .attempts, .max_attempts]' "$scratch/second" >"$scratch/out"
expect_text "$scratch/out" '["retryable",1,5]'
jq -c 'select(.kind != "job") | [.pause_reason, .missed, .skip_overlap, .paused]' "$scratch/second" >"$scratch/out"
expect_text "$scratch/out" '["the disk is full",null,null,1]'
expect_text "$scratch/out" '[null,2,true,true]'
"$kathikon" "${new[@]}" cluster load --finished "$scratch/dump" 2>"$scratch/out" || fail "load --finished: $(cat "$scratch/out")"
expect_text "$scratch/out" '1 jobs; 6 jobs already existed, 0 finished jobs were skipped'
[ "$("$kathikon" "${new[@]}" --json show "$later" | jq -r .state)" = scheduled ] || fail 'a scheduled job'
"$kathikon" "${new[@]}" work --queue mail --exec "cat >$scratch/\$KATHIKON_JOB_ID" --max-jobs 4 >/dev/null 2>&1
cmp "$scratch/bytes" "$scratch/$bytes" || fail 'the bytes of a job are others'
passed 'a dump is loaded into another cluster'

# ---- A second load names the jobs that were cancelled after the first dump ----
"$kathikon" cancel "$later" >/dev/null || fail cancel
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail dump
"$kathikon" "${new[@]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" "job $later has finished or was cancelled in the dump, but is still scheduled"
[ "$(grep -c warning "$scratch/out")" = 1 ] || fail "the load named other jobs too: $(cat "$scratch/out")"
passed 'a job that was cancelled between two dumps is named'

# ---- Jobs that wait for others go on waiting for those that have not ended ----
start_node two
start_node one
over=$("$kathikon" enqueue over --queue over)
"$kathikon" work --queue over --exec true --max-jobs 1 >/dev/null 2>&1 || fail 'work'
printf 'a\000b' >"$scratch/nul"
first=$("$kathikon" enqueue first --args-file "$scratch/nul")
second=$("$kathikon" enqueue second --after "$first,$over" --queue a)
third=$("$kathikon" enqueue third --after "$second" --if-failed run --queue a)
batch=$("$kathikon" --json batch open | jq -r .id)
"$kathikon" enqueue member --queue b --batch "$batch" >/dev/null || fail 'enqueue into a batch'
"$kathikon" cluster dump >"$scratch/dump" 2>"$scratch/out" || fail "dump: $(cat "$scratch/out")"
expect_text "$scratch/out" '1 of the jobs belong to batches'
{ sort -r "$scratch/dump" && printf '\n \n'; } >"$scratch/turned" # The order of the lines and blank lines do not matter.
export KATHIKON_NODES=${node_address[two]}
"$kathikon" cluster load "$scratch/turned" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '1 jobs were loaded without their batch'
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load again: $(cat "$scratch/out")"
grep -q 'without their batch' "$scratch/out" && fail 'a batch member that already existed was counted as loaded'
expect_text "$scratch/out" '0 jobs; 5 jobs already existed'
for id in "$second" "$third"; do
  [ "$("$kathikon" --json show "$id" | jq -r .state)" = scheduled ] || fail 'a job no longer waits for another'
done
"$kathikon" work --exec "cat >'$scratch/came'" --max-jobs 1 >/dev/null 2>&1 || fail work
cmp "$scratch/nul" "$scratch/came" || fail 'text with a NUL came as another'
"$kathikon" work --queue a --exec true --max-jobs 2 >/dev/null 2>&1 || fail work
[ "$("$kathikon" --json show "$third" | jq -r .state)" = completed ] || fail 'the chain did not go on'
jq -c --arg id "$first" 'select(.id != $id)' "$scratch/dump" >"$scratch/cut"
"$kathikon" --nodes "${node_address[old]}" cluster load "$scratch/cut" 2>"$scratch/out" && fail 'a job without the one that it waits for was taken'
expect_text "$scratch/out" 'a dependency was not found'
for id in "$second" "$third"; do expect_text "$scratch/out" "$id"; done # all that are missing are named
passed 'jobs wait for the same jobs after a load'

# ---- A long dependency chain that alternates between queues takes one extra pass, and not one pass for each job ----
jq -nc 'def id: "c" * 28 + tostring; range(1000; 1450) |
  {id: id, worker: "link", queue: "chain\(. % 2)", after: (if . > 1000 then [. - 1 | id] else [] end)}' |
  "$kathikon" --nodes "${node_address[one]}" enqueue --jsonl - >/dev/null 2>&1 || fail 'enqueue of a chain'
"$kathikon" --nodes "${node_address[one]}" cluster dump 2>/dev/null | jq -c 'select(.worker == "link")' >"$scratch/chain"
jq -c 'select(.id | endswith("1100") | not)' "$scratch/chain" >"$scratch/cut"
"$kathikon" cluster load --dry-run "$scratch/cut" 2>"$scratch/out" && fail 'a dry run accepted a broken chain'
expect_text "$scratch/out" ' 100 jobs; 0 jobs already existed'
applied() { "$kathikon" --json stats | jq .applied_index; }
for flag in --dry-run --jobs-only; do
  before=$(applied)
  "$kathikon" cluster load "$flag" "$scratch/chain" 2>"$scratch/out" || fail "load $flag: $(cat "$scratch/out")"
  expect_text "$scratch/out" ' 450 jobs; 0 jobs already existed'
  entries=$(($(applied) - before))
  [ "$entries" -lt 100 ] || fail "load $flag wrote $entries log entries for a chain of 450 jobs"
done
passed 'a long dependency chain is loaded with few requests'

# ---- Also for one that has failed, until it is retried; and two jobs that had one key after each other both come ----
start_node four
start_node three
dead=$("$kathikon" enqueue dead --max-attempts 3 --queue a --unique dead)
"$kathikon" work --queue a --exec 'exit 100' --max-jobs 1 >/dev/null 2>&1
waiting=$("$kathikon" enqueue waiting --after "$dead" --if-failed wait --queue a) || fail 'enqueue after a discarded job'
behind=$("$kathikon" enqueue behind --after "$waiting" --queue a) || fail 'enqueue'
"$kathikon" enqueue solid --unique solid --queue b >/dev/null || fail 'enqueue'
for _ in 1 2; do
  within 10 "$kathikon" enqueue once --unique once --unique-until 100ms --queue b >/dev/null 2>&1 || fail 'the key is not free'
done
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail dump
export KATHIKON_NODES=${node_address[four]}
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '6 jobs; 0 jobs already existed, 0 finished jobs were skipped'
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load again: $(cat "$scratch/out")"
[ "$("$kathikon" --json show "$dead" | jq -r '[.state, .max_attempts] | @csv')" = '"discarded",3' ] || fail 'the job that failed is another'
unless_hung "$kathikon" work --queue a --exec true --exit-when-idle 300ms >/dev/null 2>&1 || fail 'an idle worker does not exit'
"$kathikon" retry "$dead" >/dev/null || fail retry
"$kathikon" work --queue a --exec true --max-jobs 3 >/dev/null 2>&1 || fail work
[ "$("$kathikon" --json show "$behind" | jq -r .state)" = completed ] || fail 'the chain did not go on'
passed 'jobs that wait for a failed one are not lost'

contains "$scratch/out" 'recently removed' && fail 'existing jobs count as removed'
"$kathikon" --yes queues purge b --state available >/dev/null || fail purge
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load after a purge: $(cat "$scratch/out")"
expect_text "$scratch/out" '3 jobs were skipped because this cluster has recently removed them'
passed 'a load warns about the jobs that it cannot bring back yet'

# Without the cluster permission, a load enqueues the jobs. It completes an interrupted load, and a key that is held keeps no job out.
start_node five
"$kathikon" user set admin cluster >"$scratch/admin" 2>/dev/null || fail 'user set'
"$kathikon" --token-file "$scratch/admin" --yes user set anonymous 'enqueue,manage:*' >/dev/null 2>&1 || fail 'user set anonymous'
jq -c --arg id "$dead" 'select(.id == $id) | .state = "scheduled" | .available_at_ms = 253402300799999 | .attempts = 0' "$scratch/dump" >"$scratch/half"
"$kathikon" cluster load "$scratch/half" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
"$kathikon" enqueue solid --unique solid >/dev/null || fail enqueue
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '5 jobs; 1 jobs already existed, 0 finished jobs were skipped'
expect_text "$scratch/out" 'without its unique key'
expect_text "$scratch/out" "lost their errors, history and enqueue time, because importing jobs requires the 'cluster' permission"
"$kathikon" cluster load --dry-run "$scratch/dump" 2>"$scratch/out" && fail 'a dry run was accepted without the cluster permission'
[ "$("$kathikon" --json show "$dead" | jq -r .state)" = cancelled ] || fail 'the job that failed was left half-way'

# Two that wanted a key until they start: the one that has it came second. And a job that was removed since is no matter.
jq -c 'select(.worker == "once") | .unique_key = "both" | .unique_until = 1 | .unique_ms = 0' "$scratch/dump" |
  sed 's/"id": *"\(..\)../"id":"\1ff/' >"$scratch/both"
[ "$(wc -l <"$scratch/both")" = 2 ] || fail 'no two jobs'
"$kathikon" cluster load "$scratch/both" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '2 jobs; 0 jobs already existed'
expect_text "$scratch/out" 'without its unique key'
"$kathikon" --yes delete "$dead" >/dev/null || fail delete
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out"
expect_text "$scratch/out" '0 jobs; 6 jobs already existed'

# A dump of an earlier release has no records. Two of its jobs can have the same key, because different teams enqueued them.
jq -c 'del(.record, .cluster) | .unique_until = 2' "$scratch/both" >"$scratch/earlier"
"$kathikon" --nodes "${node_address[four]}" cluster load "$scratch/earlier" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '2 jobs; 0 jobs already existed'
expect_text "$scratch/out" 'without its unique key'
passed 'a load goes on where another one ended'

# ---- An attempt that was running counts as made: the job gets as many runs as it may have, and a person decides on more ----
start_node seven
start_node six
more=$("$kathikon" enqueue more --max-attempts 3)
once=$("$kathikon" enqueue once --max-attempts 1)
stopped=$("$kathikon" enqueue stopped)
curl -sf --json '{"count":3,"lease_ms":600000}' "${node_http[six]}/v1/jobs/claim" >/dev/null || fail 'claim'
"$kathikon" cancel "$stopped" --request >/dev/null || fail 'cancel --request'
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail dump
states() { # NODES: prints the state, attempts and max_attempts of the three jobs
  for id in "$more" "$once" "$stopped"; do "$kathikon" --nodes "$1" --json show "$id"; done | jq -j '"\(.state) \(.attempts)/\(.max_attempts) "'
}
"$kathikon" --nodes "${node_address[five]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "a load that enqueues: $(cat "$scratch/out")"
[ "$(states "${node_address[five]}")" = 'available 0/2 cancelled 0/1 cancelled 0/20 ' ] || fail "the enqueued jobs are $(states "${node_address[five]}")"
# An import over HTTP falls back to enqueueing too.
curl -sf -H 'Accept: application/x-ndjson' "${node_http[six]}/v1/jobs?whole=true&state=executing" | jq -c '.id |= "abcdef" + .[6:]' |
  curl -sf -H 'Content-Type: application/x-ndjson' --data-binary @- "${node_http[five]}/v1/jobs?import=true" >"$scratch/out"
[ "$(jq -c '[.new, (.cancelled | length)]' "$scratch/out")" = '[3,2]' ] || fail "an HTTP import that enqueues: $(cat "$scratch/out")"
export KATHIKON_NODES=${node_address[seven]}
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" '3 jobs; 0 jobs already existed, 0 finished jobs were skipped'
expect_text "$scratch/out" "kathikon retry $once"
[ "$(states "${node_address[seven]}")" = 'available 1/3 cancelled 1/1 cancelled 1/20 ' ] || fail "the jobs are $(states "${node_address[seven]}")"
"$kathikon" retry "$once" >/dev/null || fail retry
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load again: $(cat "$scratch/out")"
expect_text "$scratch/out" '0 jobs; 3 jobs already existed'
[ "$("$kathikon" --json show "$once" | jq -r .state)" = available ] || fail 'a retry is undone'
passed 'jobs that were running get no attempt too many'

# ---- What cannot be read is named, and a dump of a moving cluster is known as one ----
export KATHIKON_NODES=${node_address[old]}
printf '%s\n' '{"kind":"job","id":"x","state":"available"}' >"$scratch/bad"
"$kathikon" cluster load "$scratch/bad" 2>"$scratch/out" && fail 'a line without a job was taken'
expect_text "$scratch/out" 'line 1:'
jq -c --arg id "$more" 'select(.id == $id) | .record |= .[:-8] + "AAAAAAA="' "$scratch/dump" >"$scratch/bad"
"$kathikon" cluster load "$scratch/bad" 2>"$scratch/out" && fail 'a damaged record was loaded'
expect_text "$scratch/out" 'line 1: record: '
passed 'bad lines are named'

# ---- The record of a schedule carries the namespace of its unique key, also over HTTP ----
"$kathikon" cluster dump 2>/dev/null | jq -c 'select(.kind == "schedule") | .name = "team"' >"$scratch/plain"
record=$({ jq -r .record "$scratch/plain" | base64 -d && printf '\376\000\002\000d*'; } | base64 -w 0) # Adds the namespace d*.
jq -c --arg record "$record" '.record = $record' "$scratch/plain" | "$kathikon" cluster load - 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
curl -sf -H 'Accept: application/x-ndjson' "${node_http[old]}/v1/schedules?whole=true" |
  curl -sf -H 'Content-Type: application/x-ndjson' --data-binary @- "${node_http[seven]}/v1/schedules?import=true" >"$scratch/out"
"$kathikon" --nodes "${node_address[seven]}" cluster dump 2>/dev/null | jq -r 'select(.name == "team") | .record' >"$scratch/out"
expect_text "$scratch/out" "$record"
"$kathikon" --yes cron delete team >/dev/null || fail 'cron delete'
jq -c '.record = "YwABAHg="' "$scratch/plain" | "$kathikon" cluster load - 2>"$scratch/out" && fail 'an unknown option was dropped'
expect_text "$scratch/out" 'line 1: record: '
passed 'a schedule keeps all options of its job'

# ---- A trace comes along, and queues and schedules of the new cluster stay as they are, if that is wanted ----
traced=$(curl -sf --json '{"worker":"w","queue":"slow","trace":"00-t é"}' "${node_http[old]}/v1/jobs" | jq -r .id)
"$kathikon" "${new[@]}" queues resume slow >/dev/null || fail 'queues resume'
[ "$(curl -sf "${node_http[fresh]}/v1/schedules/nightly" | jq .job.unique_replace)" = true ] || fail 'the schedule lost --replace'
"$kathikon" "${new[@]}" --yes cron delete nightly >/dev/null || fail 'cron delete'
"$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail dump
paused() {
  "$kathikon" "${new[@]}" --json queues show slow | jq .paused
}
before=$(paused)
"$kathikon" "${new[@]}" cluster load --jobs-only "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
expect_text "$scratch/out" ': 0 queues and schedules, '
[ "$(paused)" = "$before" ] || fail 'a queue is paused again'
[ "$(curl -sf "${node_http[fresh]}/v1/jobs/$traced" | jq -r .trace)" = '00-t é' ] || fail 'the trace is lost'
"$kathikon" "${new[@]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
[ "$(paused)" != "$before" ] || fail 'a queue does not get its settings'
jq -c --arg id "$traced" 'select(.id == $id) | .trace = "t" * 641' "$scratch/dump" >"$scratch/bad"
"$kathikon" "${new[@]}" cluster load "$scratch/bad" 2>"$scratch/out" && fail 'a trace over the limit was accepted'
expect_text "$scratch/out" 'line 1: trace: must be at most 640 bytes'
passed 'traces come along, and settings only if they are wanted'

# ---- Producers go on meanwhile, and what they had stored when the dump ends is in it ----
for _ in {1..2000}; do echo '{"worker":"w","queue":"many"}'; done | "$kathikon" enqueue --jsonl - >/dev/null 2>&1 || fail enqueue
mkfifo "$scratch/pipe"
"$kathikon" cluster dump >"$scratch/pipe" 2>"$scratch/out" &
dumper=$!
exec 3<"$scratch/pipe"
read -r _ <&3 # it has begun, and a full pipe lets it get no further
for queue in many a.new; do
  "$kathikon" enqueue late --queue "$queue" || fail enqueue
  "$kathikon" enqueue late --queue "$queue" --in 1h || fail enqueue
done >"$scratch/late"
cat <&3 >"$scratch/dump"
wait "$dumper" || fail "a dump beside a producer: $(cat "$scratch/out")"
while read -r id; do grep -q "\"id\":\"$id\"" "$scratch/dump" || fail 'a job that came during the dump is missing'; done <"$scratch/late"
"$kathikon" --nodes "${node_address[fresh]}" cluster load "$scratch/dump" 2>"$scratch/out" || fail "load: $(cat "$scratch/out")"
while read -r id; do "$kathikon" --nodes "${node_address[fresh]}" show "$id" >/dev/null || fail 'a job that came during the dump is not loaded'; done <"$scratch/late"
passed 'producers go on during a dump'

# A retry whose time comes goes to the front of its list, which no event tells.
start_node eight
first=$("$kathikon" enqueue first --priority 9) || fail enqueue
for _ in {1..1000}; do echo '{"worker":"w"}'; done | "$kathikon" enqueue --jsonl - >/dev/null 2>&1 || fail enqueue
claim() { # COUNT MS: claims so many, and prints what makes them retryable for so long
  curl -sf --json "{\"count\":$1,\"lease_ms\":600000}" "${node_http[eight]}/v1/jobs/claim" | jq -c "{jobs: [.jobs[] | {id, token, retry_in_ms: $2}]}"
}
claim 1 3000 >"$scratch/later"
claim 1000 0 >"$scratch/soon"
for file in soon later; do curl -sf --json @"$scratch/$file" "${node_http[eight]}/v1/jobs/fail" >/dev/null || fail 'jobs do not fail'; done
"$kathikon" cluster dump >"$scratch/pipe" 2>"$scratch/out" &
dumper=$!
exec 3<"$scratch/pipe"
read -r _ <&3
leads() {
  [ "$("$kathikon" --json jobs --state retryable --limit 1 | jq -r '.jobs[0].id')" = "$first" ]
}
within 20 leads || fail 'the retry is not due'
cat <&3 >"$scratch/dump"
wait "$dumper" || fail "dump: $(cat "$scratch/out")"
grep -q "\"id\":\"$first\"" "$scratch/dump" || fail 'a job whose retry was due during the dump is missing'
[ "$(grep -c '"kind":"job"' "$scratch/dump")" = 1001 ] || fail "a due retry is listed twice: $(cat "$scratch/out")"
export KATHIKON_NODES=${node_address[old]}
passed 'a retry that is due during a dump is listed once'

# ---- Workers do not: a job that they end would run again ----
"$kathikon" cluster dump >"$scratch/pipe" 2>"$scratch/out" &
dumper=$!
exec 3<"$scratch/pipe"
read -r _ <&3
"$kathikon" work --queue many --exec true --max-jobs 1 >/dev/null 2>&1 || fail work
cat <&3 >"$scratch/dump"
wait "$dumper"
[ $? -eq 1 ] || fail 'a dump beside a worker says nothing'
expect_text "$scratch/out" 'stop the workers'
passed 'a dump beside a worker says so'

# ---- A dump of the cluster that a forced recovery replaced is merged ----
# start_pair NAME: starts two voters at the ports in $peers, and points the CLI at them.
start_pair() {
  local node
  for node in 1 2; do
    start_node "$1$node" --node_id "$node" --members "1=127.0.0.1:${peers[0]},2=127.0.0.1:${peers[1]}" \
      --election_timeout 300 --segment_size 8M
  done
  KATHIKON_NODES=${node_address[${1}1]},${node_address[${1}2]}
}

# recover NAME: dumps a cluster that went on after its node 1 was copied, and points the CLI at the recovered copy.
recover() {
  local force=("$kathikond" --data "$scratch/$1" --node_id 1 --segment_size 8M --force-new-cluster)
  pick_port && peers=("$port") && pick_port && peers+=("$port")
  start_pair "$@"
  inherited=$("$kathikon" enqueue inherited) || fail "enqueue: $(cat "$scratch/$1"?.log)"
  stop_node "${1}1" KILL && stop_node "${1}2" KILL
  cp -a "$scratch/${1}1" "$scratch/$1"
  "${force[@]}" "$("${force[@]}" ask 2>&1 | sed -n 's/.* of cluster \([0-9a-f]*\) .*/\1/p')" >/dev/null || fail 'no forced recovery'
  start_pair "$@"
  first=$("$kathikon" enqueue first) || fail enqueue
  second=$("$kathikon" enqueue second --after "$first") || fail enqueue
  third=$("$kathikon" enqueue third --after "$second" --if-failed run) || fail enqueue
  ended=$("$kathikon" enqueue ended) || fail enqueue
  "$kathikon" cancel "$ended" >/dev/null || fail cancel
  "$kathikon" cluster dump >"$scratch/dump" 2>/dev/null || fail dump
  curl -sf -H 'Accept: application/x-ndjson' "${node_http[${1}2]}/v1/jobs?whole=true&state=available" >"$scratch/export" || fail 'HTTP export'
  stop_node "${1}1" KILL && stop_node "${1}2" KILL
  start_node "$1"
}
import() { # NAME: imports the HTTP export, and prints the number of new, existing and rejected jobs
  curl -s -H 'Content-Type: application/x-ndjson' --data-binary @"$scratch/export" "${node_http[$1]}/v1/jobs?import=true" |
    tee "$scratch/out" | jq -c '[.new, .exists, .refused]'
}
state() { "$kathikon" --json show "$1" 2>/dev/null | jq -r .state; }

recover recorded
"$kathikon" cluster load --dry-run "$scratch/dump" 2>"$scratch/out" || fail "a dry run: $(cat "$scratch/out")"
expect_text "$scratch/out" 'dry run, would load: 1 queues and schedules, 4 jobs; 1 jobs already existed'
expect_text "$scratch/out" 'merge: 3 new jobs to run, 1 new jobs that have finished, 0 new jobs held'
[ -z "$(state "$first")" ] || fail 'a dry run stored a job'
"$kathikon" user set admin cluster >"$scratch/admin" 2>/dev/null || fail 'user set'
admin=(--token-file "$scratch/admin" --yes)
"$kathikon" "${admin[@]}" user set anonymous 'enqueue,inspect,manage:*' >/dev/null 2>&1 || fail 'user set anonymous'
[ "$(import recorded)" = '[0,0,2]' ] || fail "an HTTP import without the cluster permission: $(cat "$scratch/out")"
"$kathikon" cluster load --jobs-only "$scratch/dump" 2>"$scratch/out" && fail 'a user without the cluster permission merged a dump'
expect_text "$scratch/out" "requires the 'cluster' permission"
[ -z "$(state "$first")" ] || fail 'a user without the cluster permission stored a job'
"$kathikon" "${admin[@]}" user set anonymous cluster >/dev/null 2>&1 || fail 'user set anonymous'
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" || fail "a merge: $(cat "$scratch/out")"
[ "$(state "$first") $(state "$second") $(state "$ended")" = 'available scheduled cancelled' ] || fail 'the merge lost a job'
[ "$(import recorded)" = '[0,2,0]' ] || fail "a merge over HTTP: $(cat "$scratch/out")"

# A cluster records only its latest split. A slightly lower id stands for the cluster before an earlier forced recovery.
recover unrecorded
replaced=$(jq -rn 'first(inputs.cluster | strings)' "$scratch/dump")
sed -i "s/$replaced/$(printf %016x $((16#$replaced - 1)))/" "$scratch/dump" "$scratch/export"
"$kathikon" cluster load "$scratch/dump" 2>"$scratch/out" && fail 'a dump of the replaced cluster was loaded without a split'
expect_text "$scratch/out" 'Add --split-at TIME'
[ "$(import unrecorded)" = '[0,0,2]' ] || fail "an HTTP import without a split: $(cat "$scratch/out")"
expect_text "$scratch/out" 'load --split-at TIME'
split=(--split-at "$("$kathikon" --json show "$inherited" | jq -r '.inserted_at_ms / 1000 | floor | todate')")
"$kathikon" cluster load "${split[@]}" --run --dry-run "$scratch/dump" 2>"$scratch/out" || fail "a dry run: $(cat "$scratch/out")"
expect_text "$scratch/out" 'merge: 3 new jobs to run'
"$kathikon" cluster load "${split[@]}" "$scratch/dump" 2>"$scratch/out" || fail "a merge: $(cat "$scratch/out")"
expect_text "$scratch/out" "job $first was held"
expect_text "$scratch/out" "their queue's --keep-cancelled setting"
[ "$(state "$first") $(state "$inherited")" = 'cancelled available' ] || fail 'the merge held the wrong jobs'
# A repeated request names the jobs that are still held, but not a job that an operator has retried and cancelled.
{ "$kathikon" retry "$third" && "$kathikon" cancel "$third"; } >/dev/null || fail 'retry and cancel'
"$kathikon" cluster load "${split[@]}" --dry-run "$scratch/dump" 2>"$scratch/out" || fail "a dry run: $(cat "$scratch/out")"
for id in "$first" "$second"; do expect_text "$scratch/out" "job $id is already held"; done
[ "$(grep -c 'is already held' "$scratch/out")" = 2 ] || fail "other jobs were named as held: $(cat "$scratch/out")"
# Scripts from the merge runbook of release 0.10.0 pass this column to "kathikon retry".
awk '/is already held/ { print $3 }' "$scratch/out" | xargs -r "$kathikon" retry >/dev/null || fail 'the held jobs cannot be retried'
[ "$(state "$first")" = available ] || fail 'a held job was not retried'
# If a job is held because its dependency is unknown, its dependents are held too.
jq -c 'select(.worker == "second" or .worker == "third") | del(.record) | (.id, .after[]) |= "abcdef" + .[6:]' "$scratch/dump" >"$scratch/cut"
"$kathikon" cluster load "${split[@]}" --run "$scratch/cut" 2>"$scratch/out" || fail "a merge: $(cat "$scratch/out")"
expect_text "$scratch/out" "job abcdef${third:6} was held"
passed 'a dump of the replaced cluster is merged'
