"""Jobs that this worker cannot run, because it does not know their task or cannot decode their arguments."""
from __future__ import annotations

import time

from .._base.logs import Throttled
from .._base.settings import environment_ms
from .._handler.outcome import Outcome

SNOOZE = 10.007  # such a job is snoozed for exactly this many seconds, which the node recognizes
DEPLOY_WAIT_MS, DEPLOY_WAIT_MS_MAX = 600_000, 86_400_000


def deploy_wait() -> float:
    """Return the seconds after which such jobs start to fail. Raises ValueError if KATHIKON_DEPLOY_WAIT_MS is invalid."""
    return environment_ms("KATHIKON_DEPLOY_WAIT_MS", DEPLOY_WAIT_MS, 0, DEPLOY_WAIT_MS_MAX) / 1000


class Unsupported:
    """Requeues such jobs for a while, because a deploy can start new producers before the workers that match them."""

    def __init__(self) -> None:
        self._first_seen: dict[str, float] = {}  # when each reason first occurred
        self._warnings = Throttled()
        self._wait = deploy_wait()

    def unknown_task(self, name: str, known: list[str]) -> Outcome:
        """Log the remedy for a task that this worker lacks, and return the outcome for its job."""
        self._warnings.warn(name, 60, "no handler for task %r. Every worker of a queue needs all of its tasks, "
                            "so deploy the task or give it a separate queue", name)
        return self.outcome(f"unknown task {name!r}; this worker has: {', '.join(known)}")

    def outcome(self, reason: str) -> Outcome:
        """Return a snooze, or an ordinary failure if the same reason has occurred for too long."""
        now = time.monotonic()
        if len(self._first_seen) >= 1000:
            self._first_seen.clear()
        if now >= self._first_seen.setdefault(reason, now) + self._wait:
            return "fail", {"reason": reason}
        self._warnings.warn(reason, 60, "%s. Requeuing such jobs for another worker", reason)
        return "snooze", {"delay_ms": round(SNOOZE * 1000)}
