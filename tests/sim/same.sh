#!/usr/bin/env bash
# Checks that the simulator is deterministic across compilers and optimization levels. Compares the trace hash of 20 seeds
# between the given builds of sim_main.
#
#   tests/sim/same.sh SIM_MAIN...
set -euo pipefail

traces() { "$1" --count 20 --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$'; }

first=$(traces "$1")
[ "$(wc -l <<<"$first")" = 20 ] || { echo "$1 gave no traces of 20 seeds"; exit 1; }
for program in "${@:2}"; do
  diff <(echo "$first") <(traces "$program") || { echo "$program goes another way than $1"; exit 1; }
done
