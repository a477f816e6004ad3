#!/usr/bin/env bash
# Tests that many waiting, disconnecting or slow HTTP clients neither block a normal client nor strand a job.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

ulimit -n "$(ulimit -Hn)"
start_node node
http=${node_http[node]}
ready() { curl -sf -o /dev/null --max-time 5 "http://$http/readyz"; }
within 30 ready || fail "the node is not ready: $(tail -n 3 "$scratch/node.log")"
words=$(/usr/bin/python3 "$root/tests/integration/http/slow_clients.py" "$http" 1500 2000 2>&1) || fail "$words"
passed "$words"

measured=("${node_pid[node]}")
[ "${build##*/}" != asan ] || measured=() # The sanitizer keeps freed memory.
words=$(/usr/bin/python3 "$root/tests/integration/http/large_responses.py" "$http" "${measured[@]}" 2>&1) || fail "$words"
passed "$words"

# ---- It stops while claims wait: they are answered with nothing, and the node ends well ----

curl -s --max-time $((60 * factor)) --json '{"queues":["never"],"wait_ms":600000}' "http://$http/v1/jobs/claim" >"$scratch/claim" &
claim=$!
waits() { curl -s --max-time 5 "http://$http/metrics" | matches '^kathikon_claims_waiting [^0]'; }
within 10 waits || fail 'no claim waits'
stop_node node
wait "$claim" || fail "the claim that waited was cut: curl ended with $?"
[ "$(jq -c . "$scratch/claim")" = '{"jobs":[]}' ] || fail "the claim that waited got $(cat "$scratch/claim")"
passed 'a node that stops answers claims that wait'

# ---- What it has too little of ----

printf '#!/bin/sh\nulimit -n 400 && exec "%s" "$@"\n' "$kathikond" >"$scratch/limited" && chmod +x "$scratch/limited"
kathikond=$scratch/limited start_node few --connections_max 100 --http_idle 20000
http=${node_http[few]}
within 30 ready || fail "a node with few descriptors is not ready: $(tail -n 3 "$scratch/few.log")"
within 30 grep -q 'event=few_descriptors limit=400 .*connections_max=100 http_connections=23' "$scratch/few.log" ||
  fail "it does not say how many it takes: $(cat "$scratch/few.log")"
curl -s --max-time $((30 * factor)) "http://$http/metrics" >"$scratch/metrics"
expect_text "$scratch/metrics" 'kathikon_client_connections_max 100'
curl -si --max-time $((30 * factor)) "http://$http/healthz" >"$scratch/head"
expect_text "$scratch/head" 'Keep-Alive: timeout=18' # a little less than http_idle
words=$(KTH_HTTP="$http" /usr/bin/python3 -B "$root/tests/integration/http/wait_slots.py" 2>&1) || fail "$words"
passed 'a request whose result is ready needs no wait slot'
short_of=(files memory)
[ "${build##*/}" != asan ] || short_of=(files) # the sanitizer ends a process whose memory is short
words=$(/usr/bin/python3 "$root/tests/integration/http/resource_limits.py" "$http" "${node_pid[few]}" "${short_of[@]}" 2>&1) || fail "$words"
passed "$words"
for limit in long_polls connections; do
  within 30 grep -q "event=http_limit limit=$limit count=" "$scratch/few.log" || fail "the limit on $limit is not logged"
done
passed 'a node logs the limits that its HTTP port reaches'
