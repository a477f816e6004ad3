#!/usr/bin/env bash
# Runs the setup page and the runbooks of the previous release verbatim against this build, because operators have copied their
# commands into scripts. The pages and the test that follows them both come from the released tree.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_find
cd "$root" || exit 1

release_extract "$scratch" docs tests
# The machines now have only the hash of the administrator's token. This line belongs to the test, and is on no page.
sed -i 's/| cmp - prod\/admin.token;/| cmp - <(kathikon --token-file prod\/admin.token token --hash);/' \
  "$scratch/tests/integration/machine/follow_history"
ln -s "$root/deploy" "$scratch/deploy"
KTH_BUILD=$build "$scratch/tests/integration/packaging/test_runbooks.sh" || fail "a command of release $version no longer works"
