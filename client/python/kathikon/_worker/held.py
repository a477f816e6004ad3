"""A pool's record of a claimed job."""
from __future__ import annotations

import asyncio
import json
import logging
import time
from collections.abc import Callable
from typing import Any

from .._base.logs import log
from .._base.reason import headline, text_of
from .._handler.attempt import Attempt
from .._handler.results import payload
from .executors import Work
from .leases import Lease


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


class ClaimedJob(Lease):
    """A job that this worker has claimed, identified by its lease token, which `on_first_progress` receives."""

    has_failed = False
    unreadable: str | None = None  # why the job's payloads cannot be decoded
    limit_at: float | None = None
    work: Work | None = None  # set while the handler runs
    timer: asyncio.TimerHandle | None = None  # for the time limit
    error: BaseException | None = None  # set if the attempt failed and its task has a final-failure hook

    def __init__(self, job: dict[str, Any], requested_at: float, on_first_progress: Callable[[str], None], has_text_payloads: bool = False) -> None:
        super().__init__(job["token"], job["lease_ms"] / 1000, requested_at, time.monotonic())
        self.progress = Progress(self.token, on_first_progress)
        self.attempt = attempt = Attempt(job, self.progress.record)
        args, attempt.meta = payload(job, "args"), payload(job, "meta")
        if has_text_payloads:
            args, attempt.meta = self._decoded(args), self._decoded(attempt.meta)
        attempt.args = {} if args in (None, "") else args  # the CLI can enqueue a job without arguments

    def _decoded(self, text: Any) -> Any:
        try:
            return json.loads(text) if isinstance(text, str) else text
        except (ValueError, RecursionError) as error:
            if not isinstance(error, json.JSONDecodeError):  # valid JSON, but nested too deeply or with a huge number
                self.unreadable = f"its worker cannot read it: {headline(error)}"
            return text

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
