#!/usr/bin/env bash
# Tests that one run of make reports every failure with a command that repeats it, and counts only what ran (tests/run.sh and
# tests/report.sh).
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Other shells expand the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take_makefiles
write tests/support/assert_mock.c 'int mock;'
write tests/unit/raft_fsm/test_good.c 'int main(void) { return 0; }'
write tests/unit/raft_fsm/test_bad.c '#include <stdio.h>' 'int main(void) { return puts("a wrong result") >= 0; }'
write tests/unit/raft_fsm/test_warning.c 'int main(void) { int unused; return 0; }'
unit=(make unit DEVELOPER=1 VARIANT=debug BUILD=build/other NEXT_TEST=)

# expect_totals TEXT: the report ends with this line. Only make's own error may follow it.
expect_totals() {
  [ "$(grep -v '^make: ' "$out" | tail -n 1)" = "$1" ] || fail "the report does not end with '$1': $(cat "$out")"
}

fails "${unit[@]}" --eval 'ready-unit: build/other/debug/tests/unit/raft_fsm/test_warning'
expect_totals '1 passed, 2 failed, 1 skipped'
mapfile -t commands < <(sed -n 's/^  to repeat: //p' "$out")
fails sh -c "${commands[0]}"
expect_text "$out" 'a wrong result'
fails sh -c "${commands[1]}"
expect_text "$out" 'unused variable'
passed 'a failed build and a failed test are both reported, and their commands repeat them'

for test in bad warning; do cp tests/unit/raft_fsm/test_{good,$test}.c; done
succeeds "${unit[@]}"
expect_totals '2 passed, 0 failed, 1 skipped'
expect_text "$out" 'REUSED: 1 of the tests'
passed 'the next run repeats only the failures'

cp tests/unit/raft_fsm/test_{good,warning}.c && echo 'static int unused;' >>tests/unit/raft_fsm/test_warning.c
succeeds "${unit[@]}" DEVELOPER=0
fails "${unit[@]}"
passed 'an object from a plain make does not hide its warning from the checks'

take .ci/run
write Makefile 'ready-release:' 'test: build/release/logs/first.log' 'check: build/release/logs/second.log' \
  '%.log: ; @tests/run.sh $@ test -e $(notdir $*)'
fails .ci/run
expect_text "$out" '0 passed, 2 failed'
touch second
fails .ci/run
expect_text "$out" 'FAILED: first'
passed 'CI continues after a failure of make test, and still fails'

write Makefile 'ready-release:' 'test check: build/release/logs/only.log' '%.log: ; @tests/run.sh $@ sh only'
write only true
succeeds .ci/run
write only 'echo "SKIPPED: there is no IPv6"'
succeeds .ci/run
expect_text "$out" 'SKIPPED: only: there is no IPv6'
expect_totals '0 passed, 0 failed, 1 skipped'
write only 'echo "MISSING: a program"'
succeeds tests/report.sh make test
expect_totals '0 passed, 0 failed, 1 skipped'
fails .ci/run
expect_text "$out" 'MISSING: only: a program'
expect_totals '0 passed, 1 failed, 0 skipped'
write only '[ -e installed ] || echo "MISSING: a package of make check"' 'touch installed'
succeeds .ci/run
expect_totals '1 passed, 0 failed, 0 skipped'
write only '[ -e tried ] || { touch tried; exit 1; }'
fails .ci/run
expect_totals '0 passed, 1 failed, 0 skipped'
passed 'CI ignores old stamps, reports the reason for a skip, and fails if something stays missing or a test is flaky'

write skip.c '#include "tests/support/test.h"' 'TEST(skips) { skip(); }'
succeeds gcc -I"$root" skip.c "$root/tests/support/test_main.c" -lcmocka -o skip
write test_skip.py 'import unittest' 'class Test(unittest.TestCase):' '  def test(self): self.skipTest("no")'
write skip.rb 'require "minitest/autorun"' 'describe("a") { it("skips") { skip } }'
write skip.js 'require("node:test").describe.skip("skips");'
write skip.exs 'ExUnit.start()' 'defmodule A do' 'use ExUnit.Case' '@tag :skip' 'test "skips", do: :ok' end
write skip_test.go 'package skip' 'import "testing"' 'func TestSkip(t *testing.T) { t.Skip() }'
for command in ./skip '/usr/bin/python3 -m '{unittest,pytest}' test_skip.py' 'ruby skip.rb' 'node skip.js' 'elixir skip.exs' \
  'go test -v -vet=off skip_test.go'; do
  fails tests/report.sh --strict tests/run.sh skip.log sh -c "$command"
  expect_text "$out" 'a reason for 1 of the cases'
done
succeeds tests/report.sh --strict tests/run.sh skip.log sh -c 'echo "SKIPPED: a reason" && ./skip'
passed 'a case that any test framework skips without a reason fails CI'

write exits.c '#include <stdlib.h>' '#include "tests/support/test.h"' 'TEST(exits) { exit(0); }'
succeeds gcc -I"$root" exits.c "$root/tests/support/test_main.c" -lcmocka -o exits
fails tests/run.sh exits.log ./exits
expect_text "$out" 'exited before cmocka'
passed 'a test program that exits halfway fails'

fails tests/report.sh false
expect_text "$out" '0 passed, 1 failed'
fails tests/run.sh -t 1 hang.log sleep 1000
expect_text "$out" 'stopped after 1 s'
succeeds tests/report.sh tests/run.sh warns.log echo 'WARNING: soon'
expect_text "$out" 'WARNING: soon'
passed 'failures outside of tests, hangs and warnings are reported'

write race.c '#include <pthread.h>' '#include <stdatomic.h>' 'static int shared; static atomic_int done;' \
  'static void *set(void *none) { shared = 1; atomic_store_explicit(&done, 1, memory_order_relaxed); return none; }' \
  'int main(void) { pthread_t thread; pthread_create(&thread, 0, set, 0);' \
  '  while (!atomic_load_explicit(&done, memory_order_relaxed)) {} shared = 2; return pthread_join(thread, 0); }'
succeeds gcc -fsanitize=thread -pthread race.c -o race
fails tests/run.sh -w "setarch $(uname -m) -R" race.log sh -c './race 2>/dev/null; true'
expect_text "$out" 'data race'
passed 'a data race fails a test that ignores the exit code of the racing process'
