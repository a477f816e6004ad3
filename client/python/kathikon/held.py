"""The engine's record of a claimed job."""
from __future__ import annotations

import logging
import time
from collections.abc import Callable
from typing import Any

from .attempt import Attempt
from .results import payload

log = logging.getLogger("kathikon")


class Held:
    """A job that this worker has claimed, identified by its lease token."""

    def __init__(self, job: dict[str, Any], first_word: Callable[[Held], None]) -> None:
        args = payload(job, "args")  # missing or empty after `kathikon enqueue report`
        self.attempt = Attempt({**job, "args": {} if args in (None, "") else args, "meta": payload(job, "meta")}, self._progress)
        self.token: str = job["token"]
        self.lease = job["lease_ms"] / 1000
        self.since = time.monotonic()
        self.limit_at: float | None = None
        self.works = True
        self.word: tuple[int, str] | None = None  # the latest progress
        self.told: tuple[int, str] | None = None  # the progress last sent to the cluster
        self._first_word = first_word

    def _progress(self, percent: int, note: str) -> None:
        """Record progress without blocking. Runs in the handler's thread."""
        first, self.word = self.word is None, (percent, note)
        if first:
            self._first_word(self)

    def lose(self, why: str) -> None:
        """Ask the handler to stop, because the lease is lost and another worker may have the job."""
        if self.works and self.attempt.stop_reason != "lost":
            log.warning("job %s (%s) lost its lease and will be retried: %s", self.attempt.id, self.attempt.worker, why)
            self.attempt.stop("lost")

    def log_end(self, verb: str, words: dict[str, Any]) -> None:
        attempt, took = self.attempt, time.monotonic() - self.since
        if verb == "complete":
            log.info("job %s (%s) done in %.2f s", attempt.id, attempt.worker, took)
        elif verb == "fail" and "confirm_cancel" not in words:
            log.warning("job %s (%s) failed after %.2f s, attempt %d of %d: %s", attempt.id, attempt.worker, took, attempt.attempt,
                        attempt.max_attempts, words["reason"])
        else:
            what = {"fail": "was cancelled", "snooze": "was snoozed", "release": "was requeued"}[verb]
            log.info("job %s (%s) %s after %.2f s", attempt.id, attempt.worker, what, took)
