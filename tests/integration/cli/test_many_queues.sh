#!/usr/bin/env bash
# Tests that lists, searches, dead-letter retries and dumps take log entries for their pages, and not for each queue.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1
export KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
start_node node
quietly kathikon user set anonymous cluster
url=http://${node_http[node]}

entries() {
  curl -sSf "$url/metrics?brief=true" | awk '$1 == "kathikon_batches_total" { print $2 }'
}

get() { curl -sS "$url/v1/$1"; }

post() { curl -sSf --json "$2" "$url/v1/$1"; }

add() { # JQ_PROGRAM
  jq -nc "$1" >jobs.jsonl
  quietly kathikon enqueue --jsonl jobs.jsonl
}

# Runs a command that prints JSON. A commit can split the queries that were sent together, so the limits leave some room.
costs() { # ENTRIES_MAX EXPECTED JQ_PROGRAM COMMAND...
  local before used actual
  before=$(entries)
  "${@:4}" >out 2>said || fail "${*:4}: $(cat said)"
  used=$(($(entries) - before))
  actual=$(jq -r "[$3] | map(tostring) | join(\" \")" out)
  [ "$actual" = "$2" ] || fail "${*:4} gave '$actual' instead of '$2'"
  [ "$used" -le "$1" ] || fail "${*:4} took $used log entries, and the limit is $1"
}

# Each of 320 queues gets a discarded job and an available job. Later queues have newer jobs, which is the worst case for a search.
add 'range(1000; 1320) | {worker: "w", queue: "team.\(.)", args: "declined \(.)"}'
for first in {1000..1319..16}; do
  post jobs/claim "$(jq -nc "{queues: [range($first; $first + 16) | \"team.\\(.)\"], count: 16}")"
done | jq -s '{jobs: [.[].jobs[] | {id, token, reason: .args, permanent: true}]}' >failures
quietly post jobs/fail @failures
add 'range(1000; 1320) | {worker: "w", queue: "team.\(.)", args: "order-\(.)", tags: ["open"]}'

costs 5 '320 team.1319 null' '(.jobs | length), .jobs[-1].queue, .cursor' get 'jobs?state=available&tag=open&limit=1000'
costs 5 320 '.errors[].count' get 'jobs/errors?state=discarded'
costs 5 'team.1319 true' '.jobs[].queue, .whole' get 'jobs/search?text=ORDER-1319'
costs 6 'team.1319 320 320' '.jobs[].queue, .counts.available, .counts.discarded' get 'jobs/search?state=available&limit=1&counts=true'
costs 6 'team.1007 0 1' '.jobs[].queue, .counts.available, .counts.discarded' get 'jobs/search?text=declined+1007&counts=true'
for order in newest oldest; do
  cursor=
  for _ in 1 2 3 4; do
    get "jobs/search?tag=open&order=$order${cursor:+&cursor=$cursor}" | tee page
    cursor=$(jq -r '.cursor // ""' page)
  done >pages
  jq -se --arg order "$order" '[.[].jobs[].queue] | (if $order == "newest" then reverse else . end) == [range(1000; 1320) | "team.\(.)"]' \
    pages >/dev/null || fail "the pages of a search for the $order jobs are wrong"
done
passed 'HTTP lists and searches'

# Release 0.11.0 wrote the first cursor for all queues, and the second for one queue.
for cursor in 00000900"$(printf team.1000 | od -An -tx1 | tr -d ' ')" "0100$(printf '%054d' 0)"; do
  for list in 'jobs?state=available' 'jobs?state=available&queue=team.1000' 'jobs?state=discarded' 'jobs/errors?state=discarded'; do
    costs 5 'cursor true' '.field, (.detail | contains("start again"))' get "$list&cursor=$cursor"
  done
done
passed 'a foreign cursor gets an error that says to start again'

costs 6 team.1319 '.jobs[].queue' kathikon --json search --limit 1
costs 5 team.1200 '.jobs[].queue' kathikon --json search --error 'DECL*1200'
costs 5 '' '.jobs[]' kathikon --json running
costs 5 320 '.errors[].count' kathikon --json errors
passed 'the searches of the CLI'

dump() { kathikon cluster dump | jq -s .; }
quietly kathikon queues pause team.1300 --reason migration
costs 100 '320 640 team.1300' '(map(select(.kind == "queue")), map(select(.kind == "job")) | length), (.[] | select(.pause_reason).name)' dump
passed 'a dump'

# One queue has more dead letters than a page, and than one command retries.
add 'range(1100) | {worker: "w", queue: "team.1100x", args: "declined"}'
for _ in 1 2; do
  post jobs/claim '{"queues": ["team.1100x"], "count": 1000}' | jq '{jobs: [.jobs[] | {id, token, reason: .args, permanent: true}]}' >failures
  quietly post jobs/fail @failures
done
quietly kathikon user set team 'operate:team.*' --token-to token
costs 15 0 .retried kathikon --token-file token --json --yes dead retry --error DECLINED
costs 60 1420 .retried kathikon --token-file token --json --yes dead retry --error declined
passed 'a retry of the dead letters by a user of some queues'
