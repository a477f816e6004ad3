# session.sh - Acts as a worker through the HTTP API, for tests/releases/golden and test_golden.sh. The functions take names, from
# which `hex` derives the ids of sessions, processes and jobs.
# shellcheck shell=bash

# post PATH BODY: prints the response.
post() {
  curl -fsS --json "$2" "$KATHIKON_URL/v1/$1" || fail "POST /v1/$1"
}

# session_open SESSION PROCESS [JSON_MEMBERS]
session_open() {
  local body
  body=$(jq -nc --arg name "$1" "{name: \$name, host: \"web3\", pid: 4711, ttl_ms: 86400000} + {${3:-}}")
  curl -fsS -X PUT -H "Kathikon-Process: $(hex "$2" 16)" --json "$body" \
    "$KATHIKON_URL/v1/sessions/$(hex "$1" 32)" >/dev/null || fail "cannot open the session $1"
}

# claims SESSION QUEUE COUNT: a new claim for one job gets that many jobs.
claim_number=0
claims() {
  ((++claim_number))
  post jobs/claim "{\"queues\":[\"$2\"],\"session\":\"$(hex "$1" 32)\",\"number\":$claim_number,\"wait_ms\":$(($3 * 20000))}" |
    jq -e ".jobs | length == $3" >/dev/null || fail "$1 does not get $3 jobs of $2"
}

# reports SESSION JOB ACTION JSON_MEMBERS: ends the session's lease on the job.
reports() {
  local id token
  id=$(hex "$2" 32)
  token=$(post "sessions/$(hex "$1" 32)/heartbeat" '' | jq -e ".jobs[] | select(.id == \"$id\").token") || fail "$1 does not hold $2"
  post "jobs/$id/$3" "{\"token\":$token,$4}" >/dev/null
}

# crashes SESSION JOB
crashes() {
  reports "$1" "$2" fail '"reason":"the worker hangs","retry_in_ms":0'
}
