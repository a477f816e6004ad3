#!/usr/bin/env bash
# Runs the conformance suite of the previous release against today's node. The further arguments are those of that release's rig.py.
#
#   tests/integration/compat/test_released_rows.sh released [ARGUMENT...]   with the release's packages, library and CLI
#   tests/integration/compat/test_released_rows.sh core [ARGUMENT...]       the same, with only a few rows for each kind of request
#   tests/integration/compat/test_released_rows.sh current [ARGUMENT...]    with today's clients, as after an application has upgraded them
#   tests/integration/compat/test_released_rows.sh quick                    the first rows of `current`, for Python
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
speed_up_runtimes
release_find
cd "$root" || exit 1
tree=$scratch/tree
suite=$tree/tests/integration/workers
mkdir "$tree"
release_extract "$tree" tests

# omit PATTERN: removes the rows whose names match.
omit() {
  local file
  for file in "$suite"/*rows.json; do
    jq --arg omitted "$1" 'map(select(.name | test($omitted) | not))' "$file" >"$scratch/rows" || fail "cannot read $file"
    mv "$scratch/rows" "$file"
  done
}
omit '^unknown name, after the raise$' # It holds a level below the floor.

use_released_clients() {
  release_build
  release_extract "$tree" client deploy
  mkdir -p "$tree/build/release"
  ln -s "$release/include" "$tree/build"
  ln -s "$kathikond" "$build/flags" "$release/bin/kathikon" "$release/lib/libkathikon.a" "$tree/build/release"
  build=$tree/build/release
}

if [ "$*" = quick ]; then
  mapfile -t rows < <(jq -r 'map(select(.waits | not))[:3][].name' "$suite/rows.json")
  set -- current --runtime python "${rows[@]}"
fi
case ${1:-} in
released) use_released_clients ;;
core)
  use_released_clients
  mapfile -t rows < <(jq -r '.[].name' "$suite/management_rows.json")
  set -- "$@" "${rows[@]}" plain 'odd text' 'prefetch, slow after quick' 'claims, leader killed' 'session ended' 'discovered queues' \
    'kill -9' cancel quiet stop 'SIGTERM, grace over' 'unknown name' 'results, too large' 'batch filled twice' \
    'member adds to its batch' 'step, after a cancel' 'full, steps' 'pools, limits' 'traces in the spool' 'an invalid job, a full queue'
  ;;
current)
  cp -r client deploy "$tree"
  omit '^$' # Matches the rows that test a behavior that was removed on purpose.
  ;;
*) fail 'the first argument must be released, core, current or quick' ;;
esac
in_own_session -C "$tree" "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" /usr/bin/python3 -B "$suite/rig.py" "${@:2}" || fail 'see above'
