#!/bin/sh
# The conformance handlers for `kathikon work`, as shell commands.
if [ -z "${KATHIKON_JOB_ID-}" ]; then
  exec "$KATHIKON" work --queue "$QUEUE" --concurrency "$CONCURRENCY" --grace "${GRACE}s" ${SIGNAL_EARLY:+--signal-early} --exec "exec sh '$0'"
fi

# until_signal TEXT: waits for SIGTERM, and then logs the text. A command's own output belongs to its job, not to the worker's log.
until_signal() {
  trap 'echo "$text" >>"$LOG"; exit' TERM
  text=$1
  echo $$ >"$STARTED"
  sleep 3600 &
  wait
}

case $KATHIKON_WORKER in
ok) echo ok ;;
throttles) exec "$KATHIKON" snooze 1h --throttle queue --reason 'HTTP 429' ;;
odd)
  printf 'no picture: caf\351\n' >&2
  exit 100
  ;;
program | wait)
  echo $$ >"$STARTED"
  exec sleep 3600
  ;;
hang | limited)
  # shellcheck disable=SC2016 # for the inner shell
  timeout "$LONG" sh -c 'echo $$ >"$STARTED"; exec sleep 3600'
  echo 'time limit' >&2
  exit 1
  ;;
crash)
  sleep 3600 &
  echo $! >"$STARTED"
  kill -SEGV $$
  ;;
hog) sleep "$LONG" ;;
slow)
  echo $$ >"$STARTED"
  trap '' TERM
  until [ -e "$STARTED.go" ]; do sleep 0.2; done
  ;;
exit) exit 3 ;;
tidy)
  echo 'handler output' >>"$LOG"
  until_signal 'handler cleanup'
  ;;
checkpoint) until_signal 'checkpoint saved' ;;
late) until_signal 'stop seen' ;;
not-json) printf '{\351' ;;
too-large) printf '%70000s' x ;;
occurrence) printf '"%s"' "${KATHIKON_SCHEDULE:-none}${KATHIKON_OCCURRENCE_MS:+ $KATHIKON_OCCURRENCE_MS}" ;;
fill)
  printf '{"worker": "ok", "queue": "%s", "args": {}}\n' "$QUEUE" "$QUEUE" "$QUEUE" | "$KATHIKON" batch enqueue - --key "$KATHIKON_JOB_ID" || exit
  [ "$KATHIKON_ATTEMPT" -gt 1 ] || { echo interrupted >&2 && exit 1; }
  ;;
fan-out)
  "$KATHIKON" enqueue ok --queue "$QUEUE" || exit
  echo '{"worker": "ok"}' | "$KATHIKON" enqueue --jsonl - --queue "$QUEUE" || exit
  printf '{"worker": "ok", "queue": "%s"}\n' "$QUEUE" "$QUEUE" | "$KATHIKON" batch enqueue -
  ;;
grow) "$KATHIKON" enqueue ok --queue "$QUEUE" --batch "$KATHIKON_BATCH" ;;
esac
