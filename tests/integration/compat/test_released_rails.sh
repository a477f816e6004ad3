#!/usr/bin/env bash
# The previous release's gem enqueues Active Jobs and runs them part of the way. Today's gem must finish them, with their saved steps,
# cursors and counters.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
speed_up_runtimes
release_find
release_extract "$scratch" client/ruby/lib
start_node node
cd "$scratch" || exit 1
export KTH_TIME_FACTOR=$factor
unless_hung ruby -Iclient/ruby/lib "$root/tests/integration/compat/released_rails.rb" begin "$version" || fail "release $version did not begin its jobs"
unless_hung ruby -I"$root/client/ruby/lib" "$root/tests/integration/compat/released_rails.rb" finish || fail "the jobs of release $version"
passed "the Active Jobs of release $version finish"
