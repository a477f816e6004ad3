#!/usr/bin/env bash
# Tests control requests (quiet and stop) through the CLI and HTTP.
# tests/unit/client/lib/test_worker_control.c tests how workers react.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

# refused CODE TEXT COMMAND...: checks that the CLI exits with CODE and reports TEXT.
refused() {
  local wanted=$1 words=$2 code=0
  shift 2
  "$kathikon" "$@" 2>"$scratch/out" || code=$?
  [ "$code" -eq "$wanted" ] || fail "$* ended with $code: $(cat "$scratch/out")"
  expect_text "$scratch/out" "$words"
}
# open ID: a worker over HTTP. Prints its number.
open() {
  curl -sS --fail-with-body -X PUT --json '{"name":"mailer"}' "$web/v1/sessions/$1" | jq .number
}
wishes() {
  "$kathikon" --json workers | jq -c '[.workers[].wish]'
}
one=0a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c two=1a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c

start_node new
web=http://${node_http[new]}
number=$(open "$one") || fail 'no session'
open "$two" >/dev/null || fail 'no second session'
[ "$(wishes)" = '[null,null]' ] || fail "at first: $(wishes)"
"$kathikon" workers quiet "$number" "$two" >"$scratch/out" || fail "workers quiet ended with $?"
[ "$(cat "$scratch/out")" = "$number: quiet"$'\n'"$two: quiet" ] || fail "it says: $(cat "$scratch/out")"
[ "$(curl -sS --fail-with-body -X POST "$web/v1/sessions/$one/stop")" = '{"wish":"stop"}' ] || fail 'no stop over HTTP'
[ "$(curl -sS --fail-with-body -X POST "$web/v1/sessions/$one/quiet")" = '{"wish":"stop"}' ] || fail 'a wish went back'
[ "$(wishes)" = '["stop","quiet"]' ] || fail "the tool shows $(wishes)"
[ "$(curl -sS "$web/v1/sessions" | jq -c '[.sessions[].wish]')" = '["stop","quiet"]' ] || fail 'HTTP shows others'
"$kathikon" workers | matches 'mailer.* quiet$' || fail "the table: $("$kathikon" workers)"
passed 'workers are steered by the tool and over HTTP'

refused 3 'no worker has session 4711' workers stop 4711
refused 3 'no worker has session' workers stop 2a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c
refused 2 "'mailer' is not a session number" workers stop mailer
code=$(curl -sS -o "$scratch/out" -w '%{http_code}' -X POST "$web/v1/sessions/2a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c/stop")
[ "$code" = 409 ] || fail "HTTP answers $code: $(cat "$scratch/out")"
passed 'who is not there cannot be steered'

lost=3a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c
job=$("$kathikon" enqueue export --lease 1h) || fail enqueue
quietly curl -sS --fail-with-body -X PUT --json '{"name":"exporter","ttl_ms":2000}' "$web/v1/sessions/$lost"
quietly curl -sS --fail-with-body --json '{"queues":["default"],"session":"'$lost'","number":1}' "$web/v1/jobs/claim"
names_the_request() {
  "$kathikon" show "$job" | matches "DELETE /v1/sessions/$lost requeues"
}
within 20 names_the_request || fail "the job does not report its lost worker: $("$kathikon" show "$job")"
[ "$("$kathikon" --json show "$job" | jq -r .waiting.session)" = "$lost" ] || fail 'the JSON lacks the session'
"$kathikon" workers | matches exporter && fail 'the lost worker is still listed'
quietly curl -sS --fail-with-body -X DELETE "$web/v1/sessions/$lost"
[ "$("$kathikon" --json show "$job" | jq -r .state)" = available ] || fail 'the job was not requeued'
passed "a lost worker's job says how to requeue it"
