#!/usr/bin/env bash
# Runs the tests that take a seed: with fresh seeds, or with the seeds that failed once.
#
#   tests/seeds/run.sh explore ROUNDS   tries fresh seeds, and appends each command that fails to the list
#   tests/seeds/run.sh replay           runs every command of the list
#
# KTH_BUILD is the build directory, and KTH_SEEDS the list (failed.txt beside this script).
set -uo pipefail
build=${KTH_BUILD:-build/release}
list=${KTH_SEEDS:-$(dirname "$0")/failed.txt}
failed=0

# run PROGRAM ARGUMENT...: runs a program of the build, and prints its output if it fails.
run() {
  local output
  output=$(timeout -k 10 900 "$build/$1" "${@:2}" 2>&1 </dev/null) && return 0
  printf '%s\nFAILED: %s/%s\n' "$output" "$build" "$*"
  failed=1
  return 1
}

# try PROGRAM ARGUMENT...: runs it, and records it if it fails.
try() {
  run "$@" && return 0
  echo "$*" >>"$list"
  echo "The seed is now in $list. Commit it together with the fix."
}

explore() {
  local round i
  for ((round = 1; round <= $1; round++)); do
    for ((i = 0; i < 50; i++)); do try tests/sim/sim_main --seed "$SRANDOM"; done
    try tests/model/test_model "$SRANDOM"
    for ((i = 0; i < 50; i++)); do try tests/unit/node/access/test_teams "$SRANDOM"; done
    try tests/chaos/chaos_main --seed "$SRANDOM" --seconds 5 own/everything
    echo "round $round of $1 is done"
  done
}

replay() {
  local command
  while read -ra command; do
    run "${command[@]}" && echo "ok  ${command[*]}"
  done < <(grep -vE '^(#|$)' "$list")
}

if [ "$*" = replay ] && [ -r "$list" ]; then
  replay
elif [[ $* =~ ^explore\ [1-9][0-9]*$ ]]; then
  explore "$2"
else
  echo "usage: $0 explore ROUNDS | replay; the list of seeds is $list" >&2
  exit 2
fi
exit "$failed"
