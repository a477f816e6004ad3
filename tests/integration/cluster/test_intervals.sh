#!/usr/bin/env bash
# Tests interval schedules and the last day of the month through a failover, a dump and a backup.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
cd "$scratch" || exit 1

http() { # NODE METHOD PATH BODY
  curl -sS --fail-with-body -X "$2" "http://127.0.0.1:$((${node_address[c/$1]##*:} + 80))/v1/$3" --json "$4"
}
shows() { # JQ_CONDITION COMMAND...
  "$kathikon" --json "${@:2}" >out && jq -e "$1" out >/dev/null
}
expect_schedules() {
  "$kathikon" --json cron list >out || fail 'cannot list the schedules'
  [ "$(jq -r '[.schedules[].cron] | join(", ")' out)" = "$expressions" ] || fail "expected '$expressions': $(cat out)"
}
keeps_running() {
  local before
  before=$("$kathikon" --json cron show tick | jq .jobs)
  within 30 shows ".jobs >= $before + 2" cron show tick || fail "the schedule has stopped: $(cat out)"
}

cluster_make c 3
cluster_start c 3
export KATHIKON_NODES=${nodes_c:?} KATHIKON_TIMEOUT=$((30 * factor))s
declaration='{"prefix": "shop.", "schedules": {"daily": {"cron": "@daily", "job": {"worker": "w"}},
  "monthly": {"cron": "0 6 L * *", "job": {"worker": "w"}}, "poll": {"cron": "@every 1h30m", "job": {"worker": "w"}}}}'
for node in 3 2 1; do quietly http "$node" POST declare "$declaration"; done
quietly "$kathikon" cron set tick '@every 1s' --worker w --queue ticks --missed all
expressions='@daily, 0 6 L * *, @every 1h30m, @every 1s'
expect_schedules
within 30 shows '.due_at_ms > 0 and .due_at_ms % 5400000 == 0' cron show shop.poll || fail "not a multiple of the interval: $(cat out)"
passed 'every node accepts an interval and the last day, and the CLI sets and lists them'

within 30 shows '.jobs > 0' cron show tick || fail 'the schedule does not run'
first_ms=$(jq '.due_at_ms - .jobs * 1000' out)
kill -KILL "${node_pid[c/$(cluster_leader "$nodes_c")]}"
keeps_running
quietly "$kathikon" cluster backup backup.kth
"$kathikon" cluster dump >dump.jsonl || fail 'cannot dump the cluster'
quietly "$kathikon" cron pause tick
seconds=$("$kathikon" --json cron show tick | jq "(.past[-1].occurrence_ms - $first_ms) / 1000 + 1")
shows ".jobs | length == $seconds" search --queue ticks --limit 1000 || fail "expected $seconds jobs: $(cat out)"
passed 'each second has exactly one job across a failover'

cluster_make restored 1
quietly env -i "$kathikond" --config restored/1.conf --restore backup.kth
cluster_start restored 1
cluster_make loaded 1
cluster_start loaded 1
quietly "$kathikon" --nodes "${nodes_loaded:?}" --yes cluster load dump.jsonl
for KATHIKON_NODES in "${nodes_restored:?}" "$nodes_loaded"; do
  expect_schedules
  keeps_running
done
passed 'the schedules continue from a backup and from a dump'
