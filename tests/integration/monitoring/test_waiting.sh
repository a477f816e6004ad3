#!/usr/bin/env bash
# Evaluates the query of deploy/kubernetes/autoscale.yaml and the rules of deploy/monitoring/alerts.yaml on a real node's metrics. The cases
# are in tests/integration/monitoring/waiting_cases.py.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"

KTH_BUILD=$build PYTHONPATH=$root/tests/integration/harness /usr/bin/python3 -B "$root/tests/integration/monitoring/waiting_cases.py" \
  >"$scratch/cases.json" || fail 'cannot create the waiting jobs'
quietly promtool test rules "$scratch/cases.json"
passed 'the autoscaler and the alerts count the right jobs for each cause of waiting'
