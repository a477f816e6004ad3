#!/usr/bin/env bash
# Runs the scenarios of upgrade.py, by default both, with the programs and packages of the previous release and of this tree.
#
#   tests/chaos/product/upgrade.sh [raise] [roll_back]
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../integration/shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
speed_up_runtimes
release_build
cd "$root" || exit 1
[ $# -gt 0 ] || set -- raise roll_back

old=$scratch/old
mkdir -p "$old/build/release"
release_extract "$old" client tests/chaos/product tests/integration/{harness,workers} tests/support
ln -s "$release/bin/kathikon" "$release/sbin/kathikond" "$old/build/release"

for scenario; do
  installed=$scratch/$scenario/installed
  mkdir -p "$installed/tests/chaos"
  cp "$build/tests/chaos/shim.so" "$installed/tests/chaos" || fail "run make ${build#"$root"/}/tests/chaos/shim.so first"
  # The shell is process 1 of the namespace, and reaps orphans.
  env -C "$scratch/$scenario" "$mark=1" KTH_BUILD="$installed" unshare --map-root-user --net --pid --mount-proc --kill-child \
    sh -c 'ip link set lo up && "$@"; exit' sh /usr/bin/python3 -B "$root/tests/chaos/product/upgrade.py" "$scenario" "$old" "$build" ||
    fail "the upgrade from $version, in the scenario $scenario"
  passed "the upgrade from $version, in the scenario $scenario"
done
