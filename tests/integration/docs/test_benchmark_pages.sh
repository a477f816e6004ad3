#!/usr/bin/env bash
# Publishes invented results of tests/bench/languages to copies of the pages, and checks the tables.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1
cp --parents README.md docs/benchmarks.md "$scratch"
page=$scratch/docs/benchmarks.md readme=$scratch/README.md

# results RATIO: prints a result for every row. The digits after RATIO give the number of synced servers.
results() {
  PYTHONPATH=tests/bench/languages /usr/bin/python3 -B - "$1" <<'EOF'
import json, sys
from rows import EXTRA_ROWS, ROWS
for row in ROWS + EXTRA_ROWS:
    theirs = {"theirs": {"value": 1000}, "ratio": int(sys.argv[1]) + row.synced / 100, "low": 1, "high": 9} if row.peer else {}
    print(json.dumps({"row": row.name, **row._asdict(), "versions": {"Redis": "1.2.3"}, "ours": {"value": 4321}, **theirs}))
EOF
}
publish() {
  quietly /usr/bin/python3 -B tests/bench/report.py --publish "$scratch" "$@"
}

results 2 | grep -v ruby-replicated-sidekiq-work-4 >"$scratch/first"
publish "$scratch/first"
expect_text "$scratch/said" 'not measured: ruby-replicated-sidekiq-work-4'
expect_text "$page" '| JavaScript worker | 4,321 | pg-boss: 1,000 | 2.01 (1.00 to 9.00) |'
expect_text "$page" '| Go worker | 4,321 | - | - |'
expect_text "$page" ', with Redis 1.2.3.'
expect_text "$readme" '| Default worker | 2.03× | - | 2.03× | 2.03× |'
expect_text "$readme" '| Default worker | 2.00× | 2.00× | - | - |'
! contains "$page" 'libkathikon: 1,000' || fail 'an extra row was published'
passed 'a failed row is reported and omitted, and the other rows are published'

results 5 | grep replicated-sidekiq >"$scratch/second"
publish "$scratch/first" "$scratch/second"
expect_text "$readme" '| Default worker | 2.03× | 5.03× | 2.03× | 2.03× |'
expect_text "$readme" '| One caller enqueueing | 2.03× | 5.03× | 2.03× | 2.03× |'
passed 'a later file adds and replaces rows'

cp "$page" "$scratch/before"
results 7 | jq -c '.peer = "0.3.0"' >"$scratch/against"
publish "$scratch/against"
diff "$scratch/before" "$page" || fail 'a comparison with an earlier release was published'
passed 'a comparison with an earlier release changes no table'
