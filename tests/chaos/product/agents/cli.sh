#!/bin/sh
# The worker that uses `kathikon work`, and its handler. The handler builds its step from a checkpoint.
set -eu
if [ -n "${SLOTS-}" ]; then
  [ -p silence ] || mkfifo silence # The handler sleeps by reading from this pipe.
  WORKER=$$ HANDLER=${0%/*}/timed exec kathikon work --queue "$QUEUES" --concurrency "$SLOTS" --grace 1s --exec "exec \"\$HANDLER\""
fi
[ $# -gt 0 ] || HANDLER=$0 exec kathikon work --queue "$QUEUES" --concurrency 2 --exec "sh \"\$HANDLER\" handle"

args=$(tr -d ' ')
checksum=$(printf %s "$args" | sed 's/.*"data":"\([^"]*\)".*/\1/' | md5sum)
failures=$(printf %s "$args" | sed 's/.*"failures":\([0-9]*\).*/\1/')
step=$(kathikon checkpoint "$KATHIKON_JOB_ID")
[ -n "$step" ] || echo $$ | kathikon checkpoint "$KATHIKON_JOB_ID" --save -
printf '{"job":"%s","result":%s,"checksum":"%s","step":%s}\n' "$KATHIKON_JOB_ID" $$ "${checksum%% *}" "${step:-$$}" >>"$JOURNAL"
[ "$KATHIKON_ATTEMPT" -gt "$failures" ]
printf %s $$
