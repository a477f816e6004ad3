#!/usr/bin/env bash
# Tests actions by filter through an upgrade from release 0.7.0: continuation tokens, `states` and both releases' CLIs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose 0.7.0
cd "$scratch" || exit 1

cancel() { # NODE BODY. Cancels one page, and saves the response as `step`.
  curl -sS --fail-with-body -o step --json "$2" \
    "http://127.0.0.1:$((${node_address[mixed/$1]##*:} + 80))/v1/jobs/cancel?run_ms=0&timeout_ms=600000"
}
continues() { # NODE
  cancel "$1" "$(jq -c '{next}' step)" || fail "node $1 rejects the token: $(cat step)"
}
expect_count() { # QUEUE STATE COUNT
  [ "$("$kathikon" --json queues show "$1" | jq ".counts.$2")" = "$3" ] || fail "expected $3 $2 jobs in the queue $1"
}
both_clis_work() {
  for cli in "$release/bin/kathikon" "$kathikon"; do
    quietly "$cli" cancel --queue cli --yes
    expect_count cli cancelled 1
    quietly "$cli" retry --queue cli --state cancelled --yes
    expect_count cli available 1
  done
}
upgrade() { # NODE
  stop_node "mixed/$1"
  start_node "mixed/$1"
  within 30 cluster_serves "$KATHIKON_NODES" || fail 'the cluster has no leader'
}

cluster_make mixed 3
kathikond=$release/sbin/kathikond cluster_start mixed 3
export KATHIKON_NODES=${nodes_mixed:?} KATHIKON_TIMEOUT=$((30 * factor))s
upgrade 1
jq -nc 'range(4500) | {worker: "w", queue: "http", schedule_in_ms: 3600000}' >jobs.jsonl
quietly "$kathikon" enqueue --jsonl jobs.jsonl
quietly "$kathikon" enqueue w --queue cli
with_states='{"where": {"queue": "http", "states": ["scheduled", "available"]}}'
cancel 1 "$with_states" 2>/dev/null && fail 'level 7 accepts states'
expect_text step 'states: this request needs a higher feature level'
cancel 1 '{"where": {"queue": "http", "state": "scheduled"}}' || fail "$(cat step)"
for node in 2 1 3; do continues $node; done
expect_count http cancelled 4000
both_clis_work
passed 'level 7 rejects states, and the nodes of both releases continue the same action'

upgrade 2
upgrade 3
within 30 "$kathikon" --yes cluster upgrade >out 2>&1 || fail "the upgrade failed: $(cat out)"
continues 2
expect_count http cancelled 4500
cancel 3 "$with_states" || fail "$(cat step)"
both_clis_work
passed 'level 8 accepts states, and a token of the release'
