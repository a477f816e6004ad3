#!/usr/bin/env bash
# A slow check of the reload commands in the guide "Local development", with the real watchfiles, nodemon and pm2. The tools run in a
# network namespace, because they would look for updates.
if [ -z "${KTH_RELOADERS:-}" ]; then
  environment=$(dirname "${BASH_SOURCE[0]}")/../../support/environment
  # watchfiles could not be installed with Python 3.15.
  conda=$("$environment" conda python=3.14 watchfiles) && npm=$("$environment" npm nodemon@3 pm2@7) || exit 1
  KTH_RELOADERS=$conda/bin:$npm/node_modules/.bin exec unshare -rn "$0" "$@"
fi
ip link set lo up || exit 1
# shellcheck source=tests/integration/development/application.sh
. "$(dirname "${BASH_SOURCE[0]}")/application.sh"
export PATH=$KTH_RELOADERS:$PATH HOME=$scratch PM2_HOME=$scratch/pm2

with_watchfiles() {
  survives_edit watchfiles tasks.py
}

with_nodemon() {
  survives_edit nodemon worker.mjs
}

# The kill timeout must cover the default grace period.
with_pm2() {
  trap 'pm2 kill' EXIT
  GRACE_MS=undefined survives_edit pm2 worker.mjs
}

[ $# -gt 0 ] || set -- with_watchfiles with_nodemon with_pm2
run_parts "$@"
