#!/usr/bin/env bash
# Runs check_runbooks.sh on a cluster that the previous release's chart and programs have set up.
set -eu
here=$(dirname "${BASH_SOURCE[0]}")
KTH_RELEASE=$("$here/../releases/build") # The check itself has no network.
export KTH_RELEASE
exec "$here/check_runbooks.sh"
