#!/usr/bin/env bash
# Runs the randomized tests with fresh seeds, and prints each failing command with the commit, because a seed reproduces its
# failure only on the same code.
#
#   tests/explore.sh ROUNDS [SEED]    counts up from SEED, which is random by default
#
# KTH_BUILD is the build directory. EXPLORE_SEEDS is the number of seeds in a round, and defaults to 50.
set -uo pipefail
build=${KTH_BUILD:-build/release}
count=${EXPLORE_SEEDS:-50}
if ! [[ "$count $*" =~ ^[1-9][0-9]*(\ [1-9][0-9]*){1,2}$ ]]; then
  echo "usage: [EXPLORE_SEEDS=N] $0 ROUNDS [SEED]; all numbers must be positive" >&2
  exit 2
fi
first=${2:-$((SRANDOM + 1))}
seed=$first
commit=$(git -C "$(dirname "$0")" describe --always --dirty --exclude '*' 2>/dev/null) || commit=unknown
failed=0

# try PROGRAM ARGUMENT...: runs a program of the build, and prints its output if it fails, or else its skips.
try() {
  local output
  output=$(timeout -k 10 900 "$build/$1" "${@:2}" 2>&1 </dev/null) && { sed -n '/^SKIPPED: /p' <<<"$output" && return; }
  printf '%s\nFAILED at commit %s: %s/%s\n' "$output" "$commit" "$build" "$*"
  failed=1
}

echo "exploring from seed $seed at commit $commit"
for ((round = 1; round <= $1; round++)); do
  try tests/model/test_model $((first + round - 1))
  try tests/chaos/chaos_main --seed $((first + round - 1)) --seconds 5 own/everything
  for ((i = 0; i < count; i++, seed++)); do
    try tests/sim/sim_main --seed "$seed"
    try tests/unit/node/access/test_teams "$seed"
  done
  echo "round $round of $1 is done"
done
exit "$failed"
