#!/usr/bin/env bash
# Tests how tests/explore.sh chooses seeds and reports failures. Scripts that record their arguments replace the test programs.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
export KTH_BUILD=$scratch EXPLORE_SEEDS=2

for program in sim/sim_main chaos/chaos_main unit/node/access/test_teams model/test_model; do
  mkdir -p "$scratch/tests/${program%/*}"
  cat >"$scratch/tests/$program" <<'END'
#!/bin/sh
echo "$*" >>"$0.calls"
[ "$*" != "${FAILING:-}" ] || { echo 'a job was lost'; exit 1; }
END
  chmod +x "$scratch/tests/$program"
done
calls=$scratch/tests/sim/sim_main.calls

output=$(FAILING='--seed 8' "$root/tests/explore.sh" 2 7) && fail 'a failing seed is not reported'
commit=$(git -C "$root" rev-parse --short HEAD 2>/dev/null) || commit=unknown
[[ $(grep -B 1 FAILED <<<"${output//-dirty:/:}") == "a job was lost"$'\n'"FAILED at commit $commit: ${calls%.calls} --seed 8" ]] ||
  fail "the report is wrong: $output"
[ "$(cut -d ' ' -f 2 "$calls" | xargs)" = '7 8 9 10' ] || fail "the seeds are wrong: $(cat "$calls")"
passed 'a failure prints its output, commit and command, and the later seeds still run'

rm "$calls"
for _ in 1 2; do "$root/tests/explore.sh" 1 || fail 'passing seeds are reported as a failure'; done
[ "$(sort -u "$calls" | wc -l)" -eq 4 ] || fail "the seeds are not fresh: $(cat "$calls")"
passed 'each run without a seed tries fresh ones'

"$root/tests/explore.sh" 0 && fail 'a run of no rounds passes'
passed 'a run of no rounds is rejected'
