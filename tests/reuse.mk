# The costly tests that run only when their subject changes; included by the Makefile. Each of them has a counterpart that always runs
# against today's node. A pass counts for a week in all clones, and `make repetitions` runs these tests regardless.

# $(1): test, $(2): the paths of its subject and its helpers.
define on_change_rule
ON_CHANGE += $(1)
ifeq ($(MAKECMDGOALS),run-repetitions)
$(call passed,$(1)): FORCE
else
$(call passed,$(1)): private REUSE = \
  $(call unless_passed,$(2) $(wildcard $(call script_of,$(1))) tests/integration/shell tests/integration/harness)
endif
endef
on_change = $(eval $(call on_change_rule,$(1),$(2)))

# The rows for Go, the C library and the CLI always run, as do each package's own tests and the whole-product test.
$(foreach p,python javascript ruby elixir,$(call on_change,rows/$p,client/$p rpc/api/openapi.yaml tests/integration/workers))
$(call on_change,web_apps,client/python client/javascript tests/integration/workers/web_apps)

# These tests compare two versions of a package on the same node. The comparisons of the node and the C library always run. So does
# a subject with a known regression, because its warning must appear.
regresses = $(shell grep -ls '^regression ' tests/releases/behavior/$(1)/differences.txt)
$(foreach s,$(PACKAGES) rails,$(if $(call regresses,$s),, \
  $(call on_change,$(call scripts,behavior@$s),client/$(s:rails=ruby) CHANGELOG.md tests/releases/build tests/releases/behavior)))

# The test that opens every page always runs.
$(call on_change,$(call scripts,dashboard),client/dashboard rpc/api rpc/json deploy/monitoring tests/integration/dashboard)

# test_dist.sh, test_setup.sh and test_demo.sh always run.
$(call on_change,$(call scripts,client_packages),client/python client/javascript client/elixir package.json \
  tests/integration/clients/types tests/integration/packaging/contents.sh)
$(call on_change,$(call scripts,server_packages),client/python client/javascript deploy/static)
$(call on_change,$(call scripts,setup_directory),deploy/setup deploy/tls)
$(call on_change,$(call scripts,demo_shutdown),deploy/run-demo deploy/demo)

# This test needs no counterpart, because it uses no node.
$(call on_change,$(call scripts,alerts),deploy/monitoring tests/integration/monitoring)
