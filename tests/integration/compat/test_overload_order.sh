#!/usr/bin/env bash
# Tests that pipelined enqueues keep their order in an overloaded cluster, during and after an upgrade from release 0.6.0.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose 0.6.0

PYTHONPATH=$root/tests/integration/harness /usr/bin/python3 -B "$root/tests/integration/compat/overload_order.py" "$release/bin" "$scratch" ||
  fail 'see the error above'
