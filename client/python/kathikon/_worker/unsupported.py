"""Jobs that this worker cannot run, because it does not know their task or cannot decode their arguments."""
from __future__ import annotations

import time

from .._base.logs import Throttled
from .._base.settings import environment_ms
from .._handler.outcome import Outcome

UNKNOWN_TASK_MS, UNFIT_ARGUMENTS_MS = 10_009, 10_007  # the node recognizes a snooze of exactly this length
DEPLOY_WAIT_MS, DEPLOY_WAIT_MS_MAX = 600_000, 86_400_000


def deploy_wait() -> float:
    """Return the seconds after which unfit arguments start to fail. Raises ValueError if KATHIKON_DEPLOY_WAIT_MS is invalid."""
    return environment_ms("KATHIKON_DEPLOY_WAIT_MS", DEPLOY_WAIT_MS, 0, DEPLOY_WAIT_MS_MAX) / 1000


class Unsupported:
    """Requeues such jobs, because a deploy can start new producers before the workers that match them."""

    def __init__(self) -> None:
        self._first_seen: dict[str, float] = {}  # when each reason first occurred
        self._warnings = Throttled()
        self._wait = deploy_wait()

    def unknown_task(self, name: str) -> Outcome:
        """Return the snooze for a job whose task this worker lacks."""
        self._warnings.warn(name, 60, "no handler for task %r. Requeuing such jobs for another worker", name)
        return "snooze", {"delay_ms": UNKNOWN_TASK_MS}

    def outcome(self, reason: str) -> Outcome:
        """Return a snooze, or an ordinary failure if the same reason has occurred for too long."""
        now = time.monotonic()
        if len(self._first_seen) >= 1000:
            self._first_seen.clear()
        if now >= self._first_seen.setdefault(reason, now) + self._wait:
            return "fail", {"reason": reason}
        self._warnings.warn(reason, 60, "%s. Requeuing such jobs for another worker", reason)
        return "snooze", {"delay_ms": UNFIT_ARGUMENTS_MS}
