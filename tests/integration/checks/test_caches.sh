#!/usr/bin/env bash
# Tests that the caches of objects and releases are used, are optional, and never hide a change. The linters' self-test covers the
# analyzer's cache.
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Other programs expand the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take_makefiles
write "$scratch/system/limit.h" '#define LIMIT 1'
write node/a.c '#include <limit.h>' 'int f(int n);' 'int f(int n) { switch (n) {' 'case 0: n++; /* fall through */' 'default: return n + LIMIT; } }'
write node/embeds.c '__asm__(".section .rodata\n.incbin" " \"text\"\n.previous");'
echo before >text
write "$scratch/gcc" '#!/bin/sh' 'case $* in *node/a.c*) echo compiler >>"$RAN" ;; esac' 'exec gcc "$@"'

# Compiles a new copy of the project.
compile() {
  copy=$(mktemp -d -p "$scratch")
  cp -a . "$copy"
  find "$copy" "$scratch/system" -exec touch -d yesterday {} + # ccache does not store the results of very new files.
  sleep 1
  make -C "$copy" DEVELOPER=1 CC="$scratch/gcc" CPPFLAGS="-isystem $scratch/system" build/release/node/{a,embeds}.o
}

succeeds compile
expect_ran compiler
echo afterward >text
succeeds compile
expect_ran ''
contains "$copy/build/release/node/embeds.o" afterward || fail 'an embedded file is outdated'
XDG_CACHE_HOME=/dev/null/cache succeeds compile
expect_ran compiler
write "$scratch/system/limit.h" '#define LIMIT undeclared'
fails compile
write "$scratch/system/limit.h" '#define LIMIT 1'
write client/include/limit.h '#define LIMIT undeclared'
fails compile
rm client/include/limit.h
sed -i 's|fall through|a new remark|' node/a.c
fails compile
expect_text "$out" 'implicit-fallthrough'
passed 'another clone reuses an object, unless a header, a comment or an embedded file has changed'

object=(make CPPFLAGS="-isystem $scratch/system" build/release/node/a.o)
succeeds "${object[@]}"
fails "${object[@]}" DEVELOPER=1
passed 'an object from a plain make does not hide its warning from the checks'

# Commits a release that installs a file with this text, and selects it as version 1.
release() {
  write Makefile "install: ; echo build >>\"\$\$RAN\" && mkdir \$(DESTDIR) && echo $1 >\$(DESTDIR)/program"
  commit
  take tests/releases/build
  sed -i "s/^read -r version commit .*/version=1 commit=$(git rev-parse HEAD)/" tests/releases/build
}
# installs TEXT RAN: a new build directory gets the release with this text.
installs() {
  rm -rf build
  succeeds tests/releases/build
  expect_text build/releases/1/program "$1"
  expect_ran "$2"
}

: >"$RAN"
release first
installs first build
installs first ''
release second
installs second build
truncate -s -4 "$XDG_CACHE_HOME/kathikon/releases/1.tar.gz"
installs second build
XDG_CACHE_HOME=/dev/null/cache installs second build
passed 'a release is built again if its cached build is outdated, damaged or cannot be stored'

# runs_after TEXT COUNT: sets the input of a test that passes for "good", and checks how often the test has run so far.
runs_after() {
  mkdir -p inputs && echo "$1" >inputs/text
  if "$root/tests/support/unless-passed" inputs sh -c 'echo >>runs; eval "${ALSO:-}"; grep -q good inputs/text' >"$out"
  then [[ $1 == good* ]]; else [ "$1" = bad ]; fi ||
    fail "the result for '$1' is wrong"
  [ "$(wc -l <runs)" -eq "$2" ] || fail "after '$1', the test has not run $2 times"
}
export XDG_CACHE_HOME=$scratch/passes
runs_after good 1
runs_after good 1
runs_after bad 2
runs_after bad 3
runs_after 'good again' 4
touch -d '8 days ago' "$XDG_CACHE_HOME"/kathikon/passed/*
runs_after good 5
KTH_SEED=7 runs_after good 6
ALSO='echo "SKIPPED: a part"' runs_after 'good in part' 7
runs_after 'good in part' 8
ALSO='echo good >inputs/text' runs_after 'good until it was edited' 9
runs_after 'good until it was edited' 10
passed 'only a recent and complete pass with the same inputs is reused'
