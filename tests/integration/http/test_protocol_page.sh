#!/usr/bin/env bash
# Runs the commands in the protocol guide verbatim, and compares the responses with the documented ones.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

start_node node
export KATHIKON_HTTP=${node_http[node]}
"$kathikon" --timeout "$((30 * factor))s" cluster wait >"$scratch/said" 2>&1 || fail "no node: $(cat "$scratch/said")"

awk '/^```sh run/ { on = 1; next } /^```/ { on = 0 } on' "$root/client/writing-a-client.md" >"$scratch/run.sh"
timeout $((60 * factor)) bash -e "$scratch/run.sh" >"$scratch/out" 2>&1 || fail "a command of the page failed: $(cat "$scratch/out")"

# An answer a line, in the order of the page.
jq -es '
  (.[0] | .outcome == "new") and (.[1] | .outcome == "exists") and
  (.[2] | .new == 1 and .refused == 1 and .errors[0].line == 2) and
  (.[3].jobs | .[0].outcome == "exists" and .[1].status == 400) and
  (.[4] | .state == "available" and .args.to == "ada@example.org") and
  (.[5] | .number > 0 and .wish == null) and
  (.[6].jobs[0].token == .[7].jobs[0].token) and (.[6].jobs[0].id == .[0].id) and
  (.[8].jobs[0] | .cancel_requested == false) and
  (.[9] | .state == "completed") and
  (.[10].jobs | length == 1) and
  (.[11] | .released == 1) and length == 12' "$scratch/out" >"$scratch/said" 2>&1 || fail "other answers: $(cat "$scratch/said" "$scratch/out")"
passed 'the page for other languages'
