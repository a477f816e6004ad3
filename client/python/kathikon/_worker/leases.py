"""The timer that stops a pool's handlers when their leases end without a renewal. Durations are in seconds."""
from __future__ import annotations

import math
from collections.abc import Callable, Mapping

from .held import ClaimedJob

# A lease can begin late in a long poll. This time lets its first heartbeat finish, and still stops a handler within a second.
POLL_ALLOWANCE = 0.7
CHECK_INTERVAL = 0.5  # less than the time that a newly started job has left
ASK_INTERVAL = 0.1
UNANSWERED_MAX = 50  # a watchdog that ignores this many questions renews no leases either


class LeaseTimer:
    """A blocked worker misses renewals, so the timer calls `ask` for the watchdog's latest renewal before it stops a handler."""

    def __init__(self, held: Mapping[str, ClaimedJob], ask: Callable[[float], None]) -> None:
        self.renewed_at = 0.0  # when the last successful heartbeat was sent
        self._held, self._ask = held, ask
        self._unanswered = 0

    def check(self, now: float) -> float:
        """Ask the watchdog if a lease seems to have ended, and return the time until the next check."""
        left = min(map(self._deadline, self._held.values()), default=math.inf) - now
        if left > 0:
            return min(left, CHECK_INTERVAL)
        if self._unanswered < UNANSWERED_MAX:
            self._unanswered += 1
            self._ask(now)
        else:
            self.on_answer(now, self.renewed_at)
        return ASK_INTERVAL

    def on_answer(self, asked_at: float, renewed_at: float) -> None:
        """Stop the handlers whose leases had ended at the time of the question, because the answer may be old by now."""
        self.renewed_at, self._unanswered = max(self.renewed_at, renewed_at), 0
        for held in self._held.values():
            if self._deadline(held) <= asked_at:
                held.lose("no node responded before the lease expired", is_presumed=True)

    def _deadline(self, held: ClaimedJob) -> float:
        if not held.is_running or held.attempt._reason == "lost":
            return math.inf
        return max(min(held.since, held.requested_at + POLL_ALLOWANCE), self.renewed_at) + held.lease
