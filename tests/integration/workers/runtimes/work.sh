#!/bin/sh
# The conformance handlers for `kathikon work`, as shell commands.
if [ -z "${KATHIKON_JOB_ID-}" ]; then
  exec "$KATHIKON" work --queue "$QUEUE" --concurrency 2 --grace "${GRACE}s" --exec "exec sh '$0'"
fi
case $KATHIKON_WORKER in
ok) echo ok ;;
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
esac
