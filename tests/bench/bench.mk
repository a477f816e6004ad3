# The benchmarks; included by the Makefile. README.md in this directory describes them.

# Runs all benchmarks in about 15 minutes, and writes JSON lines and tables to $(BUILD)/bench. BENCH_SECONDS is the duration
# of one phase.
BENCH_SECONDS ?= 2
BENCH_RUNS    ?= 3
BENCH_TO      := $(BUILD)/bench
CLUSTER_BENCH  = $(TEST_ENV) $(B)/tests/bench/cluster/bench_cluster --seconds
bench: $(PROGRAMS) $(BENCH) $(B)/tests/chaos/shim.so
	@mkdir -p $(BENCH_TO); rm -f $(BENCH_TO)/*.jsonl
	@for b in $(filter-out %/bench_cluster,$(BENCH)); do echo "== $$b"; ./$$b || exit 1; done | tee $(BENCH_TO)/parts.txt
	@for n in 1 3; do $(CLUSTER_BENCH) 1 --runs $(BENCH_RUNS) --nodes $$n plan own > $(BENCH_TO)/nodes-$$n.jsonl || exit 1; done
	@$(CLUSTER_BENCH) 1 --runs 1 --nodes 5 conc64 mixed > $(BENCH_TO)/nodes-5.jsonl
	@$(CLUSTER_BENCH) $(BENCH_SECONDS) --runs $(BENCH_RUNS) disk handover failover grow crowd shares web groups tenants \
	  beside deep > $(BENCH_TO)/cluster.jsonl
	@$(CLUSTER_BENCH) $(BENCH_SECONDS) payloads > $(BENCH_TO)/payloads.jsonl
	@tests/integration/sqs/isolate env $(CLUSTER_BENCH) $(BENCH_SECONDS) sqs > $(BENCH_TO)/sqs.jsonl
	@tests/bench/report.py --plots $(BENCH_TO) $(BENCH_TO)/*.jsonl
	@tests/bench/report.py $(BENCH_TO)/*.jsonl | tee $(BENCH_TO)/tables.md
	+@$(MAKE) bench-latency

# Runs only the part of `make bench` that counts syncs and round trips, and measures the CPU time of HTTP requests.
bench-latency: $(PROGRAMS) $(B)/tests/chaos/shim.so
	@mkdir -p $(BENCH_TO)
	@for b in serial_steps http_cost; do \
	  $(TEST_ENV) tests/bench/latency/$$b.py > $(BENCH_TO)/$$b.md && cat $(BENCH_TO)/$$b.md || exit 1; \
	done

# Runs only the phases of `make bench` that measure large jobs on disk, in about four minutes.
bench-payloads: $(PROGRAMS) $(BENCH)
	@mkdir -p $(BENCH_TO)
	@$(CLUSTER_BENCH) $(BENCH_SECONDS) payloads > $(BENCH_TO)/payloads.jsonl
	@tests/bench/report.py $(BENCH_TO)/payloads.jsonl

# The default size of capacity needs root, as does bench-holes. SIZE=large selects the largest backlogs. See tests/bench/README.md.
CAPACITY := $(if $(filter large,$(SIZE)),capacity_large.py,capacity.sh)
capacity: $(PROGRAMS) $(if $(filter large,$(SIZE)),,$(BENCH))
	@mkdir -p $(BENCH_TO)
	@$(TEST_ENV) tests/bench/$(CAPACITY) $(BENCH_OPTIONS) > $(BENCH_TO)/$(basename $(CAPACITY)).jsonl
	@tests/bench/report.py $(BENCH_TO)/$(basename $(CAPACITY)).jsonl
bench-actions: $(PROGRAMS)
	@$(TEST_ENV) tests/bench/bulk_actions.sh
	@$(TEST_ENV) tests/bench/bulk_cancel.py "$$(tests/bench/build_release.sh)/kathikond"
bench-dashboard: $(PROGRAMS)
	@$(TEST_ENV) tests/bench/dashboard.py
bench-start: $(PROGRAMS)
	@tests/bench/start.py "$$(tests/bench/build_release.sh)/kathikond" $(B)/kathikond
bench-holes: $(PROGRAMS) $(BENCH)
	@$(TEST_ENV) tests/bench/holes.sh

# Installs other queue systems and runs the same phases on them, in about 25 minutes. The runs alternate with Kathikon's, because
# the machine's speed varies. PHASES selects groups of phases, and the results of the other groups are kept.
PHASES ?= plan large failover
OUR_PHASES_plan     = for n in 1 3; do $(CLUSTER_BENCH) 1 --runs 1 --nodes $$n plan own >> $(BENCH_TO)/nodes-$$n.jsonl || exit 1; done
OUR_PHASES_large    = for n in 1 3; do $(CLUSTER_BENCH) 1 --runs 1 --nodes $$n large || exit 1; done
OUR_PHASES_failover = $(CLUSTER_BENCH) 1 --runs 1 failover
bench-peers: $(PROGRAMS) $(BENCH) $(PEER_LOAD) $(B)/tests/chaos/shim.so
	$(foreach p,$(PHASES),$(if $(OUR_PHASES_$(p)),,$(error PHASES can contain plan, large and failover, but not $(p))))
	@mkdir -p $(BENCH_TO); rm -f $(if $(filter plan,$(PHASES)),$(BENCH_TO)/nodes-[13].jsonl)
	@$(foreach p,$(PHASES),for run in $$(seq $(BENCH_RUNS)); do \
	  $(OUR_PHASES_$(p)) && $(TEST_ENV) tests/bench/peers/run.sh --install --seconds 1 --runs 1 --phases $(p) || exit 1; \
	done > $(BENCH_TO)/peers-$(p).jsonl;)
	@tests/bench/report.py $(BENCH_TO)/*.jsonl | tee $(BENCH_TO)/tables.md

# Installs other job queues, and compares the language packages with them in about 30 minutes. ROWS selects rows, and
# BENCH_OPTIONS holds other options of run.py.
SLOW_LINK := $(B)/tests/bench/languages/imitation/slow_link_main
SLOW_SYNC := $(B)/tests/bench/languages/imitation/slow_sync.so
$(SLOW_LINK): $(SLOW_LINK).o
	$(say) LINK $@
	$(call link)
$(SLOW_SYNC): tests/bench/languages/imitation/slow_sync.c tests/bench/languages/imitation/clock.h $(STAMP) | $(SLOW_LINK)
	$(say) CC $@
	$(Q)$(NICE) $(CC) -std=c23 -D_GNU_SOURCE $(WARN) $(WERROR) -I. -O2 -fPIC -shared $< -o $@
$(call passed,tests/integration/clients/test_bench_imitation.sh): $(SLOW_LINK) $(SLOW_SYNC) \
  $(call texts,tests/bench/languages tests/integration/harness)
bench-languages: $(PROGRAMS) $(SLOW_LINK) $(SLOW_SYNC)
	@mkdir -p $(BENCH_TO)
	@$(TEST_ENV) tests/bench/languages/run.py --install --json $(BENCH_TO)/languages.jsonl $(BENCH_OPTIONS) $(ROWS)

# Measures up to 10,000 simulated workers. BENCH_OPTIONS holds the arguments of run.py.
FLEET_MODEL := $(call objects,tests/bench/fleet/workers.c tests/bench/fleet/transport.c tests/bench/fleet/leader.c)
FLEET_LOAD  := $(B)/tests/bench/fleet/load_main
$(FLEET_LOAD): $(FLEET_LOAD).o $(FLEET_MODEL) $(call objects,tests/bench/fleet/network.c tests/support/prng.c raft_fsm/base/assert.c)
	$(say) LINK $@
	$(call link,-lgnutls)
FLEET_TRACE := $(B)/tests/bench/fleet/trace_main
$(FLEET_TRACE): $(FLEET_TRACE).o $(FLEET_MODEL)
	$(say) LINK $@
	$(call link)
$(call passed,tests/integration/clients/test_fleet_rhythm.sh): $(FLEET_TRACE) $(FLEET_LOAD)
bench-fleet: $(B)/kathikond $(FLEET_LOAD)
	@$(TEST_ENV) tests/bench/fleet/run.py $(BENCH_OPTIONS)

# Measures reconnection storms on slowed nodes. BENCH_OPTIONS holds the arguments of storm.py.
$(B)/tests/bench/fleet/slow_http.so: tests/bench/fleet/slow_http.c $(STAMP) | $(FLEET_LOAD)
	$(say) CC $@
	$(Q)$(NICE) $(CC) -std=c23 -D_GNU_SOURCE $(WARN) $(WERROR) -O2 -fPIC -shared $< -lgnutls -o $@
bench-storm: $(PROGRAMS) $(FLEET_LOAD) $(B)/tests/bench/fleet/slow_http.so
	@$(TEST_ENV) tests/bench/fleet/storm.py $(BENCH_OPTIONS)

# Floods a cluster with bulk enqueues, in about 8 minutes. BENCH_OPTIONS holds the arguments of run.py.
bench-overload: $(B)/kathikond $(B)/tests/chaos/shim.so
	@$(TEST_ENV) tests/bench/overload/run.py $(BENCH_OPTIONS)

# Compares the outbox relay with a queue table in the same database. It takes a minute or two.
bench-relay: $(PROGRAMS)
	@$(TEST_ENV) tests/bench/relay.sh

# Measures how much of a narrow link the relays use. It takes about 12 minutes, and needs little CPU time.
.PHONY: bench-relay-link
bench-relay-link: $(PROGRAMS)
	@$(TEST_ENV) tests/bench/relay_link.sh

# Compares `kathikon work --url` with `--exec curl` in half a minute.
bench-push: $(PROGRAMS)
	@$(TEST_ENV) tests/bench/push.sh

# Runs these benchmarks, and updates README.md and the result pages. Use an idle machine, and commit the changes.
bench-results:
	+@$(MAKE) bench
	+@$(MAKE) bench-peers
	+@$(MAKE) bench-languages
	+@$(MAKE) bench-fleet BENCH_OPTIONS='--workers 1000,3000,6000 --busy 200 --publish'
	+@$(MAKE) bench-overload BENCH_OPTIONS=--publish
	@tests/bench/report.py --publish . $(BENCH_TO)/*.jsonl
