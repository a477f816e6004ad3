#!/usr/bin/env bash
# Selects and runs the linters and tests that a change concerns. `make check-changed` calls this script.
#
#   tests/changed.sh MAKE [OPTION...]   runs the selected tests with that command
#   tests/changed.sh --lint             checks that tests/areas.txt covers every file, and that its patterns and the guards match tests
#
# The guards are the tests that "Add something" in CONTRIBUTING.md names. A change to the file where a row of that table starts selects
# the row's guards, in addition to the tests of the file's area.
#
# The change is the difference between the working tree and its merge base with BASE, which defaults to the upstream branch, or else
# to main. KTH_TESTS lists the names of all tests, and KTH_BUILD is the build directory.
# shellcheck disable=SC2053 # The unquoted words are patterns.
set -ufo pipefail
cd "$(dirname "$0")/.." || exit 2
areas=tests/areas.txt
build=${KTH_BUILD:-build/release}
read -ra tests <<<"${KTH_TESTS:?run this script with make check-changed}"
mapfile -t rows < <(grep -vE '^(#|$)' "$areas")

# Prints "PATH TEST" for each guard, where PATH is the first path in the column "Start with", or else "-". The text after the table
# belongs to the first row.
read_guards() {
  awk '/^## / { is_inside = $0 == "## Add something" }
    !is_inside { next }
    { path = first }
    /^[|]/ {
      split($0, cells, "|")
      path = match(cells[3], /`[^` ]+\/[^` ]+`/) ? substr(cells[3], RSTART + 1, RLENGTH - 2) : "-"
      if (++row == 3) first = path
    }
    { for (i = split($0, parts, "`"); i > 0; i--) if (parts[i] ~ /^test_[a-z0-9_.]+$/) print path, parts[i] }' CONTRIBUTING.md
}
mapfile -t guards < <(read_guards)

die() {
  printf 'check-changed: %s\n' "$*" >&2
  exit 2
}

# find_row PATH: sets `row` to the first row that covers the path, and fails if there is none.
find_row() {
  for row in "${rows[@]}"; do [[ $1 != ${row%% *} ]] || return 0; done
  row=
  return 1
}

# matching PATTERN...: prints the tests whose names end with one of the patterns. A script matches with any argument.
matching() {
  local pattern test
  for pattern; do
    for test in "${tests[@]}"; do
      if [[ /$test == */$pattern || /${test%@*} == */$pattern ]]; then echo "$test"; fi
    done
  done
}

# tests_for PATH: prints the test that this file is, or else the tests of its area and the scripts that name it. Also prints its guards.
tests_for() {
  local patterns=() guard
  for guard in "${guards[@]}"; do [[ $1/ != "${guard% *}"/* ]] || matching "${guard#* }"; done
  [[ $1 != tests/* ]] || ! matching "${1%.c}" | grep . || return 0
  find_row "$1" && read -ra patterns <<<"${row//\{dir\}/${1%/*}}"
  [[ $1 != */* ]] || mapfile -t -O "${#patterns[@]}" patterns < <(git grep -lF -e "$1" -- 'tests/integration/*/test_*.sh')
  matching "${patterns[@]:1}"
}

# Prints the problems of the table.
lint() {
  local path pattern patterns
  local -A used=()
  while IFS= read -r -d '' path; do
    if find_row "$path"; then used[$row]=1; else echo "no row covers $(dirname "$path")"; fi
  done < <(git ls-files -z -co --exclude-standard)
  for row in "${rows[@]}"; do
    read -r path patterns <<<"$row"
    [ -n "${used[$row]:-}" ] || echo "the row $path covers no file"
    for pattern in $patterns; do
      [ -n "$(matching "${pattern//\{dir\}/*}")" ] || echo "no test matches $pattern"
    done
  done
}

# Prints the problems of the guards.
lint_guards() {
  local guard
  [ ${#guards[@]} -gt 0 ] || echo 'the section "Add something" names no test'
  for guard in "${guards[@]}"; do
    [ -e "${guard% *}" ] || echo "the row that names ${guard#* } does not start with the path of an existing file"
    [ -n "$(matching "${guard#* }")" ] || echo "no test matches ${guard#* }"
  done
}

if [ "${1:-}" = --lint ]; then
  [ -e .git ] || exec echo 'MISSING: this check needs a git clone'
  ! { lint | sed "s|^|$areas: |" && lint_guards | sed 's|^|CONTRIBUTING.md: |'; } | sort -u | grep .
  exit
fi

BASE=${BASE:-$(git rev-parse -q --verify '@{upstream}' 2>/dev/null || echo main)}
base=$(git merge-base "$BASE" HEAD) || die "cannot compare with '$BASE'; set BASE to a commit of this clone's history"
mapfile -d '' -t changed < <(git diff -z --name-only --no-renames "$base" -- && git ls-files -z -o --exclude-standard)
echo "check-changed: ${#changed[@]} files differ from $(git log -1 --format='%h (%s)' "$base"); BASE=COMMIT selects another commit"
[ ${#changed[@]} -gt 0 ] || exit 0

declare -A selected=()
for path in "${changed[@]}"; do
  for test in $(tests_for "$path"); do
    selected[$test]=1
    # Make does not know every file that a test reads, so only a pass after the change counts.
    [[ -e $path && $build/logs/$test.log -nt $path ]] || rm -f "$build/logs/$test.log"
  done
done
logs=()
for test in "${tests[@]}"; do
  if [[ -n ${selected[$test]:-} || ($test == lint/* && $test != lint/self_test) ]]; then logs+=("$build/logs/$test.log"); fi
done
# The linters read a header through its source file. If their own rules or very many files have changed, they read all files.
files=$(printf '%s\n' "${changed[@]}" "${changed[@]/%.h/.c}" | sort -u)
if [ ${#changed[@]} -gt 500 ] || grep -qE '^(\.clang-|tests/lint/)' <<<"$files"; then files=; fi
KTH_LINT_FILES=$files exec tests/report.sh "$@" -s "${logs[@]}"
