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
import time
from collections import deque
from typing import Any

from .. import errors
from .._base.secret import Secret
from .._base.settings import Node, Settings
from .._base.tls import TlsFiles
from .._transport.transport import Transport

POLL_INTERVAL = 0.5  # interval between checks that the worker is alive
RESPONSE_TIMEOUT_MIN, RESPONSE_TIMEOUT_MAX = 1.0, 4.0  # within these bounds, the timeout is the heartbeat interval
KILL_ROUNDS_MAX = 100  # how many times to look for process groups that started while a session was being killed
BLOCKED_WARN = 5.0  # warn when the worker has been blocked for this long
BLOCKED_MAX = 600.0  # fail all jobs when the worker has been blocked for this long
CRASH_REPORT_TIMEOUT = 60.0  # how long to retry the crash report; without it, the attempts fail when their leases expire


class Forwarded(Secret):
    """The access token that the worker last sent. A valid token file takes precedence, because it may be newer."""

    def __init__(self) -> None:
        self.latest: dict[str, str] = {}
        super().__init__()

    def follow(self, worker: dict[str, Any]) -> None:
        self.latest, self.file = worker["headers"], worker.get("token_file")

    def headers(self) -> dict[str, str]:
        try:
            return {**self.latest, **super().headers()}
        except errors.Invalid:
            return self.latest


class Watchdog:
    """The watchdog. `parent` is the worker's pid, or 0 if the watchdog runs as a thread of the worker."""

    def __init__(self, read: int, write: int, parent: int, pools: list[tuple[tuple[Node, ...], TlsFiles | None]]) -> None:
        self.read, self.write, self.parent = read, write, parent
        self.pools = [Renewer(self, index, *pool) for index, pool in enumerate(pools)]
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

    def dispatch(self, pool: Renewer, message: dict[str, Any]) -> None:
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


class Renewer(threading.Thread):
    """Keeps one pool's session alive. Each pool has a thread, so that an unreachable cluster delays no other cluster."""

    def __init__(self, watchdog: Watchdog, index: int, nodes: tuple[Node, ...], tls: TlsFiles | None) -> None:
        super().__init__(name="kathikon watchdog", daemon=True)
        self.watchdog, self.index = watchdog, index
        self.inbox: deque[dict[str, Any]] = deque(maxlen=1)
        self.bell = threading.Event()
        self.secret = Forwarded()
        self.transport = Transport(Settings(nodes, tls=tls, secret=self.secret))
        self.worker: dict[str, Any] = {}
        self.awaiting_since: float | None = None  # when the message that awaits a reply was sent
        self.sent_at = self.renewed_at = 0.0
        self.helper = threading.Thread()  # runs handle_blocked(), so that its requests delay no heartbeat

    def run(self) -> None:
        self.send(ready=True)
        while not self.watchdog.has_worker_exited or self.inbox:
            self.bell.wait(0.01 if self.watchdog.out else min(threading.TIMEOUT_MAX, self.due() - time.monotonic()))
            self.bell.clear()
            if self.inbox:
                self.receive(self.inbox.pop())
            self.watchdog.flush()
            if time.monotonic() < self.due() or self.watchdog.has_worker_exited:
                continue
            if self.watchdog.is_stopped():
                time.sleep(POLL_INTERVAL)  # the heartbeat stays overdue, so the loop does not wait
            else:
                self.heartbeat()
        self.report_exit()
        self.transport.close()

    def receive(self, worker: dict[str, Any]) -> None:
        if worker.get("session") != self.worker.get("session"):
            self.sent_at = time.monotonic()
        if worker["cluster"] != self.worker.get("cluster"):
            self.transport.settings.cluster.id = worker["cluster"]
        self.secret.follow(worker)
        self.worker, self.awaiting_since = worker, None

    def send(self, **fields: Any) -> None:
        if self.awaiting_since is None:
            self.awaiting_since = time.monotonic()
            self.watchdog.flush(json.dumps({"pool": self.index, **fields}).encode() + b"\n")

    def due(self) -> float:
        return self.sent_at + float(self.worker["every"]) if self.worker.get("session") else float("inf")

    # ---- Requests to the cluster ----

    def heartbeat(self) -> None:
        self.sent_at = now = time.monotonic()
        session = self.worker["session"]
        try:
            response = self.call("POST", f"/v1/sessions/{session}/heartbeat")
        except (errors.NotFound, errors.Conflict):
            return self.send(over=session)
        except (errors.Error, ValueError) as error:  # ValueError: the response is not valid JSON
            self.sent_at = now - max(0.0, self.worker["every"] - 1)  # retry in one second
            return self.send(trouble=str(error))
        self.renewed_at = now
        if self.awaiting_since is not None and not self.helper.is_alive():
            self.helper = threading.Thread(target=self.handle_blocked, args=(now - self.awaiting_since, response["jobs"]), daemon=True)
            try:
                self.helper.start()
            except RuntimeError:  # the process is at its thread limit
                self.helper.run()
        self.send(at=now, jobs=response["jobs"], wish=response.get("wish"))

    def handle_blocked(self, blocked_for: float, jobs: list[dict[str, Any]]) -> None:
        """Enforce time limits for a blocked worker, and warn or fail its jobs if it stays blocked."""
        if blocked_for >= BLOCKED_WARN and not self.watchdog.warned:
            self.watchdog.warned = True
            print(f"kathikon: a handler has blocked the worker for {blocked_for:.0f} s; consider process=True", file=sys.stderr, flush=True)
        late = {token for token, at in self.worker["limits"] if time.monotonic() >= at + 1}
        try:
            self.fail([job for job in jobs if job["token"] in late], "time limit")
            if blocked_for >= BLOCKED_MAX:
                self.fail(jobs, "the worker hangs")
        except (errors.Error, ValueError) as error:  # the next heartbeat tries again
            print(f"kathikon: cannot fail the jobs of the blocked worker yet: {error}", file=sys.stderr, flush=True)

    def report_exit(self) -> None:
        until = time.monotonic() + CRASH_REPORT_TIMEOUT
        while self.worker.get("session") and time.monotonic() < until:
            try:
                jobs = self.call("POST", f"/v1/sessions/{self.worker['session']}/heartbeat")["jobs"]
                if not self.worker["ends"]:
                    self.fail(jobs, "the worker's process ended")
                self.call("DELETE", f"/v1/sessions/{self.worker['session']}")
                return
            except (errors.NotFound, errors.Conflict, errors.Refused):  # the session has ended, or the access token was revoked
                return
            except (errors.Error, ValueError):
                time.sleep(POLL_INTERVAL)

    def fail(self, jobs: list[dict[str, Any]], reason: str) -> None:
        for first in range(0, len(jobs), 1000):
            rows = [{"id": job["id"], "token": job["token"], "reason": reason} for job in jobs[first:first + 1000]]
            results = self.call("POST", "/v1/jobs/fail", {"jobs": rows}).get("jobs", [])
            if any(result.get("status") in (503, 504) for result in results):
                raise errors.Unavailable("the cluster did not confirm a job's failure")

    def call(self, method: str, path: str, body: Any = None) -> Any:
        seconds = max(RESPONSE_TIMEOUT_MIN, min(RESPONSE_TIMEOUT_MAX, self.worker["every"]))
        shares = min(len(self.transport.settings.nodes), 2)  # one of several nodes gets only half of a call's time
        return self.transport.call(method, path, body, timeout=seconds * shares)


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
