#!/usr/bin/env bash
# Tests that a shell test counts as failed if it exits early, or if its node fails.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

ends() { # CODE LINE...: a test with these lines ends with this code
  local wanted=$1 code
  shift
  printf '%s\n' ". '$root/tests/integration/shell/common.sh'" "$@" >"$scratch/test.sh"
  KTH_BUILD=$build bash "$scratch/test.sh" >"$scratch/said" 2>&1
  code=$?
  [ "$code" -eq "$wanted" ] || fail "$* ended with $code: $(cat "$scratch/said")"
  rm -rf -- "$(sed -n 's/^kept: //p' "$scratch/said")"
}

# shellcheck disable=SC2016 # the other shell reads them
ends 1 'passed one' 'echo "$nobody_has_set_this"' 'passed two'
ends 1 'fail "as it should"'
ends 3 'exit 3'
ends 0 'passed one' 'passed two'
passed 'a test that ends early has failed'

ends 0 'start_node a' 'grep -q . <(marked) || exit' 'stop_node a KILL' 'start_node a' 'stop_node a'
ends 1 'start_node a' 'stop_node a' 'start_node a --no-such-flag'
expect_text "$scratch/said" "unknown option '--no-such-flag'"
ends 1 'start_node a' 'stop_node a ALRM'
expect_text "$scratch/said" 'node a exited with 142'
passed 'a node that does not restart or does not shut down gracefully fails its test'
