"""The part of the watchdog process that renews one pool's leases and reports its crash. Durations are in seconds."""
from __future__ import annotations

import json
import sys
import threading
import time
from collections import deque
from typing import TYPE_CHECKING, Any

from .. import errors
from .._base.secret import Secret
from .._base.settings import Node, Settings
from .._base.tls import TlsFiles
from .._transport.transport import Transport

if TYPE_CHECKING:
    from .process import Watchdog

PAUSE = 0.5  # between checks on a suspended worker, and between tries of the crash report
RESPONSE_TIMEOUT_MIN, RESPONSE_TIMEOUT_MAX = 1.0, 4.0  # within these bounds, the timeout is the heartbeat interval
BLOCKED_WARN = 5.0  # warn when the worker has been blocked for this long
BLOCKED_MAX = 600.0  # fail all jobs when the worker has been blocked for this long
CRASH_REPORT_TIMEOUT = 60.0  # how long to retry the crash report; without it, the attempts fail when their leases expire


class Forwarded(Secret):
    """The access token that the worker last sent. A valid token file takes precedence, because it may be newer."""

    latest: dict[str, str] = {}

    def headers(self) -> dict[str, str]:
        try:
            return {**self.latest, **super().headers()}
        except errors.Invalid:
            return self.latest


class WatchedSession(threading.Thread):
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
                time.sleep(PAUSE)  # the heartbeat stays overdue, so the loop does not wait
            else:
                self.heartbeat()
        self.report_exit()
        self.transport.close()

    def receive(self, worker: dict[str, Any]) -> None:
        if worker.get("session") != self.worker.get("session"):
            self.sent_at = time.monotonic()
        if worker["cluster"] != self.worker.get("cluster"):
            self.transport.settings.cluster.id = worker["cluster"]
        self.secret.latest, self.secret.file = worker["headers"], worker.get("token_file")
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
                time.sleep(PAUSE)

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
