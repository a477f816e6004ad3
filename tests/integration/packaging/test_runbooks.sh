#!/usr/bin/env bash
# Runs docs/operations/cluster.md and the runbooks verbatim on eight simulated machines. `make debcheck` does the same on fresh
# systems with the Debian packages.
# shellcheck source=tests/integration/shell/machines.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/machines.sh"

follow follow_runbooks 10.0.0.{1..4} 10.1.0.{4..6}

for file in docs/runbooks/*.md; do
  name=$(basename "$file" .md)
  [ "$name" != README ] || continue
  grep -q "($name.md)" docs/runbooks/README.md || fail "the list of runbooks has no $name"
  [ "$name" != kubernetes ] || continue # tests/kubernetes/check_runbooks.sh runs that page.
  [ "$name" != expired-messages ] || continue # sqs/test_delivery.py sends that page's requests.
  [ "$name" != limits ] || continue # cluster/test_usage.sh reads the reports that the page describes.
  [ "$name" != restart-loop ] || continue # The page has no script, and tests/vm/steps/services.sh causes and ends such loops.
  grep -q "^page runbooks/$name" tests/integration/machine/follow_runbooks || fail "nobody tries $name.md"
done
passed 'all runbooks are listed, and tried'
