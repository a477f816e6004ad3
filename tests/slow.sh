#!/usr/bin/env bash
# Runs the slow checks that tests/slow.txt lists, and records each pass in that file. `make check-slow` calls this script.
#
#   tests/slow.sh DIRECTORY [NAME...]   runs those checks, or all, on the last commit, in a clean checkout under DIRECTORY
#   tests/slow.sh --stale               warns about the `often` checks that have not passed recently, and always succeeds
#
# The stalest check runs first. A check that has passed on this code is skipped, so an interrupted run resumes. If MINUTES is set,
# no check starts after that many minutes.
#
# A check that omits a part has not passed, so the next run repeats it. If the check prints "MISSING: ", it fails, as in CI. If it
# prints "SKIPPED: " for a part that cannot be installed, it is recorded as COMMIT-skipped.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 2
list=tests/slow.txt
stale_commits=75
never=1000000
# In a git hook, these variables would direct the commands for the checkout to the contributor's repository.
# shellcheck disable=SC2046 # The output is a list of names.
unset $(git rev-parse --local-env-vars 2>/dev/null)

die() {
  printf 'check-slow: %s\n' "$*" >&2
  exit 2
}

# has_command COMMIT COMMAND: succeeds if the list has this command at that commit.
has_command() {
  grep -qxF -- "$2" <(git show "$1:$list" 2>/dev/null | sed -E 's/^([^ ]+ +){3}//')
}

# age RECORD DUE COMMAND: prints how many commits separate the record from HEAD, which is 0 only for a pass of the same code and command.
# If DUE lists paths, only their code counts.
age() {
  local commit=${1%-skipped} subject=(.)
  [[ $2 != */* ]] || IFS=, read -ra subject <<<"$2"
  if ! git rev-parse -q --verify "$commit^{commit}" >/dev/null 2>&1; then
    echo "$never"
  elif git diff --quiet "$commit" HEAD -- "${subject[@]}" ":!$list"; then
    if [ "$commit" = "$1" ] && has_command "$1" "$3"; then echo 0; else echo 1; fi
  else
    git rev-list --count "$commit...HEAD"
  fi
}

# Prints AGE NAME DUE COMMAND for each check, the stalest first.
checks() {
  local name commit due command
  grep -vE '^(#|$)' "$list" | while read -r name commit due command; do
    echo "$(age "$commit" "$due" "$command") $name $due $command"
  done | sort -s -k 1,1nr
}

# Updates the checkout to $head. It keeps the build directory only for the same commit, so that no old result counts as a pass.
check_out() {
  [ "$(git --git-dir="$tree/.git" rev-parse HEAD 2>/dev/null)" = "$head" ] || {
    rm -rf -- "$tree" && git clone -q --shared --no-checkout . "$tree"
  } && git -C "$tree" checkout -q --force --detach "$head" && git -C "$tree" clean -qfd
}

# run_check NAME COMMAND: runs the command in the checkout, and records the result unless it fails. Sets skips to the omitted parts.
run_check() {
  local patch=$directory/$1.patch code
  has_command "$head" "$2" || die "the command of $1 has changed; commit $list first"
  check_out || die "cannot check out $head in $tree"
  echo "== $1: $2"
  (cd "$tree" && bash -o pipefail -ec "${2:?the row has no command}") </dev/null {lock}<&- 2>&1 | tee -i "$directory/$1.log"
  code=$?
  # A check may write sources, such as a fuzzer's failing input or the new seed of a plant.
  git -C "$tree" add --all && git -C "$tree" diff --cached --binary >"$patch"
  if [ -s "$patch" ]; then notes+=("$1 changed files; to keep the changes, run: git apply $patch"); else rm -f "$patch"; fi
  skips=$(grep -aE '^(SKIPPED|MISSING): ' "$directory/$1.log" | sort -u)
  [ -z "$skips" ] || notes+=("$1 has not passed, because it omitted these parts:" "$skips")
  [ "$code" -eq 0 ] && ! grep -q '^MISSING: ' <<<"$skips" && sed -i -E "s/^($1 +)[^ ]+ +/\1${head:0:12}${skips:+-skipped}  /" "$list"
}

if [ "${1:-}" = --stale ]; then
  stale=$(checks | awk -v limit="$stale_commits" '$1 >= limit && $3 == "often" { print $2 }' | xargs)
  [ -z "$stale" ] || echo "WARNING: these slow checks have not passed in the last $stale_commits commits; run make check-slow: $stale"
  exit 0
fi

[ $# -gt 0 ] || die "usage: $0 DIRECTORY [NAME...] | --stale"
[[ ${MINUTES:-1} =~ ^[1-9][0-9]{0,5}$ ]] || die "MINUTES must be a positive whole number, not '$MINUTES'"
head=$(git rev-parse HEAD) || die 'the slow checks need a git clone'
directory=$1 tree=$1/tree minutes=${MINUTES:-$never}
shift
mapfile -t rows < <(checks)
names=$(printf '%s\n' "${rows[@]}" | cut -d ' ' -f 2 | xargs)
for name; do [[ " $names " == *" $name "* ]] || die "there is no check '$name'; the checks are: $names"; done
mkdir -p "$directory" && exec {lock}<"$directory" || exit 2
flock -n "$lock" || die "another run is using $directory"
# The caller's settings could shorten a check, which would then be recorded as a full pass.
unset MAKEFLAGS MAKEOVERRIDES MFLAGS MAKELEVEL BUILD VARIANT ONLY MINUTES N SIM_SEED CHAOS_SEED FUZZ_SECONDS LANGUAGES \
  KTH_BUILD KTH_LINT_FILES "${!EXPLORE_@}" "${!SOAK_@}"
trap 'echo "check-slow: interrupted; run it again to resume"; exit 130' INT TERM

passed=0 failed=0 skipped=0 notes=()
[ -z "$(git status --porcelain -- . ":!$list")" ] || notes+=('WARNING: your uncommitted changes were not checked')
for row in "${rows[@]}"; do
  read -r commits name _ command <<<"$row"
  [ $# -eq 0 ] || [[ " $* " == *" $name "* ]] || continue
  if [ "$commits" -eq 0 ]; then
    skipped=$((skipped + 1))
    notes+=("$name has already passed on this code")
  elif [ "$SECONDS" -ge $((minutes * 60)) ]; then
    skipped=$((skipped + 1))
    notes+=("$name is left for the next run")
  elif run_check "$name" "$command"; then
    if [ -n "$skips" ]; then skipped=$((skipped + 1)); else passed=$((passed + 1)); fi
  else
    failed=$((failed + 1))
    notes+=("FAILED: $name (see $directory/$name.log)" "  to repeat: make check-slow ONLY=$name")
  fi
done
git diff --quiet HEAD -- "$list" || notes+=("Commit $list, which records the results.")
printf '%s\n' "${notes[@]}" "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ]
