#!/usr/bin/env bash
# Runs the setup page and the runbooks of a release verbatim against this build, because operators have copied their commands
# into scripts. The pages and the test that follows them both come from the released tree.
#
#   tests/integration/compat/test_released_runbooks.sh [VERSION]      0.4.0 or later; the default is each in turn
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose "${1:-}" 0.4.0
cd "$root" || exit 1

commit=$(tests/releases/build --list | awk -v version="$version" '$1 == version { print $2 }')
git archive "$commit" docs tests | tar -x -C "$scratch" ||
  fail "cannot read the release's commit $commit: in a shallow clone, run git fetch --unshallow"
# The simulated disks must hold the files of every --rejoin, which 0.4.0 overwrote.
sed -i 's/size=100m/size=140m/' "$scratch/tests/integration/machine/network"
ln -s "$root/deploy" "$scratch/deploy"
KTH_BUILD=$build "$scratch/tests/integration/packaging/test_runbooks.sh" || fail "a command of release $version no longer works"
