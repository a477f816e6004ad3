#!/usr/bin/env bash
# Lints the changed files, and runs `make test` and each changed test. `make check-changed` calls this script.
#
#   tests/changed.sh MAKE [OPTION...]   runs the selected tests with that command
#
# A changed file of the tests that is not itself a test selects the scripts of its directory in tests/integration, or the tests of its
# kind, such as chaos/*. A change in client/LANGUAGE adds that package's rows and script, and a change in client/dashboard the
# dashboard's script. ONLY adds the tests whose names contain one of its shell patterns.
#
# The change is the difference between the working tree and its merge base with BASE, which defaults to the upstream branch, or else
# to main. KTH_TESTS, KTH_WIDE and KTH_LINTERS name all tests, the wide tests and the linters. KTH_BUILD is the build directory.
set -ufo pipefail
shopt -s extglob
cd "$(dirname "$0")/.." || exit 2
build=${KTH_BUILD:-build/release}
read -ra tests <<<"${KTH_TESTS:?run this script with make check-changed}"

die() {
  printf 'check-changed: %s\n' "$*" >&2
  exit 2
}

# add PATTERN: selects the tests that match the pattern, and fails if there is none. A script matches with any argument.
selected=()
add() {
  local test before=${#selected[@]}
  for test in "${tests[@]}"; do
    # shellcheck disable=SC2053 # The unquoted word is a pattern.
    if [[ $test == $1 || ${test%@*} == $1 ]]; then selected+=("$test"); fi
  done
  [ ${#selected[@]} -gt "$before" ]
}

BASE=${BASE:-$(git rev-parse -q --verify '@{upstream}' 2>/dev/null || echo main)}
base=$(git merge-base "$BASE" HEAD) || die "cannot compare with '$BASE'; set BASE to a commit of this clone's history"
mapfile -d '' -t changed < <(git diff -z --name-only --no-renames "$base" -- && git ls-files -z -o --exclude-standard)
echo "check-changed: ${#changed[@]} files differ from $(git log -1 --format='%h (%s)' "$base"); BASE=COMMIT selects another commit"

for pattern in ${ONLY:-}; do add "*$pattern*" || die "no test's name contains '$pattern'; the names are: ${tests[*]}"; done
for path in "${changed[@]}"; do
  IFS=/ read -r _ part topic _ <<<"$path"
  case $path in
  client/*/*) add "@(rows/$part|*/test_client_$part.sh@core|*/$part/test_$part.sh)" ;;
  *.md) ;;
  tests/integration/workers/!(test_*)) add rows/all ;;
  tests/integration/*) add "${path%.c}" || add "tests/integration/$topic/test_*" ;;
  tests/chaos/product/*) add 'product/*' ;;
  tests/sim/plant*) add plants ;;
  tests/*) add "${path%.c}" || add "$part/*" ;;
  esac
done

# The linters read a header through its source file. If their own rules or very many files have changed, they read all files, which
# would take the static analyzer too long.
files=$(printf '%s\n' "${changed[@]}" "${changed[@]/%.h/.c}" | sort -u)
read -ra linters <<<"${files:+${KTH_LINTERS/lint\/tidy/lint/analyzer}}"
if [ ${#changed[@]} -gt 500 ] || grep -qE '^(\.clang-|tests/lint/)' <<<"$files"; then
  files=
  read -ra linters <<<"$KTH_LINTERS"
fi

logs=()
for test in "${selected[@]}" "${linters[@]}"; do
  logs+=("$build/logs/$test.log")
  [[ " ${KTH_WIDE:-} " != *" $test "* ]] || has_wide_test=1
done
[ -z "${has_wide_test:-}" ] || deploy/install-deps --wide || exit
KTH_LINT_FILES=$files exec tests/report.sh "$@" -s "${logs[@]}" run-test
