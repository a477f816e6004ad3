#!/usr/bin/env bash
# Tests that timeouts lead to their causes in libkathikon, which the CLI uses, and in the HTTP API, which the packages use.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KATHIKON_TIMEOUT=$((30 * factor))s
start_node node

# times_out TEXT ARGUMENT...: succeeds if the CLI times out with a message that ends in TEXT.
times_out() {
  local code=0
  "$kathikon" "${@:2}" 2>"$scratch/error" || code=$?
  [ "$code" = 4 ] && [[ $(<"$scratch/error") == *"$1" ]]
}

post() { # PATH BODY
  curl -s --noproxy '*' --json "$2" "${node_http[node]}/v1/$1"
}

id=$("$kathikon" enqueue mail)
times_out "timed out waiting for the job to finish; see 'kathikon show $id'" wait "$id" --for 10ms || fail "$(<"$scratch/error")"
for control in '\n' '\u001b' '\u009b'; do
  token=$(post jobs/claim '{"queues": ["default"]}' | jq '.jobs[0].token')
  quietly post "jobs/$id/fail" "{\"token\": $token, \"reason\": \"the café is busy${control}2J\", \"retry_in_ms\": 3600000}"
  times_out 'to finish; last error: the café is busy' wait "$id" --for 10ms || fail "$(<"$scratch/error")"
  quietly "$kathikon" retry "$id"
done
batch=$(post batches '{}' | jq -r .id)
times_out "the batch to finish; see 'kathikon batch show $batch'" batch wait "$batch" --for 10ms || fail "$(<"$scratch/error")"
passed 'a wait names the last error, or the command that explains it'

# The relay has logged in before the node hangs, so its later handshakes cannot be failed logins.
spool_job() { quietly "$kathikon" --nodes "127.0.0.1:$port" --timeout 10ms enqueue mail --spool "$scratch/spool"; }
is_drained() { [ "$("$kathikon" --json relay --spool "$scratch/spool" --status | jq .waiting)" = 0 ]; }
pick_port
mkdir "$scratch/spool"
spool_job
"$kathikon" relay --spool "$scratch/spool" 2>>"$scratch/relay.log" &
relay=$!
within 30 is_drained || fail "$(<"$scratch/relay.log")"
: >"$scratch/relay.log"
kill -STOP "${node_pid[node]}"
spool_job
within 60 contains "$scratch/relay.log" cluster_away || fail 'the relay does not report the node'
kill -CONT "${node_pid[node]}"
kill "$relay"
! contains "$scratch/relay.log" 'access token' || fail "$(<"$scratch/relay.log")"
passed 'a timeout after a successful login does not name the access token'

# The node delays a failed login by 500 ms. A busy machine can stall a call beyond that time, so the calls are repeated.
admin=$("$kathikon" user set admin cluster 2>/dev/null)
KATHIKON_TOKEN=$admin quietly "$kathikon" user set anonymous none
advice='the access token may be missing or wrong'
http_advises() { post 'jobs?timeout_ms=200' '{"worker": "mail"}' | matches "$advice"; }
KATHIKON_TOKEN=$("$kathikon" token) within 10 times_out "$advice" enqueue mail --timeout 200ms || fail "$(<"$scratch/error")"
within 10 http_advises || fail 'the HTTP API does not name the access token'
passed 'a short timeout names the access token'
