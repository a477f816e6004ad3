#!/usr/bin/env bash
# Runs the worker conformance suite for every runtime. Arguments are passed to rig.py to select runtimes and rows.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
speed_up_runtimes
cd "$root" || exit 1

in_own_session "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" /usr/bin/python3 -B tests/integration/workers/rig.py "$@" || fail 'see above'
