# The slow checks, which repeat at full length what CI runs briefly; included by the Makefile. tests/slow.txt lists their commands.

check-slow:
	@tests/slow.sh '$(BUILD)/slow' $(ONLY)

# ---- Repetitions of the tests in check.mk ----

ready-repetitions: $(NODE_TEST_PROGRAMS)
# One script runs the rows of all runtimes, because it limits how many workers run at once.
run-repetitions: $(call passed,$(REPETITIONS) $(SANITIZED) failover-20)
$(call passed,failover-20): $(B)/tests/integration/cluster/test_failover $(PROGRAMS)
	@$(TEST) $@ $< 20

run-asan run-tsan run-valgrind: run-%:
	+@$(MAKE) VARIANT=$* run-unit

# ---- The simulator ----

N        ?= 200
SIM_SEED ?= 1
run-sim: $(call passed,sim/$(SIM_SEED)+$(N))

# Injects known bugs into a copy of the tree. The simulator must find each within 500 seeds.
sim-planted: $(SIM_MAIN)
	@$(TEST_ENV) tests/sim/planted.sh $(BUILD)/planted 500

# Checks that gcc and clang, with and without optimization, produce the same simulation traces.
sim-same:
	+@for how in 'gcc release' 'gcc debug' '$(CLANG) release' '$(CLANG) debug'; do set -- $$how; \
	  $(PARALLEL_MAKE) -s DEVELOPER=0 CC=$$1 VARIANT=$$2 BUILD=$(BUILD)/same/$$1 \
	    $(BUILD)/same/$$1/$$2/tests/sim/sim_main || exit 1; done
	@tests/sim/same.sh 20 $(foreach b,gcc/release gcc/debug $(CLANG)/release $(CLANG)/debug,$(BUILD)/same/$b/tests/sim/sim_main) && \
	  echo 'all four builds produce the same traces'

# ---- Other runtimes and systems ----

# Tests the language packages on the newest runtimes. CI does not run this goal, because its result changes without a commit.
NEWEST_ENVS ?= $(BUILD)/newest
.PHONY: check-newest
check-newest: $(PROGRAMS)
	@$(TEST_ENV) tests/integration/clients/newest.sh '$(NEWEST_ENVS)' $(LANGUAGES)

# Tests the Helm chart against a Kubernetes control plane, and the other files for operators. It needs root and conda-forge.
K8S_ENV ?= $(BUILD)/k8s
.PHONY: k8scheck
k8scheck: $(PROGRAMS)
	@$(TEST_ENV) tests/kubernetes/check.sh '$(K8S_ENV)'

# Runs the packages, the units, Compose and the chart's pods in an emulated machine. It needs root, a Debian mirror and conda-forge.
VM_STEPS ?= services upgrade static power compose kubelet
.PHONY: vmcheck
vmcheck: deb $(filter static,$(VM_STEPS))
	@tests/vm/check.sh '$(BUILD)' $(VM_STEPS)

# ---- Chaos tests, with a fresh seed that they print ----

CHAOS_SEED  ?= $(shell date +%s)
CHAOS_RUN    = $(TEST_ENV) $(firstword $(CHAOS)) --seed $(CHAOS_SEED)
chaos: $(PROGRAMS) $(CHAOS)
	@$(CHAOS_RUN) --seconds 25 canary own
	@$(CHAOS_RUN) --seconds 25 --users canary own
	@$(CHAOS_RUN) --seconds 25 --large canary $(addprefix own/,kill power disk cluster storage everything)
	@$(CHAOS_RUN) --count 1 region
	@$(TEST_ENV) tests/chaos/product/main.py --count 15 $(CHAOS_SEED)
chaos-bars: $(PROGRAMS) $(CHAOS)
	@$(CHAOS_RUN) bars
# The soak test reads its other settings, such as SOAK_RATE, from the environment. See tests/chaos/README.md.
SOAK_MINUTES ?= 120
soak: $(PROGRAMS) $(CHAOS)
	@$(CHAOS_RUN) --count $(SOAK_MINUTES) soak
chaos-long: $(PROGRAMS) $(CHAOS)
	@$(CHAOS_RUN) canary all
	@$(CHAOS_RUN) --dead dqlite
	@$(CHAOS_RUN) --large canary own dqlite
	@$(CHAOS_RUN) --users canary own dqlite
	@$(CHAOS_RUN) --count 120 region
	@$(TEST_ENV) tests/chaos/product/main.py --count 300 $(CHAOS_SEED)

# ---- Fresh seeds and fuzzing ----

EXPLORE_ROUNDS ?= 10
explore:
	+@$(PARALLEL_MAKE) $(SEEDED)
	@$(TEST_ENV) tests/explore.sh $(EXPLORE_ROUNDS)
	+@for target in $(FUZZERS); do $(MAKE) fuzz T=$$target || exit 1; done

# libFuzzer writes a failing input to the corpus, which `make test` replays. Other new inputs stay in the build directory.
T            ?= apply
FUZZ_SECONDS ?= 60
fuzz:
	+@$(PARALLEL_MAKE) VARIANT=fuzz $(BUILD)/fuzz/tests/fuzz/fuzz_$(T)
	@mkdir -p $(BUILD)/fuzz/new_$(T)
	$(BUILD)/fuzz/tests/fuzz/fuzz_$(T) -max_total_time=$(FUZZ_SECONDS) -max_len=4096 -verbosity=0 -print_funcs=0 -print_final_stats=1 \
	  -artifact_prefix=tests/fuzz/corpus/$(T)/ $(BUILD)/fuzz/new_$(T) tests/fuzz/corpus/$(T)

# ---- Coverage ----

# Lists the lines that no unit test reaches. In the state machine, only assertions should be unreached. The unit tests of
# libkathikon use a mock cluster, and the integration tests cover more of that library.
COVERED ?= raft_fsm client/lib
coverage:
	@rm -rf $(BUILD)/coverage/logs; find $(BUILD)/coverage -name '*.gcda' -delete 2>/dev/null || true
	+@$(SIDE_BY_SIDE) VARIANT=coverage run-unit
	@for part in $(COVERED); do \
	  find $(BUILD)/coverage/$$part -name '*.gcno' -exec gcov -t {} + 2>/dev/null | awk -F: -v part="$$part" \
	    '$$3 == "Source" { own = index($$4, part "/") == 1; file = $$4 } !own { next } $$1 + 0 > 0 { hit++ } \
	     /^ *#####/ && !/KTH_ASSERT/ { print file ":" $$2 + 0 ":" $$3; n++ } \
	     END { printf "%s: %d lines covered, %d not covered\n", part, hit, n }'; \
	done
