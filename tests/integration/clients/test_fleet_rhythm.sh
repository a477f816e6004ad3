#!/usr/bin/env bash
# Tests that the simulated workers of the fleet benchmark follow the rhythm of the packages in
# client/python client/ruby client/go client/javascript client/elixir
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

/usr/bin/python3 -B "$root/tests/bench/fleet/rhythm_check.py" "$build/tests/bench/fleet/trace_main" ||
  fail 'the simulated workers differ from the packages'
passed 'the simulated workers follow the rhythm of the packages'
