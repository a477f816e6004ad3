#!/usr/bin/env bash
# Runs each of the library's example programs against a node.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

start_node node
examples=$build/examples
[ -x "$examples/push" ] || fail "$examples holds no examples: make integration builds them"

id=$("$examples/push" count 'three short words') || fail "push ended with $?"
env "$mark=1" "$examples/worker" &
worker=$!
[ "$("$kathikon" wait "$id" --for "$((10 * factor))s")" = 3 ] || fail "the job is $("$kathikon" show "$id")"
[ "$("$examples/async_producer" count 500)" = 500 ] || fail 'async_producer'
all_done() { [ "$("$kathikon" --json stats | jq .completed_total)" = 501 ]; }
within 20 all_done || fail "done are $("$kathikon" --json stats | jq .completed_total) of 501"
kill -TERM "$worker"
wait "$worker" || fail "the worker ended with $? after SIGTERM"
passed 'producers and a worker'

next=$("$examples/cron" morning '30 6 29 2 *' count Europe/Berlin) || fail "cron ended with $?"
[[ $next =~ ^20[0-9]{2}-02-29T05:30:00Z$ ]] || fail "cron says '$next'"
[ "$("$examples/cron" morning '30 6 29 2 *' count Europe/Berlin)" = "$next" ] || fail 'cron, said again'
"$kathikon" cron run morning >/dev/null || fail 'cron run'
[ "$("$examples/claim" default 1)" = '1 jobs done' ] || fail 'claim'
passed 'a schedule, and a claim by hand'
