#!/usr/bin/env bash
# Checks that the pages in docs/reference are current and complete, and that the pages which releases name still exist.
# Also runs the examples of the HTTP page.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1

docs/generate.py --check || fail 'a generated table is out of date'
passed 'the generated tables are current'

# expect_listed PAGE: each line of stdin appears in the page as code. This also catches a row that the generator fails to parse.
expect_listed() {
  local name count=0
  while read -r name; do
    grep -qF -- "\`$name\`" "docs/reference/$1" || fail "docs/reference/$1 does not list $name"
    count=$((count + 1))
  done
  [ "$count" -ge 10 ] || fail "found only $count names to look for in docs/reference/$1"
}

for name in new old; do
  start_node "$name"
  quietly "$kathikon" --timeout "$((30 * factor))s" cluster wait
done
new=${node_http[new]} http=${node_http[old]}

expect_listed configuration.md < <("$kathikond" --help | sed -n '/^Settings/,$s/^  --\([a-z_]*\)$/\1/p')
expect_listed errors.md < <(grep -oE 'X\(ERR_\w+' raft_fsm/base/status.h | sed 's/X(/KTH_/')
expect_listed errors.md < <(sed -n 's/^ *- urn:kathikon://p' rpc/api/openapi.yaml)
expect_listed jobs.md < <({ "$kathikon" enqueue --help && "$kathikon" queues set --help; } |
  sed -n '/^flags:/,/^$/s/^  \(--[a-z-]*\).*/\1/p' | grep -vxE -- '--(args-file|spool|jsonl)')
# The page writes `cron list` and `cron show` as `cron` (`list`, `show`).
# shellcheck disable=SC2016 # The backticks are Markdown.
diff <("$kathikon" --help | sed -n '1,/^global flags:/s/^  \([a-z]\+\( [a-z-]\+\)\?\)  .*/\1/p') \
  <(sed -n '/<!-- commands/,/<!-- end/p' docs/reference/cli.md | grep -oP '`\w+`( \(.*?\))?' | tr -d '`(),' |
    awk 'NF == 1; { for (i = 2; i <= NF; i++) print $1, $i }') || fail 'docs/reference/cli.md does not list the commands of kathikon --help'
passed 'the pages list every setting, error code, job option and command'

while read -r page; do
  grep -qF "](${page#docs/})" docs/README.md || fail "docs/README.md does not link to $page"
done < <(find docs -name '*.md' ! -path docs/README.md ! -path 'docs/runbooks/*')
passed 'the index links to every page'

# Programs, alerts, units, man pages and the packages' READMEs name pages of the manual, and stay installed after the manual has changed.
shipped=(client deploy node rpc ':!*.md')
mapfile -t readmes < <(printf 'client/%s/README.md\n' python javascript ruby go elixir)
for commit in $(tests/releases/build --list | tail -n 1 | cut -d ' ' -f 2) ''; do
  git cat-file -e "${commit:-HEAD}^{commit}" || fail "cannot read commit $commit: in a shallow clone, run git fetch --unshallow"
  pattern='(docs|guides|operations|reference|runbooks)/[A-Za-z0-9/-]+[.]md(#[a-z0-9_-]+)?'
  git grep -IhoE "$pattern" ${commit:+"$commit"} -- "${shipped[@]}"
  git grep -IhoE "$pattern" ${commit:+"$commit"} -- "${readmes[@]}"
done >"$scratch/named"
[ "$(sort -u "$scratch/named" | wc -l)" -ge 40 ] || fail 'found too few pages that the previous release and this tree name'
while IFS='#' read -r page anchor; do
  [ -f "docs/$page" ] || fail "this or the previous release names docs/$page, so keep that page with a link to its successor"
  [ -z "$anchor" ] || sed -n 's/^##* //p' "docs/$page" | tr 'A-Z ' 'a-z-' | tr -cd 'a-z0-9_\n-' | matches "^$anchor\$" ||
    fail "this or the previous release names docs/$page#$anchor, so keep that heading with a link to its successor"
done < <(sed 's|^docs/||' "$scratch/named" | sort -u)
passed 'every page and heading that this or the previous release names still exists'

awk -F '[ |`]+' '/^[|] [0-9]+[.]/ { print $2, $3 }' docs/operations/install.md >"$scratch/pinned"
{ [ -s "$scratch/pinned" ] && tests/releases/build --list | tail -n "$(wc -l <"$scratch/pinned")" | diff - "$scratch/pinned"; } ||
  fail 'docs/operations/install.md does not list the newest commits of tests/releases/build --list'
passed 'the installation page lists the commit of the latest release'

curl -sf --json '{"worker":"copied"}' "$http/v1/jobs" >/dev/null || fail 'cannot enqueue a job'
# The examples send no administrator's token.
quietly curl -f --json '{"rights":["cluster"]}' -X PUT "$http/v1/users/anonymous"
blocks docs/reference/http.md "$scratch"
sed -i "s/localhost:7680/$http/" "$scratch/run.sh"
timeout $((60 * factor)) bash -e -o pipefail "$scratch/run.sh" >"$scratch/out" 2>"$scratch/err" || fail "an example failed: $(cat "$scratch/err")"
jq -es 'all(.type == null) and .[0].outcome == "new" and .[1].state == "completed" and
  .[4].jobs[0].state == "completed" and .[4].claim.jobs == [] and .[5].more == false and .[8].name == "ci"' \
  "$scratch/out" >/dev/null || fail "unexpected responses: $(cat "$scratch/out")"
quietly unless_hung client/examples/http/copy_jobs.sh "http://$http" "http://$new"
curl -s "$new/v1/jobs?state=available" | jq -e '[.jobs[].worker] == ["copied"]' >/dev/null || fail 'the job was not copied'
passed 'the examples of the HTTP page'
