"""The watchdog process. It renews leases even while a handler holds the GIL, and reports a crashed or hung worker.

The two processes exchange JSON lines, each about one of the worker's pools. A line from the worker holds the pool's full
state: {"pool", "session", "headers", "token_file", "cluster", "every", "ends", "groups", "limits"}. The worker replies
to every line from the watchdog, so a missing reply means that the worker is blocked. The exception is the question
{"pool", "asked"}, which the watchdog returns at once with the time of its latest renewal. Durations are in seconds.
"""
from __future__ import annotations

import contextlib
import json
import os
import selectors
import signal
import sys
import threading
from typing import Any

from .. import errors
from .._base.settings import Node
from .._base.tls import TlsFiles
from .watched_session import WatchedSession

POLL_INTERVAL = 0.5  # interval between checks that the worker is alive
KILL_ROUNDS_MAX = 100  # how many times to look for process groups that started while a session was being killed


class Watchdog:
    """The watchdog. `parent` is the worker's pid, or 0 if the watchdog runs as a thread of the worker."""

    def __init__(self, read: int, write: int, parent: int, pools: list[tuple[tuple[Node, ...], TlsFiles | None]]) -> None:
        self.read, self.write, self.parent = read, write, parent
        self.pools = [WatchedSession(self, index, *pool) for index, pool in enumerate(pools)]
        self.lock = threading.Lock()  # guards `out`
        self.out = b""
        self.groups: list[int] = []  # the leaders of the handler processes
        self.warned = self.has_worker_exited = False

    def run(self) -> None:
        if self.parent:
            # systemd signals every process of a service, but the watchdog must keep running until the worker exits.
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                signal.signal(number, signal.SIG_IGN)
        os.set_blocking(self.write, False)
        for pool in self.pools:
            pool.start()
        self.listen()
        for leader in self.groups:
            end_session(leader)
        self.has_worker_exited = True
        for pool in self.pools:
            pool.bell.set()
        for pool in self.pools:
            pool.join()

    def listen(self) -> None:
        """Pass the worker's messages to their pools until the worker exits."""
        buffer = b""
        with selectors.DefaultSelector() as pipe:
            pipe.register(self.read, selectors.EVENT_READ)
            while not self.parent or os.getppid() == self.parent:  # do not rely on EOF: a fork may hold the pipe open
                if not all(pool.is_alive() for pool in self.pools):
                    sys.exit(1)  # the worker starts a new watchdog
                if pipe.select(POLL_INTERVAL):
                    data = os.read(self.read, 1 << 16)
                    if not data:
                        break
                    *lines, buffer = (buffer + data).split(b"\n")
                    for message in map(json.loads, lines):
                        self.dispatch(self.pools[message["pool"]], message)

    def dispatch(self, pool: WatchedSession, message: dict[str, Any]) -> None:
        if "asked" in message:  # the pool's thread may be waiting for a node
            self.flush(json.dumps({**message, "renewed": pool.renewed_at}).encode() + b"\n")
        else:
            self.groups, self.warned = message["groups"], False
            pool.inbox.append(message)
        pool.bell.set()

    def flush(self, line: bytes = b"") -> None:
        """Append a line to the output, and write as much as the pipe accepts."""
        with self.lock:
            self.out += line
            try:
                while self.out:
                    self.out = self.out[os.write(self.write, self.out):]
            except BlockingIOError:
                pass
            except BrokenPipeError:
                self.out = b""

    def is_stopped(self) -> bool:
        """Return whether SIGSTOP or a debugger has suspended the worker. Its leases should then be left to expire."""
        try:
            with open(f"/proc/{self.parent}/stat", "rb") as stat:
                return stat.read().rpartition(b")")[2].split()[0] in (b"T", b"t")
        except OSError:
            return False


def main(parent: int, pools: list[tuple[list[list[Any]], list[str | None] | None]]) -> None:
    """Run the watchdog as a process whose standard input and output lead to the worker."""
    try:
        clusters = [(tuple(Node(*node) for node in nodes), TlsFiles(*files) if files else None) for nodes, files in pools]
    except errors.Invalid as error:
        sys.exit(f"kathikon: {error}")
    Watchdog(0, 1, parent, clusters).run()


def process_groups(session: int) -> set[int]:
    """Return the process groups of a session, or an empty set on a system without /proc."""
    groups = set()
    for name in filter(str.isdigit, os.listdir("/proc") if os.path.isdir("/proc") else []):
        with contextlib.suppress(OSError, ValueError), open(f"/proc/{name}/stat", "rb") as stat:
            group, its_session = map(int, stat.read().rpartition(b")")[2].split()[2:4])
            if its_session == session:
                groups.add(group)
    return groups


def end_session(leader: int) -> None:
    """Kill every process group in a leader's session. A group is killed atomically, so no member escapes by forking."""
    groups = {leader}
    killed: set[int] = set()
    for _ in range(KILL_ROUNDS_MAX):
        for group in groups:
            with contextlib.suppress(OSError):  # the group has already exited
                os.killpg(group, signal.SIGKILL)
        killed |= groups
        groups = process_groups(leader) - killed
        if not groups:
            return
