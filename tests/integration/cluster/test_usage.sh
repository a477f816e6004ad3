#!/usr/bin/env bash
# Tests that the CLI, the metrics and the log report pinned jobs that were given up, and what fills a full cluster.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"

cluster_make c 1 'state_max = 16M' 'payload_max = 0'
cluster_start c 1
export KATHIKON_NODES=${nodes_c:?}
url=http://127.0.0.1:$((${KATHIKON_NODES##*:} + 80))
usage_is() { "$kathikon" stats --json | jq -e ".usage | $1" >/dev/null; }
enqueue() { head -c 400000 /dev/urandom | "$kathikon" enqueue task --args-file - "$@"; }

within 30 usage_is '.limits.state_max.max == 16777216 and .evicted_jobs == 0 and .history_since_ms == null' || fail 'a new cluster has no report'

# cancel_batches HOURS: runs the runbook's loop, with small pages.
cancel_batches() {
  awk '/^```/ { on = /sh run/; next } on' "$root/docs/runbooks/limits.md" | sed "s/^hours=24/hours=$1/; s/--limit 1000/--limit 2/" >"$scratch/loop"
  PATH=$build:$PATH quietly sh -e "$scratch/loop"
}
for _ in {1..5}; do quietly "$kathikon" batch open; done
cancel_batches 24
usage_is '.open_batches == 5' || fail 'the loop has cancelled a recent batch'
cancel_batches -1
usage_is '.open_batches == 0' || fail 'the loop has left an old batch open'
passed "the runbook's loop cancels the old batches on every page"

"$kathikon" wait 0123456789abcdef0123456789abcdef >"$scratch/out" 2>&1 && fail 'an unknown job was found'
expect_text "$scratch/out" 'no job has that id; the job may have finished and been removed'

count_expired() { curl -fsS "$url/metrics" | grep -x "kathikon_messages_expired_total $1" >/dev/null; }
quietly "$kathikon" enqueue task --queue messages --meta '{"sqs":{"sender":"a"}}' --expires-in 1ms
within 30 count_expired 1 || fail 'the expired message is not counted'
stop_node c/1 KILL
cluster_start c 1
within 30 count_expired 0 || fail 'the replayed log has counted the message again'
passed 'a restart does not report old expiries'

for key in {1..9}; do
  if [ "$key" -le 3 ]; then
    enqueue --unique "$key" --unique-until 1d >/dev/null || fail 'cannot enqueue'
  else
    input=$(enqueue) || fail 'cannot enqueue'
    quietly "$kathikon" enqueue reader --queue later --after "$input"
  fi
done
post() { curl -fsS -H 'Content-Type: application/json' -d @- "$url/v1/jobs/$1"; }
for _ in {1..9}; do
  post claim <<<'{"queues": ["default"]}' | jq '{jobs: [.jobs[] | {id, token}]}' | post complete >/dev/null || fail 'cannot complete a job'
done
for _ in {1..60}; do enqueue >"$scratch/out" 2>&1 || break; done
expect_text "$scratch/out" 'mostly by unfinished jobs: add workers or purge queues, or raise the limit'
within 30 usage_is '.evicted_pinned_jobs > 0 and .history_since_ms > 0' || fail "no pinned job was given up: $("$kathikon" stats)"
within 30 contains "$scratch/c/1.log" 'event=pinned_jobs_evicted' || fail 'the log does not report the pinned jobs'
curl -fsS "$url/metrics" >"$scratch/out"
grep -q '^kathikon_evicted_pinned_jobs_total [1-6]$' "$scratch/out" || fail 'the metrics do not report the pinned jobs'
passed 'a backlog that displaces needed results is reported'

"$kathikon" enqueue task --unique new --unique-until 1d >"$scratch/out" 2>&1 && fail 'a new timed key was accepted'
expect_text "$scratch/out" 'timed unique keys fill their share of state_max'
"$kathikon" --json search --state completed --limit 100 | grep -o '"unique_key"' | wc -l | grep -qx 3 || fail 'a timed key was evicted'
curl -fsS "$url/metrics" | grep -x 'kathikon_timed_keys_percent 1[0-9][0-9]' >/dev/null || fail 'the metrics do not report the keys'
"$kathikon" cluster status >"$scratch/out" 2>&1
expect_text "$scratch/out" 'of their capacity, and new jobs with such a key are rejected. '
passed 'timed keys stay, and the error, the metrics and the status name them'

for command in stats 'cluster status'; do
  # shellcheck disable=SC2086 # The command has several words.
  "$kathikon" $command >"$scratch/out" 2>&1
  expect_text "$scratch/out" 'of the state_max limit is needed, mostly by unfinished jobs'
  expect_text "$scratch/out" 'The history reaches back to'
  expect_text "$scratch/out" 'warning: pinned jobs are given up'
done
[ "$("$kathikon" stats 2>/dev/null | grep -cE 'queues|cancelled|memory|level')" = 4 ] || fail 'the report matches a search for a released label'
passed 'both commands show the limit and its cause'
