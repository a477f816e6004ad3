#!/usr/bin/env bash
# Tests the operate permission through an upgrade from release 0.6.0, and then runs the tests in operate/. Arguments select those tests.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
# shellcheck source=tests/integration/shell/cluster.sh
. "$root/tests/integration/shell/cluster.sh"
# shellcheck source=tests/integration/shell/release.sh
. "$root/tests/integration/shell/release.sh"
release_choose 0.6.0
released=$release/bin/kathikon
cd "$scratch" || exit 1

prints() { # TEXT COMMAND...
  "${@:2}" >out 2>&1 || fail "${*:2}: $(cat out)"
  expect_text out "$1"
}
fails() { # TEXT COMMAND...
  "${@:2}" >out 2>&1 && fail "${*:2} succeeds: $(cat out)"
  expect_text out "$1"
}

cluster_make one 1
kathikond=$release/sbin/kathikond cluster_start one 1
export KATHIKON_NODES=${nodes_one:?} KATHIKON_TIMEOUT=$((30 * factor))s KTH_HTTP=127.0.0.1:$((${nodes_one##*:} + 80))
has_level_6() { "$kathikon" --json stats | jq -e '.level == 6' >/dev/null; }
within 30 has_level_6 || fail 'the released node does not reach level 6'
job=$("$kathikon" enqueue charge --queue old --args card-4242) || fail 'cannot enqueue'
for _ in released current; do
  prints card-4242 "$kathikon" show "$job"
  prints card-4242 "$kathikon" search
  prints wall "$kathikon" user set wall 'monitor:*'
  fails 'cluster upgrade' "$kathikon" user set night operate:old
  stop_node one/1
  start_node one/1
done
passed 'level 6 rejects the permission, and serves the other requests of this CLI'

prints 'was 6' "$kathikon" --yes cluster upgrade
"$kathikon" user set night operate:old operate,claim:other >night.token 2>out || fail "$(cat out)"
prints ' claim:other' "$released" users
fails 'has the operate permission' "$released" user set night claim:other
fails 'requires the inspect permission' "$released" --token-file night.token show "$job"
prints cancelled "$released" --token-file night.token cancel "$job"
prints snapshot "$kathikon" cluster snapshot
stop_node one/1
start_node one/1
prints 'operate:old operate,claim:other' "$kathikon" users
passed 'the released CLI neither drops the permission nor takes hidden contents for empty'

cd "$root/tests/integration/security/operate" || exit 1
[ $# -gt 0 ] || set -- discover
env "$mark=1" PATH="${kathikon%/*}:$PATH" PYTHONPATH=../../http:../../http/users /usr/bin/python3 -B -m unittest "$@" 2>&1 || fail 'see above'
passed 'no request reveals the contents of a job'
