# Creates a small git repository for the tests of the checks themselves, and makes it the current directory.
# shellcheck shell=bash source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
unset MAKEFLAGS MAKEOVERRIDES MFLAGS MAKELEVEL VARIANT BUILD DEVELOPER BASE MINUTES ONLY V KTH_BUILD KTH_LINT_FILES
export HOME=$scratch XDG_CACHE_HOME=$scratch/cache XDG_CONFIG_HOME=$scratch/config GIT_CONFIG_GLOBAL=$scratch/gitconfig
project="$scratch/a project" out=$scratch/out
git config --global user.name test && git config --global user.email test@example.org && git init -q -b main "$project" || exit 1
cd "$project" || exit 1
echo /build/ >.gitignore

# take PATH...: copies these files of the real tree into the project.
take() {
  (cd "$root" && cp --parents "$@" "$project") || fail "cannot copy $*"
}

# write PATH LINE...: creates an executable file.
write() {
  printf '%s\n' "${@:2}" | install -D /dev/stdin "$1"
}

commit() {
  git add --all && git commit -q --allow-empty -m change
}

# Both functions keep the command's output in $out.
succeeds() {
  "$@" >"$out" 2>&1 || fail "$* failed: $(cat "$out")"
}
fails() {
  ! "$@" >"$out" 2>&1 || fail "$* succeeded: $(cat "$out")"
}

# expect_ran WORDS: fails unless exactly these words were appended to $RAN since the last call.
export RAN=$scratch/ran
: >"$RAN"
expect_ran() {
  [ "$(xargs <"$RAN")" = "$1" ] || fail "expected '$1' to run, but '$(xargs <"$RAN")' ran: $(cat "$out")"
  : >"$RAN"
}

# Gives the project the real makefiles, without packages, libraft or releases.
take_makefiles() {
  take Makefile tests/{check.mk,slow.mk,bench/bench.mk,run.sh,report.sh,support/skips}
  for script in deploy/{install-deps,libraft} tests/releases/build; do write "$script" '#!/bin/sh'; done
  mkdir -p client/include/kathikon && touch client/include/kathikon/kathikon.h
}
