#!/usr/bin/env bash
# Tests that the relay waits for a slow commit as long as KATHIKON_TIMEOUT allows, and that by default it spares the database.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/postgres.sh
. "$root/tests/integration/shell/postgres.sh"
cd "$scratch" || exit 1

delay_syncs() { # MILLISECONDS
  PYTHONPATH=$root/tests/integration/harness quietly /usr/bin/python3 -B -c \
    "import pathlib, slow_disks; slow_disks.delay_syncs(pathlib.Path(), $1)"
}
cp "$build/tests/chaos/shim.so" . || fail 'the shim is not built'
truncate -s 4096 control
cat >slow-node <<END
#!/bin/sh
LD_PRELOAD=./shim.so ASAN_OPTIONS=verify_asan_link_order=0 KTH_CHAOS_SHIM=control exec "$kathikond" "\$@"
END
chmod +x slow-node
kathikond=./slow-node start_node node
quietly "$kathikon" enqueue w
mkdir spool
printf '{"id":"%032d","worker":"w"}\n' 1 >spool/1.jobs

delay_syncs 7000
KATHIKON_TIMEOUT=5m quietly unless_hung "$kathikon" relay --spool spool --exit-when-idle 1ms
! contains said 'the node did not respond in time' || fail "the relay gave up early: $(cat said)"
[ ! -e spool/1.jobs ] || fail "the job stays: $(cat said)"
passed 'the relay waits for a slow commit'

postgres_make "log_min_messages = warning"
postgres_start
postgres_database
quietly sql "SELECT kathikon_enqueue('w')"
KATHIKON_TIMEOUT=5m quietly unless_hung "$kathikon" relay --from '' --exit-when-idle 1ms
! contains said 'the node did not respond in time' || fail "the outbox relay gave up early: $(cat said)"
passed 'an outbox relay also waits, if the timeout is longer than the default'

delay_syncs 3600000
quietly sql "SELECT kathikon_enqueue('w')"
"$kathikon" relay --from '' 2>relay.log &
relay=$!
within 60 contains relay.log cluster_away || fail "the relay does not report the hung commit: $(cat relay.log)"
! grep idle-in-transaction postgres.log || fail 'PostgreSQL had to end the transaction'
kill "$relay"
stop_node node KILL
postgres_stop
passed 'by default, an outbox relay ends its transaction during a hung commit'
