#!/usr/bin/env bash
# Tests the order of bulk actions on a random workload, through each interface. The arguments are those of random_actions.py.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root/tests/integration/order" || exit 1

env "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" PYTHONPATH="$root/tests/integration/harness":"$root/client/python" \
  /usr/bin/python3 -B random_actions.py "$@" 2>&1 || fail 'see above'
