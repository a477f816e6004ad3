#!/usr/bin/env bash
# Runs the conformance suite of each release against today's packages and node.
#
#   tests/integration/compat/test_released_rows.sh [VERSION [ARGUMENT...]]   the arguments are those of that release's rig.py
#   tests/integration/compat/test_released_rows.sh quick                     the first rows of the newest release, for Python
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
speed_up_runtimes
cd "$root" || exit 1
suite=tests/integration/workers

# rows_pass VERSION [ARGUMENT...]
rows_pass() {
  local tree=$scratch/$1 commit options=()
  commit=$(tests/releases/build --list | awk -v version="$1" '$1 == version { print $2 }')
  mkdir "$tree"
  git archive "$commit" tests | tar -x -C "$tree" || fail "cannot read release $1: in a shallow clone, run git fetch --unshallow"
  cp -r client deploy "$tree"
  # The suite compiles its Go programs inside the package's module, whose path was shorter before 0.4.0.
  git show "$commit:client/go/go.mod" >"$tree/client/go/go.mod"
  # These two rows expect a wrong result, which 0.4.0 corrected: a bad response discarded a healthy job.
  [ "$1" != 0.3.0 ] || git show "$commit:$suite/rows.json" |
    jq 'map(select(.name | IN("end refused", "a job unreadable") | not))' >"$tree/$suite/rows.json"
  # This row expects that an outage costs an attempt, which 0.6.0 corrected.
  [ "$1" != 0.5.0 ] || git show "$commit:$suite/rows.json" | jq 'map(select(.name != "lease presumed lost"))' >"$tree/$suite/rows.json"
  # A suite without the harness does not reserve its node's port.
  [ -e "$tree/tests/integration/harness/harness.py" ] || { pick_port && options=(--port "$port"); }
  in_own_session -C "$tree" "$mark=1" KTH_BUILD="$build" TMPDIR="$scratch" /usr/bin/python3 -B "$suite/rig.py" "${options[@]}" \
    "${@:2}" || failed=1
}

if [ "$*" = quick ]; then
  read -r version commit < <(tests/releases/build --list | tail -n 1)
  mapfile -t rows < <(git show "$commit:$suite/rows.json" | jq -r 'map(select(.waits | not))[:3][].name')
  rows_pass "$version" --runtime python "${rows[@]}"
elif [ $# -gt 0 ]; then
  rows_pass "$@"
else
  # The language packages exist since 0.3.0.
  for version in $(tests/releases/build --since 0.3.0); do rows_pass "$version"; done
fi
