#!/usr/bin/env bash
# Tests the messages that a node sends to systemd, under the system call filter of its unit.
# shellcheck source=tests/integration/shell/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../shell/common.sh"
cd "$scratch" || exit 1

for address in "$scratch/notify" "@$mark"; do
  unless_hung env "$mark=1" NOTIFY_SOCKET="$address" /usr/bin/python3 - "$root/tests/integration/packaging/syscall_filter.py" \
    "$root/deploy/systemd/kathikond.service" "$kathikond" --data node --listen_{client,http}=127.0.0.1:0 2>log <<'PYTHON' || fail "$(cat log)"
import os, re, signal, socket, subprocess, sys

manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(re.sub("^@", "\0", os.environ["NOTIFY_SOCKET"]))

def expect(pattern):
    message = manager.recv(4096).decode()
    assert re.fullmatch(pattern, message), message

node = subprocess.Popen([sys.executable, *sys.argv[1:]])
expect(r"READY=1\nSTATUS=.+")
node.send_signal(signal.SIGHUP)
expect(r"RELOADING=1\nMONOTONIC_USEC=\d+")
expect(r"READY=1")
node.terminate()
expect(r"STOPPING=1\nSTATUS=.+")
assert node.wait() == 0
PYTHON
done
passed 'the node reports its start, reload and shutdown to a socket file and to an abstract socket'
