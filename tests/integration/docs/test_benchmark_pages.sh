#!/usr/bin/env bash
# Publishes invented results of tests/bench/languages to copies of the pages, and checks the tables.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$root" || exit 1
cp --parents README.md docs/benchmarks.md "$scratch"
page=$scratch/docs/benchmarks.md readme=$scratch/README.md

# results RATIO [LOW HIGH]: prints a result for every row. The digits after RATIO give the number of synced servers, or 9 if imitated.
results() {
  PYTHONPATH=tests/bench/languages /usr/bin/python3 -B - "$1" "${2:-1.01}" "${3:-9}" <<'EOF'
import json, sys
from rows import EXTRA_ROWS, ROWS
ratio, low, high = map(float, sys.argv[1:])
for row in ROWS + EXTRA_ROWS:
    digits = (9 if row.imitated else row.synced) / 100
    theirs = {"theirs": {"value": 1000}, "ratio": ratio + digits, "low": low, "high": high} if row.peer else {}
    print(json.dumps({"row": row.name, **row._asdict(), "versions": {"BullMQ": "4.5", "Redis": "1.2.3"}, "ours": {"value": 4321}, **theirs}))
EOF
}
publish() {
  quietly /usr/bin/python3 -B tests/bench/report.py --publish "$scratch" "$@"
}

results 2 | grep -v ruby-replicated-sidekiq-work-4 >"$scratch/first"
publish "$scratch/first"
expect_text "$scratch/said" 'not measured: ruby-replicated-sidekiq-work-4'
expect_text "$page" '| JavaScript worker | 4,321 | BullMQ: 1,000 | 2.01 (1.01 to 9.00) |'
expect_text "$page" '| Go worker | 4,321 | JavaScript: 1,000 | 2.00 (1.01 to 9.00) |'
sed -n '/^| .*imitated.* |$/,/^$/p' "$page" >"$scratch/imitated"
expect_text "$scratch/imitated" '| Python worker, 25 slots, 10 ms jobs | 4,321 | Celery: 1,000 | 2.09 (1.01 to 9.00) |'
diff <(grep -F ' 2.09 (' "$page") <(grep -F ' to 9.00) |' "$scratch/imitated") || fail 'the tables mix real and imitated disks'
expect_text "$page" ', with BullMQ 4.5, Redis 1.2.3.'
expect_text "$readme" '| JavaScript, against BullMQ 4.5 | Ruby, against Sidekiq |'
expect_text "$readme" 'zones:** worker | 4,321 (2.09×) | 4,321 (2.09×) |'
expect_text "$readme" 'machine:** worker | 4,321 (2.03×) | - |'
expect_text "$readme" 'persistence:** worker | 4,321 (2.00×) | 4,321 (2.00×) |'
! contains "$page" 'libkathikon: 1,000' || fail 'an extra row was published'
passed 'a failed row is reported and omitted, and the other rows are published'

results 5 | grep replicated-sidekiq >"$scratch/second"
publish "$scratch/first" "$scratch/second"
expect_text "$readme" 'machine:** worker | 4,321 (2.03×) | 4,321 (5.03×) |'
expect_text "$readme" '| One caller enqueueing | 4,321 (2.03×) | 4,321 (5.03×) |'
passed 'a later file adds and replaces rows'

for interval in '0.5 0.99 1.03×' '0.5 1 tie' '0.9 1.1 tie' '1 2 tie' '1.01 2 1.03×'; do
  read -r low high cell <<<"$interval"
  results 1 "$low" "$high" >"$scratch/third"
  publish "$scratch/third"
  expect_text "$readme" "| One caller enqueueing | 4,321 ($cell) | 4,321 ($cell) |"
done
passed 'the README shows a tie only if the interval includes 1'

cp "$page" "$scratch/before"
results 7 | jq -c '.peer = "0.3.0"' >"$scratch/against"
publish "$scratch/against"
diff "$scratch/before" "$page" || fail 'a comparison with an earlier release was published'
passed 'a comparison with an earlier release changes no table'

sed -i -E '/<!-- throughput -->/,/<!-- end of throughput -->/ s/on release [0-9.]*[0-9]/on release 0.9.0/' "$page"
publish "$scratch/first"
expect_text "$readme" '0.9.0 and ' # As text, 0.9.0 would come last.
passed 'the README lists the measured releases in the order of their versions'
