#!/usr/bin/env bash
# Checks the changelog's order and dates, and that links to the headings of any release's changelog still lead to their text.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1
moved_to=docs/runbooks/older-releases.md

# Prints the anchors that GitHub gives the headings on stdin.
anchors() { sed -n 's/^##* //p' | tr 'A-Z ' 'a-z-' | tr -cd 'a-z0-9_\n-'; }

sed -n 's/^## //p' CHANGELOG.md | sed '$ { /^Moved sections$/d; }' >"$scratch/sections"
! grep -vE '^[0-9]+[.][0-9]+[.][0-9]+( [(]unreleased[)])?$' "$scratch/sections" ||
  fail "a heading of the changelog must be only a version: put a date below it, and move other sections to $moved_to"
sort -crV "$scratch/sections" || fail 'the changelog does not list the newest release first'
sed '/^## /,$d' CHANGELOG.md | matches 'io_uring = no' || fail 'the warning about io_uring is not at the top of the changelog'
passed 'the changelog begins with the warning and the newest release'

while read -r version commit; do
  day=$(TZ=UTC git log -1 --date=short-local --format=%cd "$commit") ||
    fail "cannot read commit $commit: in a shallow clone, run git fetch --unshallow"
  grep -A2 -xF "## $version" CHANGELOG.md | matches "^Released on ${day}[.]\$" ||
    fail "the changelog needs the heading '## $version', and below it 'Released on $day.'"
  git show "$commit:CHANGELOG.md" | anchors >>"$scratch/released"
done < <(tests/releases/build --list)
passed 'each release has the date of its commit'

grep -qx kathikon_compat "$scratch/released" || fail 'did not find the headings of the releases'
while read -r anchor; do
  grep -qE "<a id=\"$anchor\"></a>\[[^]]+\]\($moved_to#$anchor\)" CHANGELOG.md ||
    fail "a release has CHANGELOG.md#$anchor, so keep that heading, or an anchor with a link to $moved_to#$anchor"
  anchors <"$moved_to" | matches "^$anchor\$" || fail "the changelog links to $moved_to#$anchor, so keep that heading"
done < <(comm -23 <(sort -u "$scratch/released") <(anchors <CHANGELOG.md | sort -u))
passed "every heading of a release's changelog still leads to its text"
