"""Starts claimed jobs in a worker's slots, and enforces their time limits. Durations are in seconds."""
from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from .._base.logs import Throttled, log
from .._base.reason import reason_of
from .._handler.attempt import Attempt
from .._handler.outcome import UNSUPPORTED, Failed, Outcome, final_if_unsavable, of_stop
from .._producer.task import Task, tasks
from .executors import Threads, Work
from .held import ClaimedJob
from .prefetch import WAIT_MAX, Prefetch
from .session import deploy_wait

STARTUP_TIME = 60.0  # a child process has at least this long to load a handler that has a time limit
OVERDUE_TIME = 30.0  # after its time limit, a job keeps its lease for this long, unless its handler ends earlier
UNKNOWN_TASK_MS, UNFIT_ARGUMENTS_MS = 10_009, 10_007  # the node recognizes a snooze of exactly this length


class Unsupported:
    """Requeues jobs with an unknown task or unfit arguments, because a deploy can start new producers before their workers."""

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


class Slots:
    """Runs at most `concurrency` jobs at once. Prefetched jobs wait here. Use it only from the engine's event loop.

    `do` and `on_error` are called in pool threads. `on_outcome` is called once for each job, `on_time_limits` before
    jobs with a time limit start, and `on_hung` when a handler reaches its time limit or returns after that.
    `on_delivered` follows the outcomes of the handlers that have ended together.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, concurrency: int, prefetch: int, *, do: Callable[[Attempt], Outcome | None],
                 on_error: Callable[[BaseException, Attempt | None], None], on_outcome: Callable[[ClaimedJob, Outcome | None], None],
                 on_time_limits: Callable[[], None], on_hung: Callable[[], None], on_delivered: Callable[[], None] = lambda: None) -> None:
        self.threads = Threads(loop, on_delivered)
        self.prefetch = Prefetch(prefetch, concurrency)
        self.unsupported = Unsupported()
        self._loop, self._concurrency, self._do = loop, concurrency, do
        self._on_error, self._on_outcome, self._on_time_limits, self._on_hung = on_error, on_outcome, on_time_limits, on_hung
        self._unstarted: deque[ClaimedJob] = deque()
        self._overdue: dict[ClaimedJob, Task[..., object, object]] = {}  # the jobs that keep their leases after their time limits
        self._release: asyncio.TimerHandle | None = None
        self._busy = self._reserved = 0
        self.hung = 0  # handlers that are still running after their time limit

    def free(self) -> int:
        return self._concurrency - self._busy - len(self._unstarted)

    def add(self, jobs: list[ClaimedJob], reserved: int = 0) -> None:
        """Start a claim's jobs in the free slots that other claims have not `reserved`, and keep the rest for a short time."""
        self._release_if_stale()
        self._reserved = reserved
        self._unstarted.extendleft(reversed(jobs))  # only prefetched jobs may wait
        self.fill()
        if self._unstarted and self._release is None:
            self._release = self._loop.call_later(WAIT_MAX, self.release_unstarted)

    def fill(self) -> None:
        """Start waiting jobs in the free slots."""
        self._release_if_stale()
        while self._unstarted and (free := self._concurrency - self._reserved - self._busy) > 0:
            jobs = [self._unstarted.popleft() for _ in range(min(len(self._unstarted), free))]
            self._busy += len(jobs)
            for held in jobs:
                task = tasks.get(held.attempt.worker)
                if task is not None and task.manner.time_limit is not None:
                    held.limit_at = time.monotonic() + max(task.manner.time_limit, STARTUP_TIME if task.manner.process else 0)
            if any(held.limit_at is not None for held in jobs):
                self._on_time_limits()  # do this before a handler starts, because the handler may never release the GIL
            for held in jobs:
                self._start(held)
        if not self._unstarted:
            self._cancel_release()

    def release_unstarted(self) -> None:
        self._cancel_release()
        self.prefetch.on_released()
        while self._unstarted:
            held = self._unstarted.popleft()
            self._on_outcome(held, of_stop(held.attempt._reason or "shutdown"))

    def free_after(self, hook: Callable[[], None] | None, then: Callable[[], None]) -> None:
        """Run the final-failure hook, if any, in the slot that a job with an `error` has kept. Then free the slot."""
        def free(work: Work | None = None) -> None:
            self._busy -= 1
            then()

        if hook is None:
            return free()
        try:
            self.threads.run(hook, free)
        except RuntimeError:
            log.exception("cannot start a thread for on_discard")
            free()

    def fail_overdue(self, *jobs: ClaimedJob) -> None:
        """Stop waiting for the handlers of those jobs that have reached their time limit, and report the failures."""
        for held in jobs:
            if (task := self._overdue.pop(held, None)) is not None:
                self._busy += 1  # _finish() frees the slot again
                self._conclude(held, task, of_stop("time limit"))

    def report_error(self, error: BaseException, attempt: Attempt | None = None) -> None:
        with suppress(RuntimeError):  # no thread can be started
            self.threads.run(partial(self._on_error, error, attempt), lambda work: None)

    def _release_if_stale(self) -> None:
        if self._release is not None and self._loop.time() >= self._release.when():  # a blocked loop delays the timer
            self.release_unstarted()

    def _cancel_release(self) -> None:
        if self._release is not None:
            self._release.cancel()
            self._release = None

    def _start(self, held: ClaimedJob) -> None:
        attempt = held.attempt
        task = tasks.get(attempt.worker)
        if attempt._reason is not None:
            self._finish(held, of_stop(attempt._reason))
        elif time.monotonic() >= held.requested_at + held.lease:  # another worker may have the job
            self._finish(held, ("release", {}))
        elif held.unreadable is not None:
            self._finish(held, self.unsupported.outcome(held.unreadable))
        elif task is None:
            self._finish(held, self.unsupported.unknown_task(attempt.worker))
        else:
            if task.manner.process and task.manner.time_limit is not None:
                attempt._on_started = partial(self._restart_limit, held, task, task.manner.time_limit)
            held.work = self._in_thread(held, partial(self._do, attempt), partial(self._handler_ended, held, task))
            if held.work is not None and held.limit_at is not None:
                held.timer = self._loop.call_at(held.limit_at, self._time_out, held, task)

    def _restart_limit(self, held: ClaimedJob, task: Task[..., object, object], limit: float) -> None:
        """Count the job's time limit from now. Runs in the job's thread."""
        def restart() -> None:
            if held.work is not None and held.timer is not None and not held.attempt._has_timed_out:
                held.timer.cancel()
                held.limit_at = time.monotonic() + limit
                held.timer = self._loop.call_at(held.limit_at, self._time_out, held, task)
                self._on_time_limits()

        with suppress(RuntimeError):  # the loop has closed
            self._loop.call_soon_threadsafe(restart)

    def _in_thread(self, held: ClaimedJob, function: Callable[[], Outcome | None], on_end: Callable[[Work], None]) -> Work | None:
        """Run a part of the job in a thread. If no thread can be started, fail the job and return None."""
        try:
            return self.threads.run(function, on_end)
        except Exception as error:
            log.exception("job %s: internal error in the worker", held.attempt.id)
            self._finish(held, ("fail", {"reason": reason_of(error)}))
            return None

    def _handler_ended(self, held: ClaimedJob, task: Task[..., object, object], work: Work) -> None:
        self.prefetch.on_handled(work.seconds)
        error, held.attempt._error = held.attempt._error, None
        if held.limit_at is not None and work.ended_at >= held.limit_at:  # a handler that holds the GIL also delays the timer
            self._time_out(held, task)
        if held.attempt._has_timed_out:
            self.hung -= not task.manner.process
            self._on_hung()
            self.fail_overdue(held)
        else:
            self._conclude(held, task, work.outcome, error)

    def _time_out(self, held: ClaimedJob, task: Task[..., object, object]) -> None:
        """Ask a handler to stop at its time limit, and free its slot. The job keeps its lease, so that no retry overlaps the handler."""
        if held.attempt._has_timed_out:
            return
        held.attempt.stop("time limit")
        self.report_error(Failed(of_stop("time limit")), held.attempt)
        self._overdue[held], held.timer = task, self._loop.call_later(OVERDUE_TIME, self.fail_overdue, held)
        self._busy -= 1
        self.hung += not task.manner.process  # a process is killed instead
        self._on_hung()

    def _conclude(self, held: ClaimedJob, task: Task[..., object, object], outcome: Outcome | None, error: BaseException | None = None) -> None:
        if held.timer is not None:
            held.timer.cancel()
        held.work = held.attempt._on_started = None
        outcome = final_if_unsavable(outcome, held.attempt)
        if outcome is not None and outcome[0] == UNSUPPORTED:
            outcome = self.unsupported.outcome(outcome[1]["reason"])
        if outcome is not None and outcome[0] == "fail" and task.manner.on_discard is not None:
            held.error = Failed(outcome) if error is None else error
        if outcome is not None and outcome[0] == "fail" and task.manner.backoff is not None:  # application code may block
            self._in_thread(held, partial(task.with_backoff, held.attempt.attempt, outcome), lambda work: self._finish(held, work.outcome))
        else:
            self._finish(held, outcome)

    def _finish(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        if held.error is None:  # otherwise free_after() follows
            self._busy -= 1
        if outcome is not None:
            held.log_end(*outcome)
        self._on_outcome(held, outcome)
