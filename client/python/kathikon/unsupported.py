"""Jobs that this worker cannot run, because it does not know their task or cannot decode their arguments."""
from __future__ import annotations

import time

from .logs import Throttled
from .outcome import Outcome

SNOOZE = 10.007  # such a job is snoozed for exactly this many seconds, which the node recognizes
SNOOZE_MAX = 600.0  # such jobs start to fail after this many seconds, which leaves time to deploy a newer worker


class Unsupported:
    """Requeues such jobs for a while, because a deploy can start new producers before the workers that match them."""

    def __init__(self) -> None:
        self._first_seen: dict[str, float] = {}  # when each reason first occurred
        self._warnings = Throttled()

    def outcome(self, reason: str) -> Outcome:
        """Return a snooze, or an ordinary failure if the same reason has occurred for too long."""
        now = time.monotonic()
        if len(self._first_seen) >= 1000:
            self._first_seen.clear()
        if now >= self._first_seen.setdefault(reason, now) + SNOOZE_MAX:
            return "fail", {"reason": reason}
        self._warnings.warn(reason, 60, "%s. Requeuing such jobs for another worker", reason)
        return "snooze", {"delay_ms": round(SNOOZE * 1000)}
