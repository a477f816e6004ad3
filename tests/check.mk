# The tests and linters of CI; included by the Makefile. Each goal is one dependency graph, so compilers, linters and tests run in
# parallel, and a failure stops nothing that does not depend on it.
#
# Every test has a name, and its output is kept in build/<variant>/logs: in NAME.log, NAME.failed or NAME.skipped.
# NAME.log is also the test's target and its stamp, so a test that passed runs again only if something that it reads has changed.

GOALS := test check unit integration lint sim asan tsan valgrind analyzer check-wide check-compat check-frameworks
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

# Returns the stamp files of the given tests. The name of a test program is its path, with or without $(B).
passed = $(patsubst %,$(B)/logs/%.log,$(patsubst $(B)/%,%,$(1)))
# `texts` returns the files under the given paths that tests may read, excluding C sources.
TEXTS := $(wildcard Makefile *.md *.json *.yaml .ci/* .github/*/* tests/releases/*.[ch]) \
  $(shell find client deploy docs node raft_fsm rpc tests -type f ! -name '*.[ch]' ! -name '*.pyc' ! -name '* *' 2>/dev/null)
texts  = $(filter $(addsuffix %,$(1)),$(TEXTS))

$(B)/logs/tests/%.log: $(B)/tests/%
	@$(TEST) $@ $< $(ARGUMENTS)

# Defines the test $(1), which runs the command $(2). It runs again after any change to the programs, or to a file other than C.
add_test = $(eval $(call passed,$(1)): $(PROGRAMS) $$(TEXTS) ; @$$(LOCK) $$(TEST) $$@ $(2))
LOCK :=

# ---- Unit tests, scenarios, model ----

FAST := $(UNIT) $(NEXT_TEST) $(MODEL) $(SCENARIO) $(FUZZ_REPLAY)
$(call passed,$(FAST)): $(call texts,tests/golden node/man client/man deploy/monitoring deploy/tls \
  docs/reference) $(wildcard $(addsuffix /README.md,node rpc raft_fsm raft_fsm/command))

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
	@$(COMPUTE) $< $*

tests: $(UNIT) $(NEXT_TEST) $(MODEL) $(YEAR) $(SCENARIO) $(FUZZ_REPLAY) $(SIM) $(INTEGRATION) $(BENCH) $(CHAOS)

$(call passed,valgrind): $(B)/tests/unit/raft_fsm/test_claim
	@$(COMPUTE) $(VALGRIND) $<

# Fails if an instruction count has grown beyond the recorded table.
$(call passed,counts): tests/bench/counts.sh tests/bench/README.md $(B)/tests/bench/bench_codec
	@CC='$(CC)' $(TEST) $@ $<

# ---- The simulator ----

# The test sim/FIRST+COUNT runs a range of seeds. Commits are gated on seeds 1 to 30, and on each seed that finds a plant.
SIM_MAIN    := $(filter %/sim_main,$(SIM))
SIM_FIRST   := sim/1+10 $(filter-out $(SIM_MAIN),$(SIM))
PLANT_SEEDS := $(sort $(shell awk '$$1 == "seed" && $$2 > 30 { print $$2 }' tests/sim/plants.txt 2>/dev/null))
SIM_REST    := sim/11+20 $(PLANT_SEEDS:%=sim/%+1) plants
$(B)/logs/sim/%.log: $(SIM_MAIN)
	@$(COMPUTE) $< --seed $(subst +, --count ,$*) --jobs $(PARALLEL)
# These plants are those of the table of guarantees in README.md, one for the votes, and one that a scripted test finds.
PLANTS := ack-before-commit log-not-synced lost-with-its-lease fencing-removed repeat-is-an-effect vote-forgotten woken-watch-stays
$(call passed,plants): tests/sim/planted.sh tests/sim/plants.txt $(SIM_MAIN) $(B)/tests/unit/node/replica/test_watchers
	@$(COMPUTE) $< $(BUILD)/planted 100 $(PLANTS)

# ---- Integration tests ----

# A test script's name is its path, and PATH@ARGUMENT runs the script with that argument. `scripts` finds the tests with the given
# short names, such as golden@newest. An unknown name is an error, so that no test is skipped unnoticed.
script_of   = $(firstword $(subst @, ,$(1)))
argument_of = $(word 2,$(subst @, ,$(1)))
scripts = $(if $(wildcard tests/integration),$(foreach s,$(1),$(or $(wildcard tests/integration/*/test_$(call script_of,$s).sh), \
  $(error there is no test script for $s))$(addprefix @,$(call argument_of,$s))))
PACKAGES := python javascript ruby go elixir

# The tests of `make test`. They need only the packages of `deploy/install-deps --test`.
FIRST_SCRIPTS  := $(call scripts,http_api jobs_operate golden@newest readme)
FIRST_PROGRAMS := $(addprefix $(B)/tests/integration/,cluster/test_failover library/test_client)
# `make check-wide` runs these scripts, and CI runs all others.
WIDE_SCRIPTS := $(filter-out $(FIRST_SCRIPTS),$(wildcard $(patsubst %,tests/integration/%/test_*.sh,packaging checks))) \
  $(call scripts,client_packages http_proxy sqs_proxies zsh $(PACKAGES:%=client_%@wide) relay_killed@100000 spool_killed@20 \
  sandbox_faults@compiled_clients)
SCRIPTS := $(call scripts,$(PACKAGES:%=client_%@core) golden@newest golden@older) $(filter-out $(WIDE_SCRIPTS) \
  tests/integration/compat/% $(call scripts,workers $(PACKAGES:%=client_%)),$(sort $(wildcard tests/integration/*/test_*.sh)))

# The previous release is built from git, so its tests are skipped in a source archive.
$(BUILD)/releases/built: tests/releases/build deploy/libraft
	@mkdir -p $(@D)
	$(say) MAKE "the previous release"
	@$(NICE) $< '$(BUILD)' > $@
ifneq ($(wildcard .git),)
  RELEASED      := $(BUILD)/releases/built
  RELEASED_ROWS := rows/released
  UPGRADE       := $(call scripts,upgrade)
  SCRIPTS       += $(UPGRADE) $(call scripts,changed_rules held_cluster released_rows@quick released_rails spool_releases)
else
  RELEASED_ROWS := releases
  WIDE_SCRIPTS  := $(filter-out $(call scripts,client_packages dist),$(WIDE_SCRIPTS))
endif
$(call add_test,releases,echo 'MISSING: the tests of the previous release and of the release files need a git clone')

$(foreach s,$(SCRIPTS) $(WIDE_SCRIPTS),$(call add_test,$s,$(subst @, ,$s)))
$(call passed,$(INTEGRATION)): $(PROGRAMS) $(call texts,deploy/tls)
$(B)/logs/tests/integration/cluster/test_failover.log: private ARGUMENTS := $(if $(filter release,$(VARIANT)),5,2)
# Tests that install the whole build must find it complete, or they would build the same files at once.
TEST_AIDS := $(EXAMPLES) $(PAGES) $(B)/tests/chaos/shim.so $(if $(filter release,$(VARIANT)),$(B)/$(LIBREAL))
$(call passed,$(filter-out $(FIRST_SCRIPTS) $(FIRST_PROGRAMS),$(SCRIPTS) $(WIDE_SCRIPTS) $(INTEGRATION))): $(TEST_AIDS)

# ---- The conformance rows ----

# A test of rows starts two dozen workers, so only one runs at a time.
define rows_rule
$(call passed,rows/$(1)): $(TEST_AIDS)
$(call passed,rows/$(1)): private LOCK := flock -o $(BUILD)/rows.lock env
endef
add_rows = $(call add_test,rows/$(1),$(2))$(eval $(rows_rule))
RIG := tests/integration/workers/test_workers.sh
$(call add_rows,all,$(RIG))
$(foreach r,$(PACKAGES) work libkathikon,$(call add_rows,$r,$(RIG) --runtime=$r))
# The packages send the same requests at both levels, so Go represents them in the rows of a held level and of the previous release.
SOME_RUNTIMES := --runtime=go --runtime=work --runtime=libkathikon
level_named    = $(shell sed -n 's/^#define $(1)  *\([0-9]*\)u$$/\1/p' raft_fsm/fsm.h 2>/dev/null)
HELD_LEVEL    := $(call level_named,LEVEL_SERVED_MIN)
HELD_ROWS     := $(if $(filter-out $(call level_named,FSM_LEVEL),$(HELD_LEVEL)),rows/held)
$(call add_rows,held,$(RIG) --level $(HELD_LEVEL) $(SOME_RUNTIMES))
$(call add_rows,released,$(call scripts,released_rows) core $(SOME_RUNTIMES))

# These scripts are long, and the sanitizers cannot check what most of them cover.
UNSANITIZED := applications changed_rules client_elixir@core client_javascript@core client_python@core clients_failover dashboard development django \
  lagging_nodes migrating outbox_page push readme relay_killed relay_link released_rails released_rows@quick retry_keep_going \
  spool_killed spool_releases sqs_clients sqs_failover worker_services
ifeq ($(VARIANT),release)
  NODE_TESTS := rows/all $(HELD_ROWS) $(RELEASED_ROWS) $(SCRIPTS) $(INTEGRATION)
else
  NODE_TESTS := rows/work rows/libkathikon $(INTEGRATION) $(filter-out $(call scripts,$(UNSANITIZED)),$(SCRIPTS)) \
    $(call scripts,client_go@wide client_ruby@wide setup_certificates setup_files)
endif
NODE_TEST_PROGRAMS := $(PROGRAMS) $(INTEGRATION) $(TEST_AIDS)

# ---- Chaos tests, with fixed seeds ----

add_chaos = $(call add_test,$(1),$(2))$(eval $(call passed,$(1)): $(CHAOS))
CHAOS_MAIN := $(firstword $(CHAOS)) --seed 1
$(call add_chaos,chaos/broken,$(CHAOS_MAIN) --seconds 4 canary own/everything)
$(call add_chaos,chaos/killed,$(CHAOS_MAIN) --seconds 5 own/kill)
$(call add_chaos,chaos/groups,$(CHAOS_MAIN) --count 20 groups)
$(call add_chaos,product/3,tests/chaos/product/main.py 3)
$(foreach t,checks worker_checks,$(call add_test,product/$t,tests/chaos/product/test_$t.py))
CHAOS_TESTS := $(addprefix chaos/,broken killed groups) $(addprefix product/,3 checks worker_checks)

# ---- The four promises of the job model, with fixed seeds ----

$(call add_test,promises,tests/promises/main.py)

# ---- File systems that lose or reject writes ----

DISK_TESTS := disks/failed_close disks/power_cuts
$(call add_test,disks/failed_close,tests/disks/failed_close.py)
$(call add_test,disks/power_cuts,tests/disks/power_cuts.py --seed 1 --cuts 1 control/nobarrier ext4/moved)

# ---- Sanitizers ----

# What CI runs in the asan variant, which clang builds, with different warnings than gcc. The tests in SANITIZED run only in that
# variant, unless `make test` includes them. The tests in SLOW_UNITS compute for seconds in that variant, and are left to `make asan`.
SANITIZED  := $(call scripts,relay push dump http_api sqs_api tls) $(INTEGRATION)
SLOW_UNITS := $(MODEL) $(NEXT_TEST) $(addprefix $(B)/tests/unit/,node/access/test_teams node/cron/test_cron \
  $(addprefix node/storage/test_,wal wal_corruption wal_crash) \
  $(addprefix node/replica/test_,catch_up claims cluster disk_space failover feature_level lost_payloads membership payloads rebuild \
    recheck repair schedules slow_link snapshots successors) \
  $(addprefix raft_fsm/test_,causes determinism fairness finish scan_cost search snapshot))
TESTS_asan := $(SANITIZED) same $(filter-out $(SIM_MAIN) $(SLOW_UNITS),$(SIM) $(FAST))
TESTS_tsan := $(call scripts,backup) $(FIRST_PROGRAMS) $(FAST)
# One sub-make builds each variant. It must not write the files that all variants share while this make does.
SHARED_BY_VARIANTS := $(PUBLIC) $(EMBEDDED) $(PAGES) $(BUILD)/libraft.ok
variant-asan variant-tsan: variant-%: | $(SHARED_BY_VARIANTS)
	+@$(MAKE) VARIANT=$* variant
variant: $(call passed,$(TESTS_$(VARIANT)))
	@:
ready-variant-asan: | $(SHARED_BY_VARIANTS)
	+@$(MAKE) VARIANT=asan ready-integration

# The traces of the seeds 1 to 5 must not depend on the compiler.
$(call passed,same): tests/sim/same.sh $(BUILD)/release/tests/sim/sim_main $(SIM_MAIN)
	@$(COMPUTE) $< 5 $(filter %/sim_main,$^)
# That test and the upgrade also need parts of the release build.
ifneq ($(VARIANT),release)
  FROM_RELEASE := $(addprefix $(BUILD)/release/,tests/sim/sim_main $(LIBREAL))
  $(call passed,$(UPGRADE)): $(FROM_RELEASE)
  $(FROM_RELEASE) &: FORCE | $(SHARED_BY_VARIANTS)
	+@$(MAKE) -s VARIANT=release $(FROM_RELEASE)
endif

# ---- Lint ----

LINT_FIRST  := $(addprefix lint/,layers banned libraft markdown)
LINT_BINARY := $(addprefix lint/,symbols circles binary)
LINT        := $(addprefix lint/,tidy scripts python elixir golang ruby javascript typescript checkjs format phrases spelling packages \
  cases commands size plants man pages calls slow) $(LINT_FIRST) $(LINT_BINARY)
LINT_WIDE   := lint/headers lint/asserts lint/sourcing
$(B)/logs/lint/%.log: FORCE | $(PUBLIC) $(EMBEDDED) $(BUILD)/libraft.ok
	@CC='$(CC)' BUILD=$(BUILD) $(COMPUTE) tests/lint/run.sh $*
$(call passed,$(LINT_BINARY)): $(PROGRAMS)
$(call passed,lint/slow): FORCE
	@$(TEST) $@ tests/slow.sh --stale

# ---- The goals ----

TEST_TESTS  := $(FIRST_PROGRAMS) $(FIRST_SCRIPTS) $(SIM_FIRST) year/45 $(FAST) $(LINT_FIRST)
CHECK_TESTS := $(filter-out $(SANITIZED),$(NODE_TESTS)) $(CHAOS_TESTS) $(DISK_TESTS) $(SIM_REST) promises counts valgrind
# Tests write no bytecode, so each of their Python processes would compile the package again.
bytecode:
	@/usr/bin/python3 -m compileall -qq client/python/kathikon || true
# This goal needs only the packages of `make test`, so CI builds it while the other packages are being installed.
ready-release: $(PROGRAMS) $(TEST_AIDS) $(SIM_MAIN) $(CHAOS) $(RELEASED)
ready-check: bytecode ready-release ready-variant-asan
# The longest tests start first.
run-check: $(call passed,rows/all lint/tidy) variant-asan $(call passed,$(CHECK_TESTS) $(LINT) $(TEST_TESTS))
ready-test: $(PROGRAMS) $(FIRST_PROGRAMS)
run-test: $(call passed,$(TEST_TESTS))
run-unit: $(call passed,$(FAST))
ready-integration: $(NODE_TEST_PROGRAMS)
run-integration: $(call passed,$(NODE_TESTS))
run-lint: $(call passed,$(LINT) $(LINT_WIDE))

# A test can be selected if CI or `make check-wide` runs it, or if it is a runtime's rows.
SELECTABLE = $(sort $(patsubst $(B)/%,%,$(TEST_TESTS) $(CHECK_TESTS) $(SANITIZED) $(WIDE_TESTS) $(addprefix rows/,$(PACKAGES) work libkathikon)))
check-changed:
	+@KTH_BUILD=$(B) KTH_TESTS='$(SELECTABLE)' KTH_WIDE='$(WIDE_TESTS)' KTH_LINTERS='$(LINT) $(LINT_WIDE)' tests/changed.sh $(SIDE_BY_SIDE)
