#!/usr/bin/env bash
# Tests that commands that run as root in a service's directory leave files that the service can open.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

if [ "$(id -u)" -ne 0 ] || ! install -d -m 700 -o nobody service service/{empty,spool}; then
  echo 'SKIPPED: only root can create files for another user'
  exit 0
fi
rejoin() { # DIRECTORY
  rm -f "$1"/{wal,snap}* # They would show that the node is the only member.
  "$kathikond" --data "$1" --join yes --listen_peer "$KATHIKON_NODES" --rejoin &>out || fail "$(cat out)"
}
expect_owner() { # USER DIRECTORY WHAT
  [ -z "$(find "$2" ! -user "$1")" ] || fail "$3 has left files that do not belong to $1: $(ls -laR "$2")"
  passed "$3 leaves only files that belong to $1"
}

start_node node --data service/private
quietly "$kathikon" enqueue w
"$kathikon" cluster backup backup.kth >out || fail 'cannot take a backup'
stop_node node KILL
rejoin service/private
expect_owner root service/private 'the repair of a node that has always run as root'

mkdir service/mounted
for directory in service/{node,empty,mounted}/; do
  "$kathikond" --data "$directory" --restore backup.kth &>out || fail "$(cat out)"
  expect_owner nobody "$directory" "--restore into $directory from a file that only root can read"
done

job='{"id": "0123456789abcdef0123456789abcdef", "worker": "w"}'
printf '%s\n' "$job" invalid >"service/spool/$(date +%s%3N)-0123456789abcdef.jobs"
start_node node --data service/node
quietly "$kathikon" enqueue w
unless_hung "$kathikon" relay --spool service/spool --exit-when-idle 100ms 2>out || fail "$(cat out)"
stop_node node KILL
expect_owner nobody service/node 'a node that is started by hand'
expect_text out 'refused=1'
expect_owner nobody service/spool 'a relay that rejects a job'

rejoin service/node
expect_owner nobody service/node --rejoin

# The container's relay has its own user, and an application may run as root. An earlier release has created the second spool.
chmod 711 "$scratch"
install "$kathikon" cli
relay_as_nobody() {
  quietly unless_hung setpriv --reuid nobody --regid nogroup --groups 54321 ./cli relay --exit-when-idle 1ms --spool "$@"
}
start_node other
pick_port
install -d -m 755 -o nobody service/volume # As after mkdir and chown, the group is still root.
for directory in service/{new,spool,volume}; do
  relay_as_nobody "$directory"
  quietly "$kathikon" --nodes "127.0.0.1:$port" --timeout 50ms enqueue w --spool "$directory"
  relay_as_nobody "$directory"
  expect_text said 'new=1 known=0 duplicate=0 refused=0'
done
relay_as_nobody service/new --group 54321
[ "$(stat -c '%g %a' service/new)" = '54321 2770' ] || fail "a numeric --group has left $(ls -ldn service/new)"
passed 'a relay delivers the jobs that root has spooled, and accepts a numeric group'
