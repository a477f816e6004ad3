#!/usr/bin/env bash
# Tests today's spool files with the relay and the node of the previous release. test_golden.sh relays the spools of all releases.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_build
cd "$scratch" || exit 1
trace=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01

export KATHIKON_TIMEOUT=$((30 * factor))s
kathikond=$release/sbin/kathikond start_node node --segment_size 8M
mkdir spool

# spool OPTIONS: spools a traced job with these options in JSON, and prints its id.
spool() {
  PYTHONPATH=$root/client/python /usr/bin/python3 -B - "$trace" "$1" <<'PYTHON'
import json
import sys
from kathikon import NewJob, Spool
from kathikon._handler import trace

trace.here = lambda: sys.argv[1]
print(Spool("spool").enqueue(NewJob("w", {}).with_options(**json.loads(sys.argv[2]))))
PYTHON
}

# relay CLI COUNTS: runs that CLI's relay, whose log must contain the counts.
relay() {
  "$1" relay --spool spool --exit-when-idle 100ms 2>out || fail "the relay fails: $(cat out)"
  expect_text out "$2"
}

expect_trace() { # ID
  [ "$(curl -fsS "http://${node_http[node]}/v1/jobs/$1" | jq -r .trace)" = "$trace" ] || fail "job $1 does not have the trace $trace"
}

for options in '{}' '{"delay": 3600}'; do
  id=$(spool "$options")
  relay "$kathikon" refused=0
  expect_trace "$id"
done
passed "today's relay delivers traced jobs to a node of $version"

id=$(spool '{}')
cp -r spool copy
relay "$release/bin/kathikon" refused=0
expect_trace "$id"
[ -z "$(ls -A spool)" ] || fail "the relay of $version has left files: $(ls -A spool)"
passed "the relay of $version delivers a traced job and leaves no file"

mv copy/* spool
relay "$kathikon" 'new=0 known=1 duplicate=0 refused=0'
passed "today's relay can repeat a delivery of $version"

spool '{"group": "g", "group_ordered": true}' >/dev/null
relay "$release/bin/kathikon" 'new=1 known=0 duplicate=0 refused=0'
echo '{"worker": "w", "group": "g", "group_ordered": true}' | "$kathikon" enqueue --jsonl - --spool spool >out 2>&1 || fail "$(cat out)"
[ -z "$(ls -A spool)" ] || fail "a stale marker stays or diverts a job: $(ls -A spool)"
passed "the relay of $version delivers an ordered job, whose marker then diverts no job"

dependency=$(printf %032x 1)
id=$(spool "{\"after\": [\"$dependency\"]}")
relay "$release/bin/kathikon" refused=1
"$kathikon" enqueue w --id "$dependency" >/dev/null || fail 'cannot enqueue the dependency'
mv spool/refused/*.jobs spool
relay "$kathikon" refused=0
expect_trace "$id"
passed "a job that the relay of $version has rejected keeps its trace"

keyed_line() { printf '{"id":"%032x","worker":"w","trace":"%s"}\n' "$1" "$trace"; } # NUMBER
keyed_line 2 >spool/1.jobs
relay "$kathikon" 'new=1 known=0 duplicate=0 refused=0'
expect_trace "$(printf %032x 2)"
keyed_line 3 | "$kathikon" enqueue --jsonl - >/dev/null || fail 'enqueue --jsonl rejects the key trace'
expect_trace "$(printf %032x 3)"
passed "the relay and enqueue --jsonl read the key trace"

pick_port
keyed_line 4 | "$kathikon" --nodes "127.0.0.1:$port" --timeout 100ms enqueue --jsonl - --spool spool >out 2>&1 ||
  fail "the CLI does not spool the job: $(cat out)"
relay "$release/bin/kathikon" 'new=1 known=0 duplicate=0 refused=0'
expect_trace "$(printf %032x 4)"
passed "the relay of $version delivers a traced job that today's CLI has spooled"
