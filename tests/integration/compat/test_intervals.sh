#!/usr/bin/env bash
# Tests interval schedules and the last day of the month through an upgrade from release 0.6.0, a failover, a dump and a backup.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose 0.6.0
released=$release/bin/kathikon
cd "$scratch" || exit 1

rejects() { # TEXT COMMAND...
  "${@:2}" >out 2>&1 && fail "${*:2} succeeds: $(cat out)"
  expect_text out "$1"
}
http() { # NODE METHOD PATH BODY
  curl -sS --fail-with-body -X "$2" "http://127.0.0.1:$((${node_address[mixed/$1]##*:} + 80))/v1/$3" --json "$4"
}
shows() { # JQ_CONDITION COMMAND...
  "$kathikon" --json "${@:2}" >out && jq -e "$1" out >/dev/null
}
expect_schedules() { # CLI EXPRESSIONS
  "$1" --json cron list >out || fail "$1 cannot list the schedules"
  [ "$(jq -r '[.schedules[].cron] | join(", ")' out)" = "$2" ] || fail "expected '$2': $(cat out)"
}
keeps_running() {
  local before
  before=$("$kathikon" --json cron show tick | jq .jobs)
  within 30 shows ".jobs >= $before + 2" cron show tick || fail "the schedule has stopped: $(cat out)"
}
restart() { # NODE
  stop_node "mixed/$1"
  start_node "mixed/$1"
}

cluster_make mixed 3
kathikond=$release/sbin/kathikond cluster_start mixed 3
export KATHIKON_NODES=${nodes_mixed:?} KATHIKON_TIMEOUT=$((30 * factor))s
stop_node mixed/3
restart 1
restart 2
within 30 cluster_serves "$nodes_mixed" || fail 'the upgraded nodes elect no leader'
remedy="need feature level 7; upgrade all nodes, then run 'kathikon cluster upgrade'"
declaration='{"prefix": "shop.", "schedules": {"daily": {"cron": "@daily", "job": {"worker": "w"}},
  "monthly": {"cron": "0 6 L * *", "job": {"worker": "w"}}, "poll": {"cron": "@every 1h30m", "job": {"worker": "w"}}}}'
for node in 1 2; do
  rejects "$remedy" http "$node" PUT schedules/tick '{"cron": "@every 1s", "job": {"worker": "w"}}'
  rejects "$remedy" http "$node" POST declare "$declaration"
done
rejects "$remedy" http "$(cluster_leader "$nodes_mixed")" PUT schedules/tick '{"cron": "@every 1s", "dry": true}'
rejects "$remedy" "$released" cron set tick '0 6 L * *' --worker w --expires-in 1m
expect_schedules "$kathikon" ''
passed 'level 6 rejects the new expressions with the remedy, and a declaration changes nothing'

start_node mixed/3
within 30 "$kathikon" --yes cluster upgrade >out 2>&1 || fail "the upgrade failed: $(cat out)"
for node in 3 2 1; do quietly http "$node" POST declare "$declaration"; done
quietly "$released" cron set tick '@every 1s' --worker w --queue ticks --missed all
expressions='@daily, 0 6 L * *, @every 1h30m, @every 1s'
expect_schedules "$released" "$expressions"
within 30 shows '.due_at_ms > 0 and .due_at_ms % 5400000 == 0' cron show shop.poll || fail "not a multiple of the interval: $(cat out)"
passed 'every node accepts them right after the upgrade, and the released CLI sets and lists them'

within 30 shows '.jobs > 0' cron show tick || fail 'the schedule does not run'
first_ms=$(jq '.due_at_ms - .jobs * 1000' out)
kill -KILL "${node_pid[mixed/$(cluster_leader "$nodes_mixed")]}"
keeps_running
quietly "$kathikon" cluster backup backup.kth
"$released" cluster dump >dump.jsonl || fail 'cannot dump the cluster'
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
  expect_schedules "$kathikon" "$expressions"
  keeps_running
done
passed 'the schedules continue from a backup and from a dump'
