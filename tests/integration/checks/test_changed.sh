#!/usr/bin/env bash
# Tests which tests tests/changed.sh selects for a change.
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Make expands the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take tests/{changed,report}.sh
export KTH_TESTS='tests/unit/node/test_a tests/unit/rpc/test_b tests/integration/docs/test_page.sh@one lint/format'
write Makefile '%.log: ; @echo $(notdir $*) >>"$$RAN" && echo "$$KTH_LINT_FILES" && mkdir -p $(@D) && [ $(notdir $*) = format ] || touch $@'
write tests/areas.txt '@(node|rpc)/*  unit/{dir}/*' '@(docs|tests)/*' '+([!/])'
write tests/integration/docs/test_page.sh 'cat docs/page.md'
write CONTRIBUTING.md '## Add something' '| To add | Start with | Then add |' '|---|---|---|' \
  '| A command | A line in `node/commands.h` | The parts listed below. |' \
  '| A route | [A file in `rpc/routes`](rpc/README.md) | A line in `node/a.h` (`test_a`), and a page (`test_page.sh`). |' \
  '1. Its permissions (`test_b`).' '## Test' 'Run `test_page.sh`.'
for file in node/{a.c,a.h,commands.h} rpc/{b.c,routes/get.c} docs/page.md tests/unit/rpc/test_b.c; do write "$file" "$file"; done
commit
git checkout -q -b work

# selects TESTS: exactly these tests run. The change is then undone.
selects() {
  succeeds tests/changed.sh make
  expect_ran "$1"
  git reset -q --hard main && git clean -qfd
}

selects ''
echo new >>node/a.h
selects 'test_a format'
expect_text "$out" node/a.c
echo new >>docs/page.md && commit
selects 'test_page.sh@one format'
echo new >>tests/unit/rpc/test_b.c
selects 'test_b format'
echo new >'rpc/é "new" $(file).c'
selects 'test_b format'
git mv node/a.c rpc/a.c
touch rpc/a.c
selects 'test_a test_b format'
passed 'edited, committed, new and moved files select their tests, even if those passed before'

echo new >>rpc/routes/get.c
selects 'test_a test_page.sh@one format'
echo new >>node/commands.h
selects 'test_a test_b format'
passed 'the file where a row of "Add something" starts selects the tests that the row, or the list below the table, names'

BASE=nowhere fails tests/changed.sh make
expect_text "$out" "cannot compare with 'nowhere'"
succeeds tests/changed.sh --lint
write client/new.c new
echo 'gone/*  test_gone' >>tests/areas.txt
fails tests/changed.sh --lint
for problem in 'no row covers client' 'the row gone/* covers no file' 'no test matches test_gone'; do expect_text "$out" "$problem"; done
passed 'an unknown base, an unmapped directory and an outdated row are errors'

git reset -q --hard main && git clean -qfd
sed -i 's/`test_a`/`test_renamed`/; s|`node/commands.h`|the table|' CONTRIBUTING.md
fails tests/changed.sh --lint
for problem in 'no test matches test_renamed' 'the row that names test_b does not start with'; do expect_text "$out" "$problem"; done
write CONTRIBUTING.md '## Another heading'
fails tests/changed.sh --lint
expect_text "$out" 'names no test'
passed 'a guard that no change can select is an error'
