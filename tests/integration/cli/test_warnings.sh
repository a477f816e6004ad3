#!/usr/bin/env bash
# Tests the warnings about replaced jobs, skipped dead letters, closed batches and a fast cluster clock.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

# warns TEXT ARGUMENT...: the command succeeds, and its stderr has the text but no unique key. Without a text, stderr must be empty.
warns() {
  "$kathikon" --yes "${@:2}" >out 2>err || fail "${*:2}: $(cat err)"
  if [ -n "$1" ]; then expect_text err "$1"; else [ ! -s err ] || fail "${*:2} warns: $(cat err)"; fi
  ! grep secret err || fail "${*:2} reveals the key"
}

debounce() { "$kathikon" enqueue index --queue "$1" --unique "secret-$1" --unique-until start --replace --max-attempts 1; }
discard() { unless_hung "$kathikon" work --queue "$1" --exec false --max-jobs 1 2>/dev/null; }

start_node node

old=$(debounce rerun) new=$(debounce rerun)
warns "the copy replaced job $new" rerun "$old"
copy=$(cat out)
discard rerun
warns '' retry "$copy"
warns '' rerun "$old" # The retried holder is not cancelled.
passed 'rerun names the job that it has replaced'

# The runs of a schedule never share a result.
quietly "$kathikon" cron set index '0 0 29 2 *' --worker index --queue dead --unique secret-dead --max-attempts 1
for _ in 1 2; do new=$("$kathikon" cron run index) && discard dead; done
warns "unique jobs such as $new are still discarded" dead retry --queue dead
unless_hung "$kathikon" work --queue dead --exec true --max-jobs 1 2>/dev/null
warns '' dead retry --queue dead
passed 'dead retry names a unique job that it has skipped'

quietly "$kathikon" user set anonymous cluster
token=$("$kathikon" user set producer enqueue:default 2>err) || fail "$(cat err)"
printf '{"worker":"%s"}\n' a >short
printf '{"worker":"%s"}\n' a b c >long
KATHIKON_TOKEN=$token warns '1 new' batch enqueue short --key import
KATHIKON_TOKEN=$token "$kathikon" batch enqueue long --key import >out 2>err && fail 'the closed batch accepts more jobs'
expect_text err 'line 2: the batch was closed without this job'
passed 'a user who may only enqueue learns that a closed batch lacks jobs'

if [ "${build##*/}" != release ]; then
  echo 'SKIPPED: the sanitizers intercept the clock, so libfaketime needs the release build'
  exit 0
fi
warns '' status
! grep clock out || fail 'status reports a correct clock'
stop_node node
LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME=+9h FAKETIME_DONT_FAKE_MONOTONIC=1 start_node node
warns '' enqueue early
stop_node node
start_node node
warns '' enqueue early
warns '' status
grep -Eq "the cluster's clock is 32[0-9]{3} seconds ahead" out || fail "status does not report the clock: $(cat out)"
passed 'status reports a cluster clock that is ahead'
