"""Limits the connections that waits for jobs and batches use. Durations are in seconds.

The first waits hold long polls. The others poll now and then over a few connections, so that none of them depends on another wait's end.
"""
from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from typing import Any

from ..errors import Unavailable
from .connections import Pool, Signal

LONG_POLLS_MAX = 64
SHORT_POLLS_MAX = 8
SHORT_POLL_RATE = 250  # polls per second, for all of a pool's waits together
PAUSE_MAX = 2.0  # between two polls of one wait, unless that rate needs more


async def poll(pool: Pool, ask: Callable[[float], Awaitable[Any]], seconds: float, waited: float = 0.0) -> Any:
    """Return a record within about `seconds`, possibly before it has changed. `ask` gets the time for which the node may hold its request.

    Polls become rarer with the time that the caller has already `waited`.
    """
    until = time.monotonic() + seconds
    pause = min(seconds, max(min(waited / 4, PAUSE_MAX), len(pool.long_polls) / SHORT_POLL_RATE))
    found = seconds and await _in_turn(pool.long_polls, LONG_POLLS_MAX, pool.signal(), pause, lambda: ask(max(0.0, until - time.monotonic())))
    found = found or await _in_turn(pool.short_polls, SHORT_POLLS_MAX, pool.signal(), pool.settings.timeout, lambda: ask(0.0))
    if not found:
        raise Unavailable("request timed out behind the requests of other waits", "unavailable")
    return found


async def _in_turn(line: list[Signal], width: int, signal: Signal, seconds: float, call: Callable[[], Awaitable[Any]]) -> Any:
    """Return the call's value once the caller is among the first `width` in the line, or None if that takes too long."""
    try:
        line.append(signal)
        return await call() if signal in line[:width] or await signal.wait(seconds) else None
    finally:
        line.remove(signal)
        for first in line[:width]:  # several threads can leave at once
            first.set()
