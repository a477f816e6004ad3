#!/usr/bin/env bash
# Tests `kathikon work` and `kathikon relay` while their output is a full pipe, as it is under a log collector that hangs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

start_node node

mkfifo pipe
exec 3<>pipe
dd if=/dev/zero of=pipe bs=4096 oflag=nonblock 2>/dev/null
is_discarded() {
  [ "$("$kathikon" --json show "$1" 2>/dev/null | jq -r .state)" = discarded ]
}

job=0123456789abcdef0123456789abcdef
mkdir -m 700 spool
echo "{\"id\": \"$job\", \"worker\": \"w\"}" >"spool/$(date +%s%3N)-0123456789abcdef.jobs"
printf 'data = node\ntimeout: 30s\n' >shared.conf # The second line causes a warning at startup.
KATHIKON_CONFIG=shared.conf unless_hung "$kathikon" relay --spool spool --exit-when-idle 100ms >&3 2>&3 &
relay=$!
unless_hung "$kathikon" work --max-jobs 1 --exec 'exit 100' >&3 2>&3 || fail 'the worker did not exit'
wait "$relay" || fail 'the relay did not exit'
is_discarded "$job" || fail 'the job was not relayed, run and reported'
passed 'a worker and a relay do their work and exit although nothing reads their log'

job=$("$kathikon" enqueue w)
unless_hung "$kathikon" work --max-jobs 1 --exec 'exit 100' 2>&3 &
read_slowly() {
  dd bs=1 count=1 <&3 &>/dev/null
  sleep 0.5
}
for ((i = 0; i < 4; i++)); do read_slowly; done
unless_hung grep -aq "job $job: attempt 1 " <&3 || fail 'the last line is lost'
passed 'an exiting worker waits for a slow reader'
