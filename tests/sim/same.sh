#!/usr/bin/env bash
# Checks that the simulator is deterministic across compilers and optimization levels. Compares the trace hashes of the first COUNT
# seeds between the given builds of sim_main.
#
#   tests/sim/same.sh COUNT SIM_MAIN...
set -euo pipefail
count=${1:?missing argument: COUNT}
shift

traces() { "$1" --count "$count" --hashes | grep -E '^[0-9]+ [0-9a-f]{16}$'; }

first=$(traces "$1")
[ "$(wc -l <<<"$first")" = "$count" ] || { echo "$1 gave no traces of $count seeds"; exit 1; }
for program in "${@:2}"; do
  diff <(echo "$first") <(traces "$program") || { echo "$program goes another way than $1"; exit 1; }
done
