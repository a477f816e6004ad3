#!/usr/bin/env bash
# Tests that a snapshot keeps the operate permission, and then runs the tests in operate/. Arguments select those tests.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

start_node node
export KATHIKON_TIMEOUT=$((30 * factor))s KTH_HTTP=${node_http[node]}
quietly "$kathikon" user set anonymous cluster
quietly "$kathikon" user set night operate:old operate,claim:other
quietly "$kathikon" cluster snapshot
stop_node node
start_node node
quietly "$kathikon" users
expect_text said 'operate:old operate,claim:other'
passed 'a snapshot keeps the permission'

cd "$root/tests/integration/security/operate" || exit 1
[ $# -gt 0 ] || set -- discover
env "$mark=1" PATH="${kathikon%/*}:$PATH" PYTHONPATH=../../http:../../http/users /usr/bin/python3 -B -m unittest "$@" 2>&1 || fail 'see above'
passed 'no request reveals the contents of a job'
