#!/usr/bin/env bash
# Tests that the relay waits for a slow commit as long as KATHIKON_TIMEOUT allows.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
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
stop_node node KILL
passed 'the relay waits for a slow commit'
