"""Decides when a busy client uses the leader instead of its home node, which saves the forwarding. client/README.md explains the rules.

It does no I/O and reads no clock. Nodes are indexes into the configured addresses, and times are in seconds.
"""
from __future__ import annotations

import math
from collections.abc import Callable

RESPONSE, BUSY, BUCKET = 0.04, 1.0, 3.0  # a leaky bucket, which only more than 25 responses a second fill
PAUSE, PAUSE_MAX = 1.0, 60.0  # between searches; doubles up to the maximum
NEAR = 0.0005  # a smaller difference between response times does not indicate another zone


class Leader:
    """The leader that one transport knows in one process. It has no lock, because a lost update between threads does no harm."""

    def __init__(self, rand: Callable[[], float]) -> None:
        self._rand = rand
        self._node: int | None = None
        self._home: int | None = None  # the home that the leader was compared with
        self._empty_at = -math.inf
        self._search_at = math.inf  # until the first response
        self._pause = PAUSE

    def start(self, home: int, now: float) -> int:
        """Return the node at which a call starts."""
        if (node := self._node) is None:
            return home
        if home != self._home:  # the new home may be in a nearer zone
            self.forget(node, now)
            return home
        return node if self._is_busy(now) else home

    def on_response(self, node: int, invites: bool, now: float) -> bool:
        """Record a successful response, and return whether to search for the leader now."""
        self._empty_at = min(max(self._empty_at, now) + RESPONSE, now + BUCKET)
        if self._search_at == math.inf:
            self._search_at = now + PAUSE
        if invites or self.forget(node, now) or self._node is not None or not self._is_busy(now) or now < self._search_at:
            return False
        self._search_at, self._pause = now + self._pause * (1 + self._rand()), min(2 * self._pause, PAUSE_MAX)
        return True

    def on_found(self, node: int, took: float, home: int, home_took: float) -> None:
        """Record the inviting node that a search has found, with its response time and that of the home."""
        if took <= 2 * home_took + NEAR:
            self._home, self._node = home, node

    def forget(self, node: int, now: float) -> bool:
        """Stop using a node as the leader, and return whether it was the leader."""
        if node != self._node:
            return False
        if now > self._search_at + PAUSE_MAX:  # otherwise clients could oscillate around a full leader
            self._pause = PAUSE
        self._node, self._search_at = None, max(self._search_at, now + PAUSE * self._rand())
        return True

    def _is_busy(self, now: float) -> bool:
        return self._empty_at > now + BUSY
