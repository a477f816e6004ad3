"""The running job, as its handler sees it."""
from __future__ import annotations

import asyncio
import inspect
import threading
from collections.abc import Callable, Coroutine, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar, copy_context
from datetime import datetime, timezone
from typing import Any

from .._base.logs import log
from .._transport.http1 import now
from .._transport.routing import Origin
from .._transport.transport import Transport
from ..errors import Stopped, on_snooze
from .cancellation import STOPS, Cancellation, Watched, cancel_requests
from .checkpoint import Checkpoint, MemoryStore, Store
from .results import Pages, Results
from .transactions import HookTransaction, Transaction, of_django

FIELDS = "id", "worker", "queue", "attempt", "max_attempts", "tags", "batch", "group", "schedule", "args", "meta"

_enclosing_steps: ContextVar[tuple[str, ...]] = ContextVar("kathikon.steps", default=())  # see Attempt._open_steps


async def _no_pages(on_loop: bool, cursor: Any) -> dict[str, Any]:
    raise RuntimeError("before() needs a cluster; kathikon.testing.node() starts one")


class Attempt:
    """One attempt to run a job. A handler gets it from `current()`.

    `worker` is the task name, and `attempt` counts from 1. Once the handler has seen a stop, that stop decides the outcome, even if the handler
    then returns.
    """

    _is_abandoned = False  # whether the worker has given up the attempt, so that its transaction must not commit
    _has_timed_out = False  # stays true even if `stop_reason` is another reason
    _has_seen_stop = False
    _is_error_logged = False  # whether the log already has the failure's traceback
    _error: BaseException | None = None  # the handler's exception, kept for the final-failure hook
    _origin = Origin()
    _on_started: Callable[[], None] | None = None  # restarts the time limit once a child process has loaded the handler

    def __init__(self, job: Mapping[str, Any], on_progress: Callable[[int, str], None] = lambda *_: None, pages: Pages = _no_pages) -> None:
        self._claim = job
        self.id: str = job["id"]
        self.worker: str = job["worker"]
        self.queue: str = job["queue"]
        self.attempt: int = job["attempt"]
        self.max_attempts: int = job["max_attempts"]
        self.tags: list[str] = job["tags"]
        self.batch: str | None = job.get("batch")
        self.group: str | None = job.get("group")
        self.schedule: str | None = job.get("schedule")  # the schedule that created the job
        self.args: Any = job.get("args")
        self.meta: Any = job.get("meta")
        self.trace: str | None = job.get("trace")  # the producer's W3C trace context
        self._reason: str | None = None  # the package reads this instead of `stop_reason`
        self._open_steps: dict[str, bool] = {}  # whether the stop has cut each step short; cleanup steps are not listed
        self.is_worker_stopping: Callable[[], bool] = lambda: False
        self._token: str | None = job.get("token")  # the lease token
        self.pages = pages  # fetches pages of upstream results
        self.open_store: Callable[[Attempt], Store] | None = None  # called when the checkpoint is first used; None outside a worker
        self._checkpoint: Checkpoint | None = None
        self._unsavable_steps: list[str] = []  # the checkpoint must not refer to this object, or only the cycle collector would free both
        self._on_unsavable_step: Callable[[str], None] = self._unsavable_steps.append
        self._hook: HookTransaction | None = None
        self._cancellation = Cancellation()
        self._on_progress = on_progress
        self._lock = threading.Lock()
        self._stop_callbacks: list[Callable[[], object]] = []

    def facts(self) -> dict[str, Any]:
        """Return the fields that a child process needs to rebuild this attempt."""
        return {**{name: getattr(self, name) for name in FIELDS}, "token": self._token, "trace": self.trace,
                "occurrence_ms": self._claim.get("occurrence_ms")}

    @property
    def occurrence(self) -> datetime | None:
        """The time in UTC for which the job's schedule was due, even if the job is late. None if no schedule created the job."""
        at_ms = self._claim.get("occurrence_ms")
        return None if at_ms is None else datetime.fromtimestamp(at_ms / 1000, timezone.utc)

    @property
    def stopping(self) -> bool:
        """Whether the worker is shutting down. This is true from the start of the grace period, so a long job has time
        to save a checkpoint. `stop_reason` becomes "shutdown" only shortly before the grace period ends.
        """
        return self.is_worker_stopping()

    @property
    def stop_reason(self) -> str | None:
        """None until the handler should stop, and then "cancelled", "lost" (the lease was lost), "time limit" or "shutdown".

        Reading a reason counts as seeing the stop. To finish deliberately during a shutdown, poll `stopping` instead.
        """
        if (reason := self._reason) is not None:
            self._see_stop()
        return reason

    def check(self) -> None:
        """Raise `Stopped` if the handler should stop."""
        if self.stop_reason is not None:
            self._receive_stop()
            raise Stopped(self._reason)

    def progress(self, percent: float, note: str = "") -> None:
        """Report the job's progress, from 0 to 100 percent, with an optional note. A fraction is rounded down.

        Progress is sent in the background. A failed update does not raise an exception.
        """
        sent: Any = percent
        with suppress(TypeError, ValueError, OverflowError):  # the cluster judges a value that is not a number
            sent = int(min(max(0, float(percent)), 100))  # NaN becomes 0
        self._on_progress(sent, note)

    def before(self, partial: bool = False) -> Results:
        """Return the upstream results: the outcomes of this job's `after` dependencies. For a callback job, these are
        the outcomes of the batch's members.

        If any results are missing, iteration raises ResultsGone unless `partial` is true. In an async handler, use
        `before_async()` and `async for`.
        """
        return Results(self.pages, now(self.pages(False, None)), partial)

    async def before_async(self, partial: bool = False) -> Results:
        """Async version of `before()`. Iterate over the result with `async for`."""
        return Results(self.pages, await self.pages(True, None), partial)

    def step(self, name: str, function: Callable[[], object], *, external: bool = False) -> Any:
        """Call `function` and save its result in the job's checkpoint, unless an earlier attempt has done so.

        The result must be JSON. Every attempt gets the decoded JSON, so a tuple becomes a list. If the worker crashes
        before the save, the step runs again. Raises ValueError if this attempt has already used the name, and Stopped
        if the handler should stop. If the cluster is full, the result is returned unsaved, and the next step saves it.
        A result that can never be saved raises TypeError or Invalid, and any later failure then discards the job.
        If `function` sees the stop and still returns, its result is returned unsaved.
        A thread or task that has received the job's cancellation can still run steps to clean up.

        Commit database writes inside the step, and give a payment an idempotency key.
        Inside the worker's `transaction` hook or Django's `atomic`, the result is saved after the commit, so the step
        runs again after a rollback. Pass `external=True` for work that a rollback does not undo, which is saved at once.
        """
        with self._in_step(name) as checkpoint:
            is_done, result = checkpoint.find_step(name)
            if is_done:
                return result
            self._check_step(name)
            result = function()
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError(f"step {name!r} has an async function; use `await current().step_async()`")
            return checkpoint.finish_step(name, result, self._transactions(external), self._open_steps.get(name, False))

    async def step_async(self, name: str, function: Callable[[], object], *, external: bool = False) -> Any:
        """Async version of `step()`. If `function` returns an awaitable, the step awaits it.

        Once `function` has returned, a cancellation takes effect only after the result is saved.
        """
        with self._in_step(name) as checkpoint:
            is_done, result = await asyncio.to_thread(checkpoint.find_step, name)
            if is_done:
                return result
            self._check_step(name)
            cancels, result = cancel_requests(), function()
            if inspect.isawaitable(result):
                result = await result
            if cancel_requests() > cancels:
                self._see_stop()
            return await _uninterrupted(checkpoint.finish_step, name, result, self._transactions(external), self._open_steps.get(name, False))

    def load_checkpoint(self) -> Any:
        """Return the job's checkpoint, or None. Even attempt 1 may have a checkpoint, for example after a snooze."""
        return self._open_checkpoint().load()

    async def load_checkpoint_async(self) -> Any:
        """Async version of `load_checkpoint()`."""
        return await asyncio.to_thread(self.load_checkpoint)

    def save_checkpoint(self, value: Any, *, external: bool | None = None) -> None:
        """Replace the job's checkpoint with a JSON value of at most 32 KiB, and return once the cluster has stored it.

        None clears the checkpoint. Raises Stopped if the lease is lost, or after the time limit. Inside a transaction, the value is saved
        after the commit, as a step is, unless `external` is True. If a snooze rolls the save back, the job is discarded
        instead of looping forever. With `external=False`, the job then snoozes without the save.
        """
        with self._receiving_stops():
            self._open_checkpoint().save(value, self._transactions(external), external is not None)
        if self._has_timed_out:  # the job keeps its lease, so the cluster does not stop a handler that only saves
            self.check()

    async def save_checkpoint_async(self, value: Any, *, external: bool | None = None) -> None:
        """Async version of `save_checkpoint()`. A cancellation takes effect only after the save."""
        with self._receiving_stops():
            await _uninterrupted(self._open_checkpoint().save, value, self._transactions(external), external is not None)
        if self._has_timed_out:
            self.check()

    @contextmanager
    def _receiving_stops(self) -> Iterator[None]:
        try:
            yield
        except STOPS:
            self._receive_stop()
            raise

    @contextmanager
    def _in_step(self, name: str) -> Iterator[Checkpoint]:
        checkpoint = self._open_checkpoint()
        with checkpoint.reserved(name):
            if self._reason is None:
                self._open_steps[name] = False
            outer = _enclosing_steps.get()
            _enclosing_steps.set((*outer, name))
            try:
                with self._receiving_stops():
                    yield checkpoint
            finally:
                _enclosing_steps.set(outer)
                self._open_steps.pop(name, None)

    def _check_step(self, name: str) -> None:
        """Raise Stopped if the step must not start. Only a cancelled job may clean up, because any other job may run again."""
        reason = self._reason
        if reason is not None and (reason != "cancelled" or self._is_abandoned or not self._cancellation.is_cleaning_up()):
            advice = ". If the step cleans up, run it in the except or finally clause"
            log.warning('job %s (%s): the step "%s" did not run, because the handler was asked to stop (%s)%s', self.id, self.worker, name, reason,
                        advice if reason == "cancelled" else "")
            raise Stopped(reason)

    def _see_stop(self) -> None:
        """Record that the stop, if any, has reached the caller and its steps. A thread without the job's context may work for any step."""
        if self._reason is not None:
            self._has_seen_stop = True
            for name in _enclosing_steps.get() or (() if running.get(None) is self else list(self._open_steps)):
                if name in self._open_steps:
                    self._open_steps[name] = True

    def _receive_stop(self) -> None:
        self._see_stop()
        if self._reason == "cancelled" and running.get(None) is self:  # a pool's thread continues with unrelated work
            self._cancellation.receive()

    def _pass_stop_on(self) -> None:
        """Raise Stopped if a stop decides the outcome of a handler that has returned."""
        if self._has_seen_stop or self._has_timed_out or (self._reason is not None and cancel_requests()):
            raise Stopped(self._reason)

    async def _watch(self, handler: Coroutine[Any, Any, Any]) -> Any:
        """Await an async handler, and record when it receives the cancellation."""
        value = await Watched(handler, self._receive_stop)
        self._pass_stop_on()
        return value

    def _enter(self) -> None:
        """Make this attempt the current job of the calling context."""
        running.set(self)
        on_snooze.set(self._note_snooze)

    def _note_snooze(self) -> None:
        if self._checkpoint:
            self._checkpoint.deferred.note_snooze()

    def _open_checkpoint(self) -> Checkpoint:
        with self._lock:
            if self._checkpoint is None:
                self._checkpoint = Checkpoint(self.open_store(self) if self.open_store else MemoryStore(), self.id, self.worker, self._on_unsavable_step)
            return self._checkpoint

    def _transactions(self, external: bool | None) -> list[Transaction]:
        """Return the transactions whose rollback would undo a step of the calling thread."""
        if external or self.open_store is None:
            return []
        return self._hook.added_to(of_django()) if self._hook else of_django()

    def stop(self, reason: str) -> None:
        """Ask the handler to stop. The reason "lost" overrides any other, because the outcome can no longer be
        reported.
        """
        with self._lock:
            self._is_abandoned |= reason in ("lost", "time limit")
            self._has_timed_out |= reason == "time limit"
            if self._reason is not None and reason != "lost":
                return
            self._reason = reason
            callbacks, self._stop_callbacks = self._stop_callbacks, []
        for callback in callbacks:
            callback()

    def when_stopped(self, callback: Callable[[], object]) -> None:
        """Register a callback for when the handler should stop. If it should stop already, call the callback now."""
        with self._lock:
            if self._reason is None:
                self._stop_callbacks.append(callback)
                return
        callback()


async def _uninterrupted(function: Callable[..., Any], *arguments: Any) -> Any:
    """Call a blocking function in a thread, and delay any cancellation of the caller until the function has ended."""
    call = asyncio.get_running_loop().run_in_executor(None, copy_context().run, function, *arguments)
    cancellation = None
    while not call.done():
        try:
            await asyncio.wait([call])
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is not None:
        call.exception()  # otherwise asyncio logs an error that no caller retrieved
        raise cancellation
    return call.result()


running: ContextVar[Attempt] = ContextVar("kathikon.attempt")


def _lease(transport: Transport) -> tuple[Attempt, str] | None:
    """Return the running job and its lease token, if the job came from the transport's cluster."""
    attempt = running.get(None)
    return (attempt, attempt._token) if attempt and attempt._token is not None and attempt._origin.includes(transport) else None


def membership(transport: Transport, batch: str | None) -> dict[str, str]:
    """Return the request fields that name the running job when it adds to a batch. The job can then add to its own closed
    batch, and no batch waits for a duplicate of that job.
    """
    lease = None if batch is None else _lease(transport)
    return {"member": lease[0].id, "member_token": lease[1]} if lease else {}


def lease_header(transport: Transport) -> dict[str, str]:
    """Return the header that lets the running job add work to a full cluster. Return no header outside a handler."""
    lease = _lease(transport)
    return {"Kathikon-Lease": f"{lease[0].id}:{lease[1]}"} if lease else {}


def current() -> Attempt:
    """Return the job that the calling handler is running. Raises LookupError outside a handler."""
    try:
        return running.get()
    except LookupError:
        raise LookupError("current() must be called from a job handler") from None


def step(name: str, function: Callable[[], object], *, external: bool = False) -> Any:
    """Run a step of the current job; see `Attempt.step()`. Outside a handler, the step runs and nothing is saved."""
    return _current_or_blank().step(name, function, external=external)


async def step_async(name: str, function: Callable[[], object], *, external: bool = False) -> Any:
    """Async version of `step()`."""
    return await _current_or_blank().step_async(name, function, external=external)


def _current_or_blank() -> Attempt:
    attempt = running.get(None)
    return attempt or Attempt(dict.fromkeys(FIELDS))
