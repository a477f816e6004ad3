#!/usr/bin/env bash
# Runs upgrade.py in a tree that has today's tests, but the packages and programs of an earlier release.
#
#   tests/chaos/product/upgrade.sh [VERSION [COMMIT]]
#
# The default is each release that has the features that the test uses. The packages come from COMMIT, by default the release's.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../integration/shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose "${1:-}" 0.4.0
cd "$root" || exit 1

commit=${2:-$(tests/releases/build --list | awk -v version="$version" '$1 == version { print $2 }')}
git archive "$commit" client | tar -x -C "$scratch" || fail "cannot read commit $commit"
cp -r --parents tests/chaos/product tests/integration/{harness,workers} tests/support "$scratch"
product=$scratch/tests/chaos/product
installed=$scratch/build/release
mkdir -p "$installed/tests/chaos" "$scratch/run"
ln -s "$release/bin/kathikon" "$release/sbin/kathikond" "$installed"
cp "$build/tests/chaos/shim.so" "$installed/tests/chaos" || fail "run make ${build#"$root"/}/tests/chaos/shim.so first"

# In 0.4.0, Go has no pools, and JavaScript hides the lease token. The test needs neither.
if [ "$version" = 0.4.0 ]; then
  sed -i '/QueueConcurrency/d' "$product/agents/go.go"
  sed -i '/import {leaseOf}/d; s/leaseOf(job)\.token/0/' "$product/agents/javascript.mjs"
fi

# The shell is process 1 of the namespace, and reaps orphans.
env -C "$scratch/run" "$mark=1" KTH_BUILD="$installed" unshare --map-root-user --net --pid --mount-proc --kill-child \
  sh -c 'ip link set lo up && "$@"; exit' sh /usr/bin/python3 -B "$product/upgrade.py" "$build" || fail "the upgrade from $version"
passed "the workers and producers of $version ran throughout the upgrade"
