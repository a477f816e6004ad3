#!/usr/bin/env bash
# Tests a cancel and a delete by filter beside nodes of release 0.8.0, which know neither the query for dependents nor a delete's sweep.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose 0.8.0
cd "$scratch" || exit 1

post() { # NODE PATH BODY. Saves the response as `step`.
  curl -sS --fail-with-body -o step --json "$3" "http://127.0.0.1:$((${node_address[mixed/$1]##*:} + 80))/v1/$2timeout_ms=600000" ||
    fail "node $1 rejects $2: $(cat step)"
}
enqueue_chain() { # QUEUE. Enqueues a delayed job, its cleanup and the cleanup's dependent.
  for fields in 'schedule_in_ms: 3600000' 'after: [.id], if_failed: "run"' 'after: [.id]'; do
    post 1 'jobs?' "$(jq -c "{worker: \"w\", queue: \"$1\", $fields}" step)"
  done
}
expect_cancelled() { # QUEUE COUNT. The queue must have no other jobs.
  "$kathikon" --json queues show "$1" | jq -e ".counts | .cancelled == $2 and add == $2" >/dev/null || fail "expected $2 cancelled jobs in $1"
}

cluster_make mixed 3
kathikond=$release/sbin/kathikond cluster_start mixed 3
export KATHIKON_NODES=${nodes_mixed:?} KATHIKON_TIMEOUT=$((30 * factor))s
within 30 "$kathikon" --yes cluster upgrade >out 2>&1 || fail "the upgrade failed: $(cat out)"
stop_node mixed/1
start_node mixed/1
within 30 cluster_serves "$KATHIKON_NODES" || fail 'the cluster has no leader'
echo '{}' >step

enqueue_chain cli
quietly "$kathikon" cancel --queue cli --state scheduled --yes
expect_cancelled cli 3
passed 'the CLI keeps every pass under an older leader'

enqueue_chain http
post 1 'jobs/delete?run_ms=0&' '{"where": {"queue": "http", "state": "scheduled"}}'
for _ in {1..10}; do
  jq -e .more step >/dev/null || break
  last=$(jq -c '{next}' step)
  post 1 'jobs/delete?run_ms=0&' "$last"
done
expect_cancelled http 0
post 2 'jobs/delete?' "$last"
passed 'a delete is complete under an older leader, and an older node accepts the token of its sweep'
