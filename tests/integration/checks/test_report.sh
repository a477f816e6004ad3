#!/usr/bin/env bash
# Tests that one run of make reports every failure, each with a command that repeats it (tests/run.sh and tests/report.sh).
# shellcheck disable=SC2016 source=tests/integration/checks/project.sh # Other shells expand the quoted variables.
. "$(dirname "${BASH_SOURCE[0]}")/project.sh"
take_makefiles
write tests/support/assert_mock.c 'int mock;'
write tests/unit/raft_fsm/test_good.c 'int main(void) { return 0; }'
write tests/unit/raft_fsm/test_bad.c '#include <stdio.h>' 'int main(void) { return puts("a wrong result") >= 0; }'
write tests/unit/raft_fsm/test_warning.c 'int main(void) { int unused; return 0; }'
unit=(make unit DEVELOPER=1 VARIANT=debug BUILD=build/other NEXT_TEST=)

fails "${unit[@]}" --eval 'ready-unit: build/other/debug/tests/unit/raft_fsm/test_warning'
expect_text "$out" '1 passed, 2 failed'
mapfile -t commands < <(sed -n 's/^  to repeat: //p' "$out")
fails sh -c "${commands[0]}"
expect_text "$out" 'a wrong result'
fails sh -c "${commands[1]}"
expect_text "$out" 'unused variable'
passed 'a failed build and a failed test are both reported, and their commands repeat them'

for test in bad warning; do cp tests/unit/raft_fsm/test_{good,$test}.c; done
succeeds "${unit[@]}"
expect_text "$out" '2 passed, 0 failed'
passed 'the next run repeats only the failures'

take .ci/run
write Makefile 'test: build/release/logs/first.log' 'check: build/release/logs/second.log' \
  '%.log: ; @tests/run.sh $@ test -e $(notdir $*)'
fails .ci/run
expect_text "$out" '0 passed, 2 failed'
touch second
fails .ci/run
expect_text "$out" 'FAILED: first'
passed 'CI continues after a failure of make test, and still fails'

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
