# The slow checks, which run what CI omits or runs only briefly; included by the Makefile. tests/slow.txt lists their commands.

check-slow:
	@tests/slow.sh '$(BUILD)/slow' $(ONLY)

# ---- The wide check: the outer tests, and the longer forms of the tests in check.mk ----

$(call add_rows,held_packages,$(RIG) --level $(HELD_LEVEL) $(addprefix --runtime=,$(filter-out go,$(PACKAGES))))
$(call add_test,web_apps,tests/integration/workers/web_apps/run.sh)
$(call add_test,deb,env -u MAKEFLAGS deploy/deb/build '$(BUILD)' '$(VERSION)')
$(call add_test,lint/self_test,tests/lint/self_test.sh)
$(call add_chaos,chaos/users,$(CHAOS_MAIN) --seconds 5 --users own/everything)
$(call add_chaos,chaos/large,$(CHAOS_MAIN) --seconds 6 --large own/storage)
$(call add_chaos,chaos/region,$(CHAOS_MAIN) --count 1 region)
$(call add_chaos,chaos/soak,env SOAK_RATE=500 SOAK_EVERY=5 SOAK_DISK=768 $(CHAOS_MAIN) --count 1 soak)
# With the seed of CI, these seeds use all five packages. The even seed uses the push worker.
$(foreach s,20 25,$(call add_chaos,product/$s,tests/chaos/product/main.py $s))
$(call passed,deb): $(TEST_AIDS)
$(call passed,failover/20): $(B)/tests/integration/cluster/test_failover $(PROGRAMS)
	@$(TEST) $@ $< 20
$(call passed,schedule_year): $(B)/tests/unit/raft_fsm/test_schedule
	@KTH_FULL_YEAR=1 $(COMPUTE) $<

WIDE_TESTS := $(HELD_ROWS:%=%_packages) $(WIDE_SCRIPTS) $(if $(RELEASED),,releases) $(SANITIZED) web_apps deb \
  $(addprefix chaos/,users large region soak) product/20 product/25 failover/20 schedule_year year/365 lint/self_test
# The benchmarks only have to build.
ready-check-wide: bytecode $(NODE_TEST_PROGRAMS) $(CHAOS) $(RELEASED) $(BENCH) $(PEER_LOAD)
run-check-wide: $(call passed,$(WIDE_TESTS) $(LINT_WIDE))

# ---- Sanitizers and the static analyzer ----

run-asan run-valgrind: run-%:
	+@$(MAKE) VARIANT=$* run-unit
run-tsan: variant-tsan
run-analyzer: $(call passed,lint/analyzer)

# ---- The previous release ----

$(foreach c,released current,$(call add_rows,compat/$c,$(call scripts,released_rows) $c))
$(call add_chaos,product/upgrade,tests/chaos/product/upgrade.sh)
ready-check-compat: bytecode $(NODE_TEST_PROGRAMS) $(CHAOS) $(RELEASED)
run-check-compat: $(call passed,rows/compat/released rows/compat/current product/upgrade)

# ---- Frameworks and supervisors, from conda-forge, npm and Debian 13 ----

FRAMEWORKS :=
add_framework = $(call add_test,frameworks/$(1),$(2))$(eval FRAMEWORKS += frameworks/$(1))
conda = "`tests/support/environment conda $(1)`"/bin
$(foreach f,express nextjs nestjs fastapi,$(call add_framework,$f,tests/integration/frameworks/$f.sh))
$(call add_framework,rails,tests/integration/frameworks/rails.sh deployment examples environments test_command)
$(call add_framework,django,env KTH_PYTHON=$(call conda,python django gunicorn psycopg)/python3 $(call scripts,django))
$(call add_framework,greenlets,env KTH_GUNICORN=$(call conda,python gunicorn=25 gevent eventlet)/gunicorn $(call scripts,client_python) greenlets)
$(call add_framework,oldest_pydantic,env KTH_PYDANTIC===2.11.3 $(call scripts,development) python)
$(call add_framework,rails_on_debian_13,tests/integration/clients/rails_check.sh)
$(call add_framework,reloaders,tests/integration/development/reloaders.sh)
$(call add_framework,supervisors,tests/integration/docs/supervisors.sh)
$(call add_framework,push,tests/integration/docs/push/run.sh)
ready-check-frameworks: $(PROGRAMS) $(TEST_AIDS)
run-check-frameworks: $(call passed,$(FRAMEWORKS))

# ---- The simulator ----

N        ?= 200
SIM_SEED ?= 1
run-sim: $(call passed,sim/$(SIM_SEED)+$(N))

# Injects known bugs into a copy of the tree. The simulator must find each within 500 seeds, unless the bug names another test.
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

# Each core runs this many rounds, of about a minute each, from its own random seed. Each round also adds 200 histories to the promise test.
EXPLORE_ROUNDS ?= 10
explore:
	+@$(PARALLEL_MAKE) $(PROGRAMS) $(SIM_MAIN) $(MODEL) $(CHAOS) $(B)/tests/unit/node/access/test_teams
	@seq $(PARALLEL) | $(TEST_ENV) xargs -P 0 -I {} tests/explore.sh $(EXPLORE_ROUNDS)
	@$(TEST_ENV) tests/promises/main.py --seed $$(shuf -i 1-2000000000 -n 1) --count $$((200 * $(EXPLORE_ROUNDS))) --jobs $$((4 * $(PARALLEL)))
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
