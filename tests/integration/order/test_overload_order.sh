#!/usr/bin/env bash
# Tests that an NDJSON upload of several commands keeps its order in an overloaded cluster, through the leader and through a follower.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

env "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" PYTHONPATH="$root/tests/integration/harness" \
  /usr/bin/python3 -B "$root/tests/integration/order/overload_order.py" || fail 'see above'
