"""Failure detection for silent nodes, such as a machine that has lost power.

If a request gets no response, the client probes its node, and then the other nodes one after another. If another node
responds first, the request moves there. Only probes run in parallel, because a duplicate of a request could change its
response, for example from "new" to "exists". Durations are in seconds.
"""
from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

from .._base.settings import Node

SILENCE = 0.25  # how long a node may be silent before the next probe starts
LONG_POLL_SILENCE = 1.0  # the same for the first probe during a long poll
CHECK_INTERVAL = 0.02  # how often a waiting request looks at the probes


class Silent(OSError):
    """The node does not respond, but another node does."""


class Probes:
    """Runs at most one probe per node, each in a thread. `responds` sends a probe and returns whether it succeeded."""

    def __init__(self, responds: Callable[[Node], bool]) -> None:
        self.heard_at: dict[Node, float] = {}  # when each node last responded to any request
        self.passed_at: dict[Node, float] = {}  # when each node's latest successful probe was sent
        self._responds = responds
        self._started_at: dict[Node, float] = {}
        self._running: dict[Node, object] = {}

    def is_pending(self, node: Node, since: float) -> bool:
        """Probe the node, unless a probe has started since the given time. Return whether a response is still likely."""
        owner = object()
        if self._started_at.get(node, -math.inf) < since and self._running.setdefault(node, owner) is owner:
            self._started_at[node] = time.monotonic()
            try:
                threading.Thread(target=self._run, args=(node,), name="kathikon probe", daemon=True).start()
            except RuntimeError:  # the interpreter is exiting, or has no thread to spare
                del self._running[node]
        return node in self._running and time.monotonic() < self._started_at.get(node, math.inf) + SILENCE

    def _run(self, node: Node) -> None:
        with suppress(Exception):
            if self._responds(node):
                self.heard_at[node], self.passed_at[node] = time.monotonic(), self._started_at[node]
        del self._running[node]


class Watch:
    """Watches one try of a request. `responsive` is the node that responded while this try's node was silent."""

    def __init__(self, probes: Probes, nodes: Sequence[Node], at: int, is_long_poll: bool) -> None:
        self.interval = self._silence = LONG_POLL_SILENCE if is_long_poll else SILENCE  # the time until the next check
        self.responsive: int | None = None
        self._probes, self._nodes, self._at = probes, nodes, at
        self._heard_at = time.monotonic()
        self._search_at: float | None = None
        self._suspected_at = math.inf  # the start of the first search during this silence

    def check(self) -> None:
        """Start the probes that are due. Raises Silent if the request should move to another node."""
        now, node, probes = time.monotonic(), self._nodes[self._at], self._probes
        self._heard_at = max(self._heard_at, probes.heard_at.get(node, -math.inf))
        if now < self._heard_at + self._silence:
            self.interval, self._search_at = self._heard_at + self._silence - now, None
            return
        if self._search_at is None or self._search_at < self._heard_at:
            self._search_at = self._suspected_at = now
        elif now > self._search_at + (len(self._nodes) + 4) * SILENCE:
            self._search_at = now
        self.interval = CHECK_INTERVAL
        if probes.is_pending(node, self._search_at) or probes.heard_at.get(node, -math.inf) > self._heard_at:
            return
        for step in range(1, len(self._nodes)):
            other = (self._at + step) % len(self._nodes)
            # A response to an earlier request proves nothing, because all nodes may be equally slow.
            if probes.passed_at.get(self._nodes[other], -math.inf) >= self._suspected_at:
                self.responsive = other
                raise Silent("the node does not respond")
            if probes.is_pending(self._nodes[other], self._search_at):
                return
