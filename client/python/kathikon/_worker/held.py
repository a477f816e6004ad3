"""A pool's record of a claimed job."""
from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable
from typing import Any

from .._base.logs import log
from .._base.reason import text_of
from .._handler.attempt import Attempt
from .._handler.results import payload
from .executors import Work


class Progress:
    """A job's progress. It does not refer to its job, because a reference cycle would delay freeing each job."""

    latest: tuple[int, str] | None = None
    sent: tuple[int, str] | None = None  # the progress last sent to the cluster

    def __init__(self, token: str, on_first: Callable[[str], None]) -> None:
        self._token, self._on_first = token, on_first

    def record(self, percent: int, note: str) -> None:
        """Record progress without blocking. Runs in the handler's thread."""
        is_first, self.latest = self.latest is None, (percent, text_of(note))
        if is_first:
            self._on_first(self._token)


class ClaimedJob:
    """A job that this worker has claimed, identified by its lease token, which `on_first_progress` receives."""

    has_failed = False

    def __init__(self, job: dict[str, Any], requested_at: float, on_first_progress: Callable[[str], None]) -> None:
        self.token: str = job["token"]
        self.progress = Progress(self.token, on_first_progress)
        self.attempt = attempt = Attempt(job, self.progress.record)
        args = payload(job, "args")  # missing or empty if the CLI enqueued the job without arguments
        attempt.args, attempt.meta = {} if args in (None, "") else args, payload(job, "meta")
        self.lease: float = job["lease_ms"] / 1000
        self.requested_at = requested_at  # when the claim was sent, which is the earliest start of the lease
        self.since = time.monotonic()
        self.limit_at: float | None = None
        self.is_running = True
        self.is_loss_presumed = False  # no node has confirmed the loss, so the lease may outlast an outage
        self.work: Work | None = None  # set while the handler runs
        self.timer: asyncio.TimerHandle | None = None  # for the time limit
        self.error: BaseException | None = None  # set if the attempt failed and its task has a final-failure hook

    def lose(self, why: str, is_presumed: bool = False) -> None:
        """Ask the handler to stop, because the lease is lost and another worker may have the job."""
        self.is_loss_presumed = is_presumed
        if self.is_running and self.attempt._reason != "lost":
            log.warning("job %s (%s) lost its lease and will be retried: %s", self.attempt.id, self.attempt.worker, why)
            self.attempt.stop("lost")

    def log_end(self, verb: str, fields: dict[str, Any]) -> None:
        if verb == "complete" and not log.logger.isEnabledFor(logging.INFO):
            return
        attempt, took = self.attempt, time.monotonic() - self.since
        if verb == "complete":
            log.info("job %s (%s) done in %.2f s", attempt.id, attempt.worker, took)
        elif verb == "fail" and "confirm_cancel" not in fields:
            self.has_failed = True
            fate = "is discarded" if "permanent" in fields or attempt.attempt >= attempt.max_attempts else "may be retried"
            log.warning("job %s (%s) failed after %.2f s, attempt %d of %d, and %s: %s", attempt.id, attempt.worker, took, attempt.attempt,
                        attempt.max_attempts, fate, fields["reason"].partition("\n")[0] if attempt._is_error_logged else fields["reason"])
        else:
            what = {"fail": "was cancelled", "snooze": "was snoozed", "release": "was requeued"}[verb]
            log.info("job %s (%s) %s after %.2f s", attempt.id, attempt.worker, what, took)
