#!/usr/bin/env bash
# Measures the CPU time that a node's event loop needs for bulk actions on one tenant, which has every tenth job of a queue. Prints
# a Markdown table with a row for each size of the queue.
#
#   tests/bench/bulk_actions.sh [JOBS...]
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../integration/shell/common.sh"
[ $# -gt 0 ] || set -- 200000 2000000

cpu_ms() {
  awk '{ printf "%d", $1 / 1e6 }' "/proc/${node_pid[node]}/schedstat"
}

# Runs the action $1 on all available jobs of the group $2, and prints a table cell. $3 has further keys of the request.
measure() {
  local before handled=0 body="{\"where\": {\"state\": \"available\", \"queue\": \"default\", \"group\": \"$2\"}${3:-}}"
  before=$(cpu_ms)
  while [ -n "$body" ]; do
    curl -sSf --json "$body" "$url/$1" >"$scratch/response" || fail "$1"
    handled=$((handled + $(jq .done "$scratch/response")))
    body=$(jq -c 'select(.more) | {next}' "$scratch/response")
  done
  [ "$handled" -eq $((jobs / 10)) ] || fail "$1 handled $handled jobs"
  printf ' %d ms |' $(($(cpu_ms) - before))
}

printf '| Jobs | Cancel | Move | Delete |\n|---|---|---|---|\n'
for jobs; do
  start_node node
  url=http://${node_http[node]}/v1/jobs
  seq "$jobs" | awk '{ printf "{\"worker\":\"w\",\"group\":\"%d\"}\n", $1 % 10 }' |
    curl -sSf -H 'Content-Type: application/x-ndjson' --data-binary @- "$url" >/dev/null || fail 'enqueue'
  printf '| %d |' "$jobs"
  measure cancel 1
  measure change 2 ', "queue": "other"'
  measure delete 3
  echo
  stop_node node
  rm -r "$scratch/node"
done
