#!/usr/bin/env bash
# Checks the changelog's order and dates.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

sed -n 's/^## //p' CHANGELOG.md >"$scratch/sections"
! grep -vE '^[0-9]+[.][0-9]+[.][0-9]+( [(]unreleased[)])?$' "$scratch/sections" ||
  fail 'a heading of the changelog must be only a version: put a date below it, and move other sections to docs/'
sort -crV "$scratch/sections" || fail 'the changelog does not list the newest release first'
sed '/^## /,$d' CHANGELOG.md | matches 'io_uring = no' || fail 'the warning about io_uring is not at the top of the changelog'
passed 'the changelog begins with the warning and the newest release'

while read -r version commit; do
  day=$(TZ=UTC git log -1 --date=short-local --format=%cd "$commit") ||
    fail "cannot read commit $commit: in a shallow clone, run git fetch --unshallow"
  grep -A2 -xF "## $version" CHANGELOG.md | matches "^Released on ${day}[.]\$" ||
    fail "the changelog needs the heading '## $version', and below it 'Released on $day.'"
done < <(tests/releases/build --list)
passed 'each release has the date of its commit'
