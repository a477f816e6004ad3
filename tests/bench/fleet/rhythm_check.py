"""Holds the simulated workers to the rhythm of the real packages. It uses no socket, thread or real clock.

The Python package and the simulated worker meet the same scripted faults, and must send the same requests at the same virtual times.
The other packages must not send more often, according to their constants.
"""
import contextlib
import itertools
import json
import logging
import math
import re
import subprocess
import sys
import unittest
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "client/python"))
from kathikon._base import settings
from kathikon._transport import http1, nearest, connections, transport
from kathikon._watchdog import watched_session
from kathikon._worker import plan, pool

TRACE_PROGRAM = sys.argv.pop(1)
NODES = tuple(settings.Node("127.0.0.1", port) for port in range(3))
FAULTS = ("hhh", "dhh", "ddh", "shh", "ssh", "uhh", "uuu", "duu")  # See trace_main.c.
FAULT_FROM_MS, FAULT_UNTIL_MS, END_MS = 15_700, 33_700, 55_300
ROUNDING_MS = 25  # The package computes with floats, so it may act one check later.
RHYTHM = {name: int(value) for name, value in re.findall(r"#define (\w+) +(\d+)", Path(__file__).with_name("rhythm.h").read_text())}
# For each package: its directory, its unit in milliseconds, and the file and name of three constants.
CONSTANTS = ("CLAIM_WAIT_MS", "POLL_SILENCE_MS", "HEARTBEAT_MS")
PACKAGES = (
    ("ruby/lib/kathikon", 1000, "worker/claimer.rb CLAIM_WAIT", "transport/silence.rb LONG_POLL_DELAY", "worker/pool.rb HEARTBEAT_MAX"),
    ("go", 1, "claimer.go claimWait", "silence.go maxPollSilence", "pool.go maxHeartbeatInterval"),
    ("javascript/lib", 1, "worker/claimer.js waitMs", "transport/silence.js quietPollMs", "worker/pool.js beatMs"),
    ("elixir/lib/kathikon", 1, "worker/claimer.ex @wait_ms", "transport/silence.ex @poll_patience_ms", "worker/pool.ex @heartbeat_ms"),
)


class Stop(BaseException):
    """Unwinds the package's code, which catches every ordinary exception."""


class World:
    """The virtual clock and the scripted nodes. It replaces the package's connection pools, and records their requests."""

    def __init__(self, faults: str, end_ms: int) -> None:
        self.faults, self.now_ms, self.end_ms = faults, 0, end_ms
        self.lines: list[str] = []
        self.timers: list[tuple[float, Callable[[], object]]] = []
        self.transport = transport.Transport(settings.Settings(NODES), self.clock, self.sleep, lambda: 0.0)
        self.transport._first = 0
        self.transport.streams = mock.AsyncMock(return_value=self.transport.blocking)

    @contextlib.contextmanager
    def installed(self) -> Iterator[None]:
        with (mock.patch("time.monotonic", self.clock), mock.patch("asyncio.sleep", self.transport.blocking.pause),
              mock.patch("threading.Thread.start", lambda thread: self.timers.append((0, thread.run))),
              mock.patch.object(connections.Blocking, "send", self.send), contextlib.suppress(Stop)):
            yield

    def clock(self) -> float:
        return self.now_ms / 999.999999  # The clock is slightly fast, so that rounding never ends a sleep early.

    def sleep(self, seconds: float) -> None:
        for timer in [timer for timer in self.timers if timer[0] <= self.clock() + seconds]:
            self.timers.remove(timer)
            with contextlib.suppress(Stop):
                timer[1]()
        self.now_ms += max(1, round(1000 * seconds))
        if self.now_ms >= self.end_ms:
            raise Stop

    async def receive(self, at_ms: float, timeout: float) -> None:
        if self.now_ms < at_ms:
            self.sleep(min(timeout, (at_ms - self.now_ms) / 1000))
        if self.now_ms < at_ms:
            raise TimeoutError

    async def send(self, node: settings.Node, request: http1.Request) -> http1.Response:
        self.lines.append(f"{self.now_ms} {node.port} {request.method} {request.target} {request.body.decode()}")
        fault = self.faults[node.port] if FAULT_FROM_MS <= self.now_ms < FAULT_UNTIL_MS else "h"
        is_probe = request.target == "/healthz"
        if fault == "d":
            raise http1.Unreached
        if fault == "u" and not is_probe:
            return http1.Response(503, "", {"content-type": "application/problem+json", "retry-after": "1"}, b"{}")
        if fault == "s" and is_probe:  # The probe's thread would run until its timeout.
            self.timers.append((self.clock() + request.seconds, partial(self.transport._local.get().probes._running.pop, node)))
            raise Stop
        wait_ms = math.inf if fault == "s" else json.loads(request.body or "{}").get("wait_ms", 0)
        try:
            await http1.watched(partial(self.receive, self.now_ms + wait_ms), request.seconds, request.watch)
        except OSError:
            raise http1.Unanswered from None
        return http1.Response(200, "", {"content-type": "application/json"}, b'{"jobs":[],"number":1}')


def real_requests(faults: str, holds_lease: bool, end_ms: int = END_MS) -> list[str]:
    """Runs a pool's claims and then its watchdog. They are independent, so each has its own world."""
    claims, heartbeats = World(faults, end_ms), World(faults, end_ms)
    engine = mock.MagicMock(ttl_ms=60_000, is_stalled=False)
    worker = pool.Pool(engine, 0, mock.Mock(client=claims, queues=["idle"], concurrency=plan.CONCURRENCY), 0)
    worker._transport, worker.session, worker.is_open = claims.transport, "0", True
    if holds_lease:
        worker.leases.held["token"] = mock.Mock(lease=30, limit_at=None)
    worker.sync_watchdog()
    watchdog = watched_session.WatchedSession(mock.Mock(), 0, NODES, None)
    watchdog.transport = heartbeats.transport
    with claims.installed():
        while True:
            http1.now(worker.forever(partial(worker._claimer._claim, worker._claimer.claims.begin(plan.CONCURRENCY, 0))))
    with heartbeats.installed():
        while True:
            watchdog.receive(engine.watchdog.send.call_args.args[0])
            heartbeats.sleep(watchdog.due() - heartbeats.clock())
            watchdog.heartbeat()
    return claims.lines + heartbeats.lines


def simulated_requests(faults: str, holds_lease: bool, end_ms: int = END_MS) -> list[str]:
    """Returns the requests after the one that opens the session."""
    arguments = (10 if holds_lease else 1, faults, FAULT_FROM_MS, FAULT_UNTIL_MS, end_ms)
    return subprocess.check_output([TRACE_PROGRAM, *map(str, arguments)], text=True).splitlines()[1:]


def parse(line: str) -> tuple[tuple[Any, ...], tuple[int, ...]]:
    """Returns the parts of a request that must be equal, and its times."""
    at_ms, node, method, target, text = line.split(" ", 4)
    path, _, timeout_ms = re.sub(r"sessions/[\d-]+", "sessions/ID", target).partition("?timeout_ms=")
    body = json.loads(text or "{}")
    return (method, path, body.get("number"), node, list(body)), (int(at_ms), int(timeout_ms or 0), body.get("wait_ms", 0))


def read_constant_ms(path: Path, name: str, unit_ms: int) -> float:
    number, go_second = re.search(rf"(?m)^\s*(?:const )?{name} +(?:= )?([\d._]*)[ *]*(time\.Second)?", path.read_text()).groups()
    return float(number or 1) * (1000 if go_second else unit_ms)


class Rhythm(unittest.TestCase):
    @mock.patch.object(nearest, "FIRST", math.inf)
    def test_a_simulated_worker_sends_what_a_python_worker_sends(self) -> None:
        for faults in FAULTS:
            for holds_lease in (False, True):
                with self.subTest(faults=faults, holds_lease=holds_lease):
                    real, simulated = (sorted(parse(line) for line in requests(faults, holds_lease) if "/readyz" not in line)
                                       for requests in (real_requests, simulated_requests))
                    self.assertEqual(len({request[1] for request, _ in real}), 3)
                    for theirs, ours in zip(real, simulated, strict=True):
                        self.assertEqual(theirs[0], ours[0], (theirs, ours))
                        self.assertLessEqual(max(abs(a - b) for a, b in zip(theirs[1], ours[1])), ROUNDING_MS, (theirs, ours))

    @mock.patch("time.perf_counter", itertools.count().__next__)  # All nodes are equally far.
    def test_a_simulated_worker_surveys_each_node_as_often_as_a_python_worker(self) -> None:
        for faults, end_ms in (("hhh", 30_000), ("hhh", 750_000), ("dhh", 300_000), ("hhd", 300_000)):
            with self.subTest(faults=faults, end_ms=end_ms):
                real, simulated = (Counter(line.split()[1] for line in requests(faults, False, end_ms) if "/readyz" in line)
                                   for requests in (real_requests, simulated_requests))
                self.assertEqual(len(real), len(NODES))
                self.assertEqual(real, simulated)

    def test_no_package_sends_more_often(self) -> None:
        for directory, unit_ms, *places in PACKAGES:
            for constant, (file, name) in zip(CONSTANTS, map(str.split, places)):
                with self.subTest(file=file, name=name):
                    self.assertGreaterEqual(read_constant_ms(ROOT / "client" / directory / file, name, unit_ms), RHYTHM[constant])


logging.disable()
unittest.main()
