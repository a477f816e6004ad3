#!/usr/bin/env bash
# Tests move tasks in a cluster of three nodes, of which the first has a wrong clock. Arguments are passed to unittest.
# shellcheck source=tests/integration/sqs/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

for n in 1 2 3; do
  preload=
  # The sanitizers intercept the clock themselves.
  if [ "$n" = 1 ] && [ "${build##*/}" = release ]; then preload=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1); fi
  LD_PRELOAD=$preload FAKETIME=+5m FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 start_node "$n" --segment_size 8M --node_id "$n" \
    --listen_client "127.0.0.1:760$n" --members '1=127.0.0.1:7701 2=127.0.0.1:7702 3=127.0.0.1:7703'
done
for n in 1 2 3; do
  within 30 curl -sf -o /dev/null -d 'Action=CreateQueue&QueueName=ready' "http://127.0.0.1:768$n" || fail "$(tail "$scratch/$n.log")"
done
knows_clocks() { [ "$(curl -s http://127.0.0.1:7681/metrics | grep -c '^kathikon_member_clock_ahead_seconds{member="[23]"')" = 2 ]; }
within 30 knows_clocks || fail 'node 1 has not heard from both other nodes'
cd "$here" || exit 1
KATHIKON_NODES=127.0.0.1:7602 FIRST_PID=${node_pid[1]} python3 -m unittest "$@" test_moves || fail 'see above'
for n in 1 2 3; do stop_node "$n" 2>/dev/null; done # One test has already stopped node 1.
passed 'move tasks are started, listed and cancelled through different nodes'
