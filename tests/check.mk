# The tests and linters of CI; included by the Makefile. Each goal is one dependency graph, so compilers, linters and tests run in
# parallel, and a failure stops nothing that does not depend on it.
#
# Every test has a name, and its output is kept in build/<variant>/logs: in NAME.log, NAME.failed or NAME.skipped.
# NAME.log is also the test's target and its stamp, so a test that passed runs again only if something that it reads has changed.

GOALS := test check unit integration lint sim asan tsan valgrind repetitions
# Tests spend most of their time waiting, so several jobs per core keep the cores busy. Compilers, linters and the simulator run at a
# lower priority, so that they do not delay the tests that have leases and election timeouts.
JOBS_PER_CORE ?= 3
SIDE_BY_SIDE = $(MAKE) $(if $(findstring -j,$(MAKEFLAGS)),,-j$(shell expr $(JOBS_PER_CORE) \* $(PARALLEL))) -k NICE=nice
# Make would postpone a test whose program is still building until everything else has started, so `ready-GOAL` builds the programs
# of the long tests first. `run-GOAL` follows even if that build fails.
$(GOALS):
	+@$(if $(strip $(ONLY_LOOKS)),,tests/report.sh) sh -c '"$$@" ready-$@; ready=$$?; "$$@" run-$@ && exit $$ready' sh $(SIDE_BY_SIDE)
$(GOALS:%=ready-%) $(patsubst %,run-%,$(filter-out asan tsan valgrind,$(GOALS))):
	@:

# ---- One test ----

# Tests find the programs through KTH_BUILD. KTH_TIME_FACTOR extends their deadlines, because many tests run at once.
TEST_ENV := KTH_BUILD=$(B) KTH_TIME_FACTOR=$(or $(KTH_TIME_FACTOR),4)
WRAPPER  :=
ifeq ($(VARIANT),asan)
  TEST_ENV += ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1
else ifeq ($(VARIANT),tsan)
  TEST_ENV += TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:die_after_fork=0
  WRAPPER  := setarch $(MACHINE) -R
else ifeq ($(VARIANT),valgrind)
  WRAPPER   = $(VALGRIND)
endif
VALGRIND := valgrind -q --error-exitcode=9 --leak-check=full --errors-for-leak-kinds=definite,possible --suppressions=tests/support/valgrind.supp
TEST = $(TEST_ENV) V=$(V) tests/run.sh -w '$(WRAPPER)' -t 2400
# A test that only computes can wait long for the CPU.
COMPUTE = $(TEST) -t 7200 $@ $(NICE)
# If certain files alone decide a test's result, these goals share its pass between all clones.
check check-changed: export REUSE_PASSES := 1
unless_passed = $(if $(filter 1,$(REUSE_PASSES)),tests/support/unless-passed '$(1)')
UNLESS_PASSED = $(call unless_passed,$^)

# Returns the stamp files of the given tests. The name of a test program is its path, with or without $(B).
passed = $(patsubst %,$(B)/logs/%.log,$(patsubst $(B)/%,%,$(1)))
# `texts` returns the files under the given paths that tests may read, excluding C sources.
TEXTS := $(shell find README.md client deploy docs node rpc tests -type f ! -name '*.[ch]' ! -name '*.pyc' ! -name '* *' 2>/dev/null)
texts  = $(filter $(addsuffix %,$(1)),$(TEXTS))

$(B)/logs/tests/%.log: $(B)/tests/%
	@$(TEST) $@ $(REUSE) $< $(ARGUMENTS)

# ---- Unit tests, scenarios, model ----

FAST := $(UNIT) $(NEXT_TEST) $(MODEL) $(SCENARIO) $(FUZZ_REPLAY)
$(call passed,$(FAST)): $(call texts,tests/golden node/man client/man deploy/monitoring deploy/tls \
  docs/reference) $(wildcard $(addsuffix /README.md,node rpc raft_fsm raft_fsm/command))

# These tests are costly, and run in one thread on a virtual disk and clock. A wrapper such as valgrind must start the test itself.
DETERMINISTIC := $(MODEL) $(filter $(addprefix $(B)/tests/unit/,node/replica/% node/storage/test_wal_c% \
  node/access/test_teams $(addprefix raft_fsm/test_,causes determinism scan_cost search)),$(UNIT))
$(call passed,$(DETERMINISTIC)): private REUSE = $(if $(WRAPPER),,$(call unless_passed,$< tests/golden))

$(call passed,$(SCENARIO)): $(SCENARIO) $(SCENARIOS)
	@$(TEST) $@ $< $(SCENARIOS)
# The number of mutated inputs to run after a fuzz target's corpus. Each count takes a second or two.
ROUNDS_json  := 200000
ROUNDS_admit := 10000
ROUNDS_peer  := 20000
ROUNDS_import := 1000
ROUNDS_manifest := 2000
ROUNDS_sqs_request := 20000
ROUNDS_sqs_signature := 20000
ROUNDS_envelope := 50000
ROUNDS_sandbox_control := 20000
ROUNDS_sqs_job := 20000
$(call passed,$(FUZZ_REPLAY)): $(B)/logs/tests/fuzz/replay_%.log: $(B)/tests/fuzz/replay_% $(call texts,tests/fuzz/corpus)
	@$(TEST) $@ $< -n $(or $(ROUNDS_$*),100) -s 1 tests/fuzz/corpus/$*

# The test year/DAYS runs every workload for so many days of virtual time.
$(B)/logs/year/%.log: $(YEAR)
	@$(COMPUTE) $(UNLESS_PASSED) $< $*

tests: $(UNIT) $(NEXT_TEST) $(MODEL) $(YEAR) $(SCENARIO) $(FUZZ_REPLAY) $(SIM) $(INTEGRATION) $(BENCH) $(CHAOS)

$(call passed,valgrind): $(B)/tests/unit/raft_fsm/test_claim
	@$(COMPUTE) $(VALGRIND) $<

# Fails if an instruction count has grown beyond the recorded table. The other benchmarks only have to build.
$(call passed,counts): tests/bench/counts.sh tests/bench/README.md $(BENCH) $(PEER_LOAD)
	@CC='$(CC)' $(TEST) $@ $<

# ---- The simulator ----

# The test sim/FIRST+COUNT runs a range of seeds. Commits are gated on seeds 1 to 100, and on each seed that finds a plant.
SIM_MAIN    := $(filter %/sim_main,$(SIM))
SIM_FIRST   := sim/1+10 $(filter-out $(SIM_MAIN),$(SIM))
PLANT_SEEDS := $(sort $(shell awk '$$1 == "seed" && $$2 > 100 { print $$2 }' tests/sim/plants.txt 2>/dev/null))
SIM_REST    := sim/11+90 $(PLANT_SEEDS:%=sim/%+1) plants
$(B)/logs/sim/%.log: $(SIM_MAIN)
	@$(COMPUTE) $(UNLESS_PASSED) $< --seed $(subst +, --count ,$*) --jobs $(PARALLEL)
# The plants are built from the sources, where they can reach code that the unchanged programs lack.
PLANT_SOURCES := Makefile deploy/libraft raft_fsm node rpc client/include client/lib \
  $(addprefix tests/,check.mk model sim support unit/node/replica)
$(call passed,plants): tests/sim/planted.sh tests/sim/plants.txt $(SIM_MAIN) $(B)/tests/unit/node/replica/test_watchers
	@$(COMPUTE) $(call unless_passed,$^ $(PLANT_SOURCES)) $< $(BUILD)/planted 100 fencing-removed vote-forgotten woken-watch-stays

# ---- Integration tests ----

# A test script's name is its path, and PATH@ARGUMENT runs the script with that argument. `scripts` finds the tests with the given
# short names, such as golden@newest. An unknown name is an error, so that no test is skipped unnoticed.
script_of   = $(firstword $(subst @, ,$(1)))
argument_of = $(word 2,$(subst @, ,$(1)))
scripts = $(if $(wildcard tests/integration),$(foreach s,$(1),$(or $(wildcard tests/integration/*/test_$(call script_of,$s).sh), \
  $(error there is no test script for $s))$(addprefix @,$(call argument_of,$s))))

# The tests of `make test`. They need only the packages of `deploy/install-deps --test`.
FIRST_SCRIPTS  := $(call scripts,http_api jobs_operate golden@newest readme)
FIRST_PROGRAMS := $(addprefix $(B)/tests/integration/,cluster/test_failover library/test_client)
# These scripts cover packages, pages and other programs. They can read any file, and they start first, the longest at the front.
LONG_SCRIPTS := $(call scripts,dashboard client_ruby runbooks client_python client_javascript relay_link retry_keep_going \
  clients_failover client_elixir client_go relay_killed spool_killed client_packages relay outbox_page http_proxy syscall_filters demo \
  demo_shutdown deploy dist manifests sqs_clients sqs_failover sqs_proxies setup setup_directory install_deps libraft server_packages \
  lagging_nodes push static_names notify migrating development applications django zsh)
SHORT_SCRIPTS := $(filter-out $(LONG_SCRIPTS) $(call scripts,workers upgrade released_rows released_runbooks released_rails spool_releases golden), \
  $(sort $(wildcard tests/integration/*/test_*.sh))) \
  $(call scripts,golden@newest golden@older)

# The previous release is built from git, so its tests are skipped in a source archive.
PACKAGES := python javascript ruby go elixir
RUNTIMES := $(PACKAGES) work libkathikon
RELEASED := $(if $(wildcard .git),$(BUILD)/releases/built)
$(BUILD)/releases/built: tests/releases/build deploy/libraft
	@mkdir -p $(@D)
	$(say) MAKE "the previous release"
	@$(NICE) $< '$(BUILD)' > $@
ifeq ($(RELEASED),)
  LONG_SCRIPTS := $(filter-out $(call scripts,client_packages dist),$(LONG_SCRIPTS))
  NO_RELEASES  := releases
else
  UPGRADE       := $(call scripts,upgrade)
  COMPATIBILITY := $(UPGRADE) $(call scripts,released_rows@quick released_rails spool_releases)
  RELEASED_ROWS := $(RUNTIMES:%=released_rows/%)
endif
$(call passed,releases):
	@$(TEST) $@ echo 'MISSING: the tests of the previous release and of the release files need a git clone'
REPETITIONS := $(call scripts,workers relay_killed@100000 spool_killed@20)

SCRIPTS := $(LONG_SCRIPTS) $(COMPATIBILITY) $(SHORT_SCRIPTS)
# A script reruns when any file that it mentions by path changes.
paths_in = $(filter README.md client/% deploy/% docs/% node/% rpc/% tests/%,$(subst ", ,$(subst ', ,$(subst $$, ,$(subst *, , \
  $(subst $$root/, ,$(file <$(1))))))))
# $(1): test, $(2): its script.
define script_rule
$(call passed,$(1)): $(2) $(PROGRAMS) $(call texts,tests/integration/shell tests/integration/http $(call paths_in,$(2)))
	@$$(TEST) $$@ $(2) $(call argument_of,$(1))
endef
$(foreach s,$(sort $(SCRIPTS) $(REPETITIONS)),$(eval $(call script_rule,$s,$(call script_of,$s))))

# The conformance rows of one runtime: at the newest feature level, at the lowest level that nodes serve, and with the previous
# release's clients and core rows.
HELD_LEVEL := 9
ROW_TESTS  := $(RUNTIMES:%=rows/%) $(RUNTIMES:%=held_rows/%) $(RELEASED_ROWS)
$(call passed,$(RUNTIMES:%=rows/%)): $(B)/logs/rows/%.log: $(PROGRAMS) $(LIBKATHIKON)
	@$(TEST) $@ tests/integration/workers/test_workers.sh --runtime $*
$(call passed,$(RUNTIMES:%=held_rows/%)): $(B)/logs/held_rows/%.log: $(PROGRAMS) $(LIBKATHIKON)
	@$(TEST) $@ tests/integration/workers/test_workers.sh --level $(HELD_LEVEL) --runtime $*
$(call passed,$(RUNTIMES:%=released_rows/%)): $(B)/logs/released_rows/%.log: $(PROGRAMS) tests/releases/build
	@$(TEST) $@ tests/integration/compat/test_released_rows.sh core --runtime $*
$(call passed,web_apps): $(PROGRAMS)
	@$(TEST) $@ tests/integration/workers/web_apps/run.sh
# The test new_machine is about installing packages, so it builds without optimization. The product's sources matter to this test only
# through the system headers that they include.
$(BUILD)/system-headers: $(PROGRAMS)
	@grep -rh --include='*.[ch]' '^#include <' raft_fsm rpc node client | LC_ALL=C sort -u > $@
$(call passed,new_machine): Makefile $(BUILD)/system-headers $(wildcard .github/workflows/*) $(sort $(call texts,deploy \
  tests/support/debian-mirror tests/integration/shell $(addprefix tests/integration/packaging/,new_machine_check.sh workflow.sh)))
ifeq ($(shell id -u),0)
	@$(TEST) -t 3600 $@ $(UNLESS_PASSED) tests/integration/packaging/new_machine_check.sh make run VARIANT_CFLAGS=-O0 WARN=
else
	@$(TEST) $@ echo 'SKIPPED: only root can create a new system'
endif
$(call passed,deb): $(PROGRAMS) $(LIBKATHIKON)
	@$(COMPUTE) env -u MAKEFLAGS deploy/deb/build '$(BUILD)' '$(VERSION)'

# Tests that install the whole build must find it complete, or they would build the same files at once.
INSTALLED := $(PAGES) $(if $(filter release,$(VARIANT)),$(B)/$(LIBREAL))
$(call passed,$(INTEGRATION)): $(PROGRAMS) $(call texts,deploy/tls)
$(call passed,$(filter-out $(FIRST_SCRIPTS),$(SCRIPTS))): $(EXAMPLES)
$(call passed,$(LONG_SCRIPTS) $(COMPATIBILITY) $(REPETITIONS) $(ROW_TESTS) web_apps deb): $(INSTALLED) \
  $(call texts,README.md client deploy docs node tests/integration)
$(call passed,$(COMPATIBILITY)): $(call texts,tests/releases) $(wildcard tests/releases/*.[ch])
$(call passed,$(wildcard tests/integration/checks/test_*)): $(wildcard Makefile .ci/run tests/*.* tests/integration/checks/* \
  tests/support/skips .github/workflows/*)
$(B)/logs/tests/integration/packaging/test_readme.sh.log: $(call texts,client/python)
$(B)/logs/tests/integration/http/test_http_cluster.sh.log: tests/integration/harness/harness.py
$(B)/logs/tests/integration/http/test_http_api.sh.log: rpc/api/README.md docs/reference/http.md
$(B)/logs/tests/integration/sqs/test_sqs_moves.sh.log \
$(B)/logs/tests/integration/sqs/test_sqs_full_follower.sh.log \
$(B)/logs/tests/integration/sqs/test_sqs_api.sh.log: $(call texts,tests/integration/sqs)
$(B)/logs/tests/integration/sqs/test_sqs_delivery.sh.log: $(call texts,tests/integration/sqs) docs/runbooks/expired-messages.md
$(B)/logs/tests/integration/sandbox/test_sandbox_faults.sh.log: $(call texts,client tests/integration/harness)
$(B)/logs/tests/integration/docs/test_reference.sh.log: $(call texts,docs)
$(call passed,tests/integration/docs/test_changelog.sh): CHANGELOG.md tests/releases/build
$(B)/logs/tests/integration/cluster/test_disk_full.log: $(B)/tests/chaos/shim.so
$(call passed,tests/integration/security/test_lagging_nodes.sh): $(B)/tests/chaos/shim.so $(call texts,tests/integration/harness)
$(call passed,tests/integration/security/test_operate.sh): $(call texts,tests/integration/security/operate)
$(call passed,tests/integration/relay/test_relay_timeout.sh): $(B)/tests/chaos/shim.so $(call texts,tests/integration/harness)
$(call passed,tests/integration/order/test_overload_order.sh): $(B)/tests/chaos/shim.so $(call texts,tests/integration/harness)
$(B)/logs/tests/integration/cluster/test_failover.log: private ARGUMENTS := $(if $(filter release,$(VARIANT)),5,2)

ifeq ($(VARIANT),release)
  # Each test of rows starts two dozen workers at once, so other tests come between them. `spread` puts $(3) tests of the list $(2)
  # after each test of the list $(1).
  rest       = $(wordlist 2,$(words $(1)),$(1))
  spread     = $(if $(1),$(firstword $(1)) $(wordlist 1,$(3),$(2)) $(call spread,$(call rest,$(1)),$(filter-out $(wordlist 1,$(3),$(2)),$(2)),$(3)),$(2))
  NODE_TESTS := $(call spread,rows/elixir $(filter-out rows/elixir,$(ROW_TESTS)),$(SCRIPTS) $(INTEGRATION) web_apps,6)
else # Sanitizers cannot check what most long tests cover.
  NODE_TESTS := rows/work rows/libkathikon $(call scripts,client_go client_ruby relay) $(UPGRADE) $(INTEGRATION) \
    $(filter-out %/test_readme.sh %/test_worker_services.sh tests/integration/checks/%,$(SHORT_SCRIPTS))
endif
NODE_TEST_PROGRAMS := $(PROGRAMS) $(INTEGRATION) $(EXAMPLES) $(INSTALLED)

# ---- Chaos tests, with fixed seeds ----

CHAOS_broken := --seconds 4 canary own/everything
CHAOS_killed := --seconds 5 own/kill
CHAOS_users  := --seconds 5 --users own/everything
CHAOS_groups := --count 20 groups
CHAOS_large  := --seconds 6 --large own/storage
CHAOS_region := --count 1 region
CHAOS_soak   := --count 1 soak
# The seeds of the whole-product test together use all five packages. The even seed uses the push worker.
CHAOS_TESTS := $(addprefix chaos/,soak region broken killed users groups large) $(addprefix product/,3 20 25 checks worker_checks)
$(B)/logs/chaos/%.log: $(PROGRAMS) $(CHAOS)
	@SOAK_RATE=500 SOAK_EVERY=5 SOAK_DISK=768 $(TEST) $@ $(firstword $(CHAOS)) --seed 1 $(CHAOS_$*)
$(B)/logs/tests/integration/cluster/test_usage.sh.log: docs/runbooks/limits.md
$(call passed,chaos/region): docs/runbooks/lost-region.md
$(B)/logs/product/%.log: $(PROGRAMS) $(CHAOS) $(call texts,tests/chaos/product tests/integration/harness tests/integration/workers \
  $(PACKAGES:%=client/%))
	@$(TEST) $@ tests/chaos/product/main.py $*
$(call passed,product/checks product/worker_checks): $(B)/logs/product/%.log: $(addprefix tests/chaos/product/,test_%.py %.py history.py taps.py)
	@$(TEST) $@ $<

SEEDED := $(PROGRAMS) $(SIM_MAIN) $(MODEL) $(CHAOS) $(B)/tests/unit/node/access/test_teams
$(call passed,explore): tests/explore.sh $(SEEDED)
	@EXPLORE_SEEDS=1 $(TEST) $@ $< 1 1

# ---- File systems that lose or reject writes ----

DISK_TESTS := disks/failed_close disks/power_cuts
$(call passed,$(DISK_TESTS)): $(B)/logs/%.log: tests/%.py $(PROGRAMS) $(call texts,tests/disks tests/integration/harness)
	@$(TEST) $@ $< $(ARGUMENTS)
$(call passed,disks/failed_close): $(call texts,$(PACKAGES:%=client/%))
$(call passed,disks/power_cuts): private ARGUMENTS := --seed 1 --cuts 1 control/nobarrier ext4/moved

# ---- Sanitizers and libFuzzer ----

# What CI runs in each instrumented variant. The asan variant is built with clang, which also reports different warnings than gcc.
# The tests in SANITIZED run only in that variant, unless `make test` includes them.
SANITIZED  := $(call scripts,relay push dump http_api sqs_api tls) $(INTEGRATION)
TESTS_asan := $(SANITIZED) same $(filter-out $(SIM_MAIN),$(SIM)) $(FAST)
TESTS_tsan := $(call scripts,backup) $(FIRST_PROGRAMS) $(addprefix tests/unit/client/lib/test_,calls forks os sessions threads worker) \
  $(addprefix tests/unit/,node/storage/test_disk_uv node/storage/test_disk_watch node/test_heap_prefault rpc/net/dns/test_lookup \
  rpc/net/test_tls)
TESTS_fuzz := libfuzzer
# One sub-make builds each variant. It must not write the files that all variants share while this make does.
SHARED_BY_VARIANTS := $(PUBLIC) $(EMBEDDED) $(PAGES) $(BUILD)/libraft.ok
variant-asan variant-tsan variant-fuzz: variant-%: | $(SHARED_BY_VARIANTS)
	+@$(MAKE) VARIANT=$* variant
variant: $(call passed,$(TESTS_$(VARIANT)))
	@:
ready-variants: | $(SHARED_BY_VARIANTS)
	+@$(MAKE) VARIANT=asan ready-integration && $(MAKE) VARIANT=tsan ready-test

# The traces of the seeds 1 to 5 must not depend on the compiler.
$(call passed,same): tests/sim/same.sh $(BUILD)/release/tests/sim/sim_main $(SIM_MAIN)
	@$(COMPUTE) $(UNLESS_PASSED) $< 5 $(filter %/sim_main,$^)
# That test and the upgrade also need parts of the release build.
ifneq ($(VARIANT),release)
  FROM_RELEASE := $(addprefix $(BUILD)/release/,tests/sim/sim_main $(LIBREAL))
  $(call passed,$(UPGRADE)): $(FROM_RELEASE)
  $(FROM_RELEASE) &: FORCE | $(SHARED_BY_VARIANTS)
	+@$(MAKE) -s VARIANT=release $(FROM_RELEASE)
endif

# One fuzzer runs from a fixed seed, for a fixed number of inputs.
$(call passed,libfuzzer): $(B)/tests/fuzz/fuzz_apply $(call texts,tests/fuzz/corpus/apply)
	@rm -rf $(B)/fixed && mkdir $(B)/fixed
	@$(TEST) $@ setarch $(MACHINE) -R $< -seed=1 -runs=1000 -max_len=4096 -reload=0 -artifact_prefix=$(B)/ \
	  $(B)/fixed tests/fuzz/corpus/apply

# ---- Lint ----

LINT_FIRST  := $(addprefix lint/,layers banned libraft markdown)
LINT_BINARY := $(addprefix lint/,symbols circles binary)
LINT_FAST   := $(LINT_FIRST) $(LINT_BINARY) $(addprefix lint/,packages areas slow cases commands size plants man pages calls)
LINT_COSTLY := $(addprefix lint/,analyzer cppcheck scripts python elixir golang ruby javascript typescript checkjs format phrases spelling \
  headers asserts)
$(B)/logs/lint/%.log: FORCE | $(PUBLIC) $(EMBEDDED) $(BUILD)/libraft.ok
	@CC='$(CC)' BUILD=$(BUILD) $(COMPUTE) tests/lint/run.sh $*
$(call passed,$(LINT_BINARY)): $(PROGRAMS)
$(call passed,lint/areas): FORCE
	@KTH_TESTS='$(SELECTABLE)' $(TEST) $@ tests/changed.sh --lint
$(call passed,lint/slow): FORCE
	@$(TEST) $@ tests/slow.sh --stale
$(call passed,lint/self_test): $(sort $(call texts,tests/lint tests/support)) Makefile .clang-format .clang-tidy \
  $(wildcard client/man/pages.awk raft_fsm/base/assert.h deploy/install-deps tests/*.mk tests/bench/bench.mk)
	@$(COMPUTE) $(UNLESS_PASSED) env "TOOLS=$$(tests/lint/run.sh --tools)" tests/lint/self_test.sh

# ---- The goals ----

# The quick linters come first. The tests that mostly wait follow, so that those that only compute fill the end of the run.
WAITING   := new_machine $(NODE_TESTS) $(NO_RELEASES) $(CHAOS_TESTS) $(DISK_TESTS) explore
COMPUTING := lint/self_test deb $(SIM_REST) year/365 $(LINT_COSTLY) counts valgrind $(SIM_FIRST) year/45 $(FAST)
# Tests write no bytecode, so each of their Python processes would compile the package again.
bytecode:
	@/usr/bin/python3 -m compileall -qq client/python/kathikon || true
ready-check: bytecode $(NODE_TEST_PROGRAMS) $(SEEDED) $(RELEASED) ready-variants
# The conformance suite leaves little CPU time for its neighbors, so a linter runs beside it, and the slow nodes of tsan run later.
run-check: $(call passed,$(LINT_FAST) $(wordlist 1,4,$(WAITING)) lint/elixir) variant-asan \
  $(call passed,$(filter-out $(SANITIZED),$(WAITING))) variant-tsan variant-fuzz \
  $(call passed,$(FIRST_PROGRAMS) $(FIRST_SCRIPTS) $(COMPUTING))
ready-test: $(PROGRAMS) $(FIRST_PROGRAMS)
run-test: $(call passed,$(FIRST_PROGRAMS) $(FIRST_SCRIPTS) $(SIM_FIRST) year/45 $(FAST) $(LINT_FIRST))
run-unit: $(call passed,$(FAST))
ready-integration: $(NODE_TEST_PROGRAMS)
run-integration: $(call passed,$(NODE_TESTS))
run-lint: $(call passed,$(LINT_FAST) $(LINT_COSTLY))

# The names of the tests that tests/areas.txt can select.
SELECTABLE := $(patsubst $(B)/%,%,$(WAITING) $(COMPUTING) $(LINT_FAST))
check-changed:
	+@KTH_BUILD=$(B) KTH_TESTS='$(SELECTABLE)' tests/changed.sh $(SIDE_BY_SIDE)
