#!/usr/bin/env bash
# Tests which tests tests/changed.sh selects for a change.
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Make expands the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take tests/{changed,report}.sh
export KTH_LINTERS=lint/tidy KTH_WIDE=tests/integration/clients/test_client_go.sh@wide KTH_TESTS
write deploy/install-deps '#!/bin/sh' 'echo "install$1" >>"$RAN"'
KTH_TESTS=$(echo tests/unit/rpc/test_b rows/{all,go,ruby} chaos/killed \
  tests/integration/{dashboard/test_dashboard.sh,clients/test_client_go.sh@{core,wide}})
write Makefile '%.log: ; @echo $(notdir $*) >>"$$RAN" && echo "files: $$KTH_LINT_FILES."' 'run-test: ; @echo test >>"$$RAN"'
for file in node/a.{c,h} client/{go/a.go,dashboard/app.js} tests/{unit/rpc/test_b.c,integration/clients/test_client_go.sh}; do
  write "$file" "$file"
done
commit
git checkout -q -b work

# selects TESTS: exactly these tests run. The change is then undone.
selects() {
  succeeds tests/changed.sh make
  expect_ran "$1"
  git reset -q --hard main && git clean -qfd
}

selects test
echo new >>node/a.h
selects 'analyzer test'
expect_text "$out" node/a.c
echo new >>tests/unit/rpc/test_b.c && commit
selects 'test_b analyzer test'
echo new >>tests/integration/clients/test_client_go.sh
selects 'install--wide test_client_go.sh@core test_client_go.sh@wide analyzer test'
for file in chaos/faults/kill.c integration/{dashboard/test_jobs.py,workers/rows.json,clients/README.md}; do write "tests/$file" new; done
selects 'killed test_dashboard.sh all analyzer test'
echo new >'client/go/é "new" $(file).go'
selects 'go test_client_go.sh@core analyzer test'
git mv client/dashboard/app.js node
selects 'test_dashboard.sh analyzer test'
passed 'edited, committed, new and moved files select their tests'

write tests/lint/rules.txt new
selects 'tidy test'
expect_text "$out" 'files: .'
passed "a change of the linters' rules lints all files, without the static analyzer"

ONLY='ruby unit/*_b' selects 'ruby test_b test'
ONLY=gone fails tests/changed.sh make
expect_text "$out" "no test's name contains 'gone'"
BASE=nowhere fails tests/changed.sh make
expect_text "$out" "cannot compare with 'nowhere'"
passed 'ONLY adds tests, and an unknown pattern or base is an error'
