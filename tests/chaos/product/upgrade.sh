#!/usr/bin/env bash
# Runs upgrade.py in a tree that has today's tests, but the packages and programs of the previous release.
#
#   tests/chaos/product/upgrade.sh [COMMIT]
#
# The packages come from COMMIT, by default the release's.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../integration/shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_build
cd "$root" || exit 1

commit=${1:-$commit}
release_extract "$scratch" client
cp -r --parents tests/chaos/product tests/integration/{harness,workers} tests/support "$scratch"
product=$scratch/tests/chaos/product
installed=$scratch/build/release
mkdir -p "$installed/tests/chaos" "$scratch/run"
ln -s "$release/bin/kathikon" "$release/sbin/kathikond" "$installed"
cp "$build/tests/chaos/shim.so" "$installed/tests/chaos" || fail "run make ${build#"$root"/}/tests/chaos/shim.so first"

# The shell is process 1 of the namespace, and reaps orphans.
env -C "$scratch/run" "$mark=1" KTH_BUILD="$installed" unshare --map-root-user --net --pid --mount-proc --kill-child \
  sh -c 'ip link set lo up && "$@"; exit' sh /usr/bin/python3 -B "$product/upgrade.py" "$build" || fail "the upgrade from $version"
passed "the workers and producers of $version ran throughout the upgrade"
