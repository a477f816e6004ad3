#!/usr/bin/env bash
# Tests the GitHub Actions workflow: actionlint accepts it, and the slow checks run its commands on each of its systems.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/packaging/workflow.sh
. "$root/tests/integration/packaging/workflow.sh"
tools=$("$root/tests/support/environment" conda actionlint=1.7) || fail 'cannot install actionlint'

quietly "$tools/bin/actionlint" "$workflow"
passed 'actionlint accepts the workflow'

# job_of FILTER: prints the result of a jq filter on the workflow's job, as a YAML parser reads it.
job_of() {
  /usr/bin/python3 -c 'import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin)["jobs"], sys.stdout)' <"$workflow" | jq -r ".[] | $1"
}

diff <(job_of '.steps[].run // empty') <(workflow_commands) || fail 'the checks of new machines read other commands than GitHub does'
[ "$(workflow_commands | tail -n 2 | paste -sd ,)" = 'make run,make test' ] || fail "the workflow does not run the README's commands"
[ "$(workflow_packages)" = make,git,ca-certificates ] || fail "the workflow installs packages that make must install: $(workflow_packages)"
diff <(job_of '.strategy.matrix.suite | join(" ")') <(sed -n 's/.* for suite in \([a-z ]*\); .* -w; done$/\1/p' "$root/tests/slow.txt") ||
  fail 'the slow checks run on other systems than the workflow'
passed 'the checks of new machines share the commands and the systems of the workflow'
