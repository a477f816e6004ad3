#!/usr/bin/env bash
# Runs the tests in cluster/ against three nodes and a fourth that joins. Arguments select tests, such as test_bulk_actions or
# test_bulk_actions.RunsTest.test_x.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root/tests/integration/http/cluster" || exit 1

[ $# -gt 0 ] || set -- discover
env "$mark=1" KTH_BUILD="$build" KTH_CLUSTER="$scratch" PYTHONPATH=..:../../harness \
  /usr/bin/python3 -B -W error -c 'import suite; suite.run()' "$@" 2>&1 || fail 'see above'
