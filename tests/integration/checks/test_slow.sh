#!/usr/bin/env bash
# Tests how tests/slow.sh orders, records and resumes the slow checks.
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Other shells expand the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take tests/slow.sh
write check '#!/bin/sh' 'echo "$1$SOAK_MINUTES" >>"$RAN"' '[ ! -e "$HOME/$1" ] || . "$HOME/$1"'
commit
write tests/slow.txt "recent  $(git rev-parse HEAD)  often  ./check recent" 'first  never  often  ./check first' \
  'second  0123456789ab  often  ./check second'
commit
echo code >code && commit

succeeds tests/slow.sh --stale
expect_text "$out" 'run make check-slow: first second'
! contains "$out" recent || fail 'a recent check is called stale'

echo 'kill -TERM 0' >"$HOME/second"
fails setsid -w tests/slow.sh build/slow
expect_ran 'first second'
echo 'echo input >crash; exit 1' >"$HOME/second"
fails tests/slow.sh build/slow
expect_ran 'second recent'
expect_text "$out" 'to repeat: make check-slow ONLY=second'
expect_text build/slow/second.patch +input
passed 'the stalest check runs first, an interrupted run resumes, and a failure stops no other check'

rm "$HOME/second"
commit
echo 'exit 1' >>check
SOAK_MINUTES=1 succeeds tests/slow.sh build/slow
expect_ran second
expect_text "$out" '1 passed, 0 failed, 2 skipped'
expect_text "$out" 'uncommitted changes were not checked'
git checkout -q check
succeeds tests/slow.sh --stale
[ ! -s "$out" ] || fail "nothing is stale, but: $(cat "$out")"
passed 'committing the passes keeps them, and neither uncommitted changes nor settings reach a check'

sed -i 's|./check first|& longer|' tests/slow.txt
fails tests/slow.sh build/slow
commit
succeeds env GIT_DIR="$project/.git" tests/slow.sh build/slow
expect_ran first
git symbolic-ref -q HEAD || fail "the caller's repository has left its branch"
succeeds env GIT_DIR="$scratch/hooked" KTH_BUILD="$build" bash "$root/tests/integration/checks/project.sh"
[ ! -e "$scratch/hooked" ] || fail "a test has written to the caller's repository"
passed "a changed command runs again, and a git hook's variables reach neither a check nor a test"

echo more >>code
for _ in {1..75}; do commit; done
succeeds tests/slow.sh build/slow first
expect_ran first
succeeds tests/slow.sh --stale
expect_text "$out" 'run make check-slow: recent second'
fails tests/slow.sh build/slow third
expect_text "$out" "there is no check 'third'"
passed 'new commits make the checks stale again'

echo 'echo "MISSING: a program"' >"$HOME/second"
fails tests/slow.sh build/slow second
expect_text "$out" '0 passed, 1 failed, 0 skipped'
git diff -U0 tests/slow.txt | matches '^+second' && fail 'a check with a missing part is recorded'
echo 'echo "SKIPPED: a part"' >"$HOME/second"
succeeds tests/slow.sh build/slow second
expect_text "$out" '0 passed, 0 failed, 1 skipped'
expect_text tests/slow.txt '-skipped  often  ./check second'
succeeds tests/slow.sh build/slow
expect_ran 'second second recent second'
rm "$HOME/second"
succeeds tests/slow.sh build/slow
succeeds tests/slow.sh build/slow
expect_ran second
passed 'a missing part fails a check, a skipped part is recorded, and either check runs again until it passes'

write tests/slow.txt 'release  never  release  ./check release' 'part  never  docs/a,docs/b  ./check part'
commit
succeeds tests/slow.sh --stale
[ ! -s "$out" ] || fail "CI warns about a check that is due only before a release: $(cat "$out")"
succeeds tests/slow.sh build/slow
expect_ran 'release part'
write docs/other text && commit
succeeds tests/slow.sh build/slow
expect_ran release
write docs/b text && commit
succeeds tests/slow.sh build/slow
expect_ran 'part release'
passed 'a check with a subject runs again only after that subject has changed'

cd "$root" || exit 1
while read -r path; do
  [ -e "$path" ] || fail "tests/slow.txt names the unknown path $path"
done < <(awk '/^[a-z]/ && $3 !~ /^(often|release)$/ { print $3 }' tests/slow.txt | tr , '\n')
make -pq help >"$scratch/rules"
targets=$(sed -nE 's/^[^#]* make(( [a-z][a-z0-9-]*)+)( .*|$)/\1/p' tests/slow.txt)
for target in ${targets:?}; do
  grep -q "^$target:" "$scratch/rules" || fail "tests/slow.txt names the unknown target $target"
done
passed 'the paths and targets of tests/slow.txt exist'
