#!/usr/bin/env bash
# Tests that a failing fresh seed is added to the seed list, and that the list fails until the bug is fixed. Stub scripts
# replace the test programs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KTH_BUILD=$scratch KTH_SEEDS=$scratch/failed.txt

# program PATH EXIT_CODE
program() {
  mkdir -p "$scratch/${1%/*}"
  printf '#!/bin/sh\necho "$*" >>"%s"\nexit %s\n' "$scratch/$1.calls" "$2" >"$scratch/$1"
  chmod +x "$scratch/$1"
}
program tests/sim/sim_main 0
program tests/chaos/chaos_main 0
program tests/unit/node/access/test_teams 0
program tests/model/test_model 1
echo '# a comment' >"$KTH_SEEDS"

"$root/tests/seeds/run.sh" explore 1 && fail 'a failing seed is not reported'
seed=$(cat "$scratch/tests/model/test_model.calls")
[ "$(cat "$KTH_SEEDS")" = "# a comment"$'\n'"tests/model/test_model $seed" ] || fail "the list is wrong: $(cat "$KTH_SEEDS")"
[ "$(sort -u "$scratch/tests/sim/sim_main.calls" | wc -l)" -gt 40 ] || fail 'the seeds are not fresh'
passed 'only the failing seed joins the list'

"$root/tests/seeds/run.sh" replay && fail 'the replay hides a failure'
program tests/model/test_model 0
"$root/tests/seeds/run.sh" replay || fail 'the replay fails after the fix'
[ "$(uniq -c "$scratch/tests/model/test_model.calls" | xargs)" = "3 $seed" ] || fail 'each run must try the seed exactly once'
passed 'the replay runs it once, and fails until the bug is fixed'
