#!/usr/bin/env bash
# Runs all of docs/operations/cluster.md and `kathikon-setup install` with real nodes on simulated machines.
# shellcheck source=tests/integration/shell/machines.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/machines.sh"

mkdir "$scratch/application"
blocks README.md "$scratch/application"
cp -r client/python/kathikon "$scratch/application"
follow follow_setup 10.0.0.{1..5} 10.0.0.7
