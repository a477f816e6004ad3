"""Latency-based node selection. Durations are in seconds.

While a client is in use, it times its nodes in the background, and moves to a node that is twice as near. Clients that
are equally far from all nodes stay spread over them. A busy client also searches for the leader.
"""
from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress

from .._base.settings import Node, Settings
from .connections import Blocking
from .http1 import Request, now
from .leader import Leader

FIRST = 1.0  # a program that uses its client for less time sends no probes
EVERY = 60.0  # the interval quadruples up to this time, because a survey can fail while a program starts
CONFIRMATIONS = 3  # a busy node can seem distant, so this many surveys must confirm the current node
STRIDE = 10  # after that, only one interval in so many has a survey
NEAR = 0.0005  # no node can be noticeably nearer than this
PROBES = 3  # per node; the first one also connects
PROBE_TIMEOUT = 2.0


class Nearest:
    """Schedules the surveys of one transport in one process."""

    def __init__(self) -> None:
        self._due_at: float | None = None
        self._interval = FIRST
        self._node: int | None = None
        self._streak = 0  # the intervals since the client changed its node or a node failed a survey

    def on_success(self, settings: Settings, at: int, move: Callable[[int, int], None]) -> None:
        """Start a survey if one is due. `move` receives `at`, the index of the current node, and the index of a nearer one."""
        moment = time.monotonic()
        if self._due_at is None:
            self._due_at = moment + FIRST
        elif moment >= self._due_at:
            self._interval = min(4 * self._interval, EVERY)
            self._due_at = moment + self._interval
            self._node, self._streak = at, self._streak + 1 if at == self._node else 1
            if self._streak > CONFIRMATIONS and self._streak % STRIDE != CONFIRMATIONS:
                return
            _in_background(self._survey, settings, at, move)

    def _survey(self, settings: Settings, at: int, move: Callable[[int, int], None]) -> None:
        """Look for a nearer node. A probed node that is not ready ends the streak."""
        times = [own := _time(settings, settings.nodes[at])]
        if NEAR <= own < math.inf:
            times = [own if index == at else _time(settings, node) for index, node in enumerate(settings.nodes)]
            best = min(times)
            if 2 * best < own and 2 * best < _time(settings, settings.nodes[at]):  # this process may have been busy during the first measurement
                move(at, times.index(best))
        if math.inf in times:
            self._streak = 0


def start_search(settings: Settings, home: int, leader: Leader) -> None:
    """Look for a node that invites this client, in the background, and pass that node to `leader`."""
    _in_background(_search, settings, home, leader)


def _in_background(function: Callable[..., None], *arguments: object) -> None:
    with suppress(RuntimeError):  # the interpreter is exiting, or has no thread to spare
        threading.Thread(target=function, args=arguments, name="kathikon survey", daemon=True).start()


def _search(settings: Settings, home: int, leader: Leader) -> None:
    for at, node in enumerate(settings.nodes):
        if at != home and (took := _time(settings, node, must_invite=True)) < math.inf:
            return leader.on_found(at, took, home, _time(settings, settings.nodes[home]))


def _time(settings: Settings, node: Node, must_invite: bool = False) -> float:
    """Return a node's shortest response time on a separate connection, or infinity if the node is not ready or lacks a required invitation."""
    best = math.inf
    with closing(Blocking(settings)) as pool, suppress(Exception):
        for _ in range(PROBES):
            start = time.perf_counter()
            response = now(pool.send(node, Request("GET", "/readyz", settings.cluster.headers(), b"", PROBE_TIMEOUT)))
            if response.status != 200 or (must_invite and not response.invites()):
                return math.inf
            best = min(best, time.perf_counter() - start)
        return best
    return math.inf
