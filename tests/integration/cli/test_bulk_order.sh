#!/usr/bin/env bash
# Tests that the bulk requests of the CLI and of the HTTP API keep the order of an ordered group.
#
# Commands in flight can overtake each other in a failover, so each must wait for the previous one. A node puts the commands that
# arrive together into one log entry, so the number of entries shows whether they waited.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

pick_port
export KATHIKON_NODES=127.0.0.1:$port KATHIKON_TIMEOUT=$((30 * factor))s PATH=$build:$PATH
url=http://127.0.0.1:$((port + 80))
env "$mark=1" "$kathikond" --data node --listen_client "$KATHIKON_NODES" 2>>log &
within 10 kathikon stats >/dev/null || fail 'the node does not respond'
count=40

ordered_jobs() { # QUEUE COUNT
  jq -nc "range($2) | {worker: \"w\", queue: \"$1\", group: \"g\", group_ordered: true, tags: [tostring]}"
}

post() { # PATH BODY
  curl -sSf --json "$2" "$url/v1/jobs/$1"
}

upload() { # PATH
  curl -sS -H 'Content-Type: application/x-ndjson' --data-binary @- "$url$1"
}

available() { # QUEUE FILTER
  curl -sSf "$url/v1/jobs?state=available&queue=$1" | jq -c ".jobs | $2"
}

entries() {
  curl -sSf "$url/metrics" | awk '$1 == "kathikon_batches_total" { print $2 }'
}

keeps_order() { # QUEUE COMMAND...
  local before
  before=$(entries)
  "${@:2}" >/dev/null || fail "$2 $3"
  [ $(($(entries) - before)) -ge $count ] || fail "$2 $3 had several jobs of the group in flight"
  [ "$(available "$1" "map(.tags[0] | tonumber) == [range($count)]")" = true ] || fail "$2 $3 changed the order"
}

ordered_jobs a $count | upload /v1/jobs >/dev/null
ids=$(available a '{jobs: map({id})}')
keeps_order b kathikon group move a g b --yes
keeps_order c kathikon queues redrive b --to c
keeps_order d post change '{"where": {"state": "available", "queue": "c"}, "queue": "d"}'
keeps_order e post change "$(jq '.jobs[].queue = "e"' <<<"$ids")"
post cancel "$ids" >/dev/null
keeps_order e post retry '{"where": {"state": "cancelled", "queue": "e"}}'
post cancel "$ids" >/dev/null
keeps_order e post retry "$ids"
passed 'moves, redrives and retries send the jobs of an ordered group one at a time'

# Line 1001 is in a later command than the first rejected line, and the queue could have room by then.
for queue in http cli; do
  kathikon queues set $queue --waiting-max 999 >/dev/null || fail 'queues set'
  { ordered_jobs $queue 1001 && ordered_jobs other 1; } >$queue.jsonl
done
upload /v1/jobs <http.jsonl | jq -c '[.new, (.errors[1] | .line, .status, .detail)]' >said
expect_text said '1000,1001,507,"an earlier job of the same ordered group'
kathikon enqueue --jsonl cli.jsonl >/dev/null 2>said
expect_text said '1001: an earlier job of the same ordered group'
expect_text said '1000 new, 0 already existed, 2 rejected'
passed 'a full queue rejects the rest of an ordered group, but no other job'

# The first job finds its queue full and is spooled. The last job is sent later, and its queue has room.
mkdir spool
{ ordered_jobs cli 1 && ordered_jobs other 500; } >spooled.jsonl
kathikon enqueue --jsonl spooled.jsonl --spool spool >/dev/null 2>said
expect_text said '2 more jobs were saved'
passed 'ordered jobs follow a spooled job of the same command'
