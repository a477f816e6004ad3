"""Maps a handler's return value or exception to a job outcome: an API verb and its request body."""
from __future__ import annotations

import inspect
import json
import re
import traceback
from collections.abc import Callable, Coroutine, Mapping
from typing import TYPE_CHECKING, Any

from .. import errors
from .._base.logs import log
from .._base.pydantic_codec import codecs
from .._base.reason import cut, headline, reason_of, text_of, type_name
from .._base.settings import delay_ms
from .._transport.transport import to_json
from . import forks
from .attempt import Attempt
from .results import DROPPED, is_dropped

if TYPE_CHECKING:
    from .._producer.task import Task

RESULT_BYTES = 65536  # the cluster's limit on a result
CAUSE_BYTES = 200  # for the cause of a dropped result
AWAITS_MAX = 100  # nested awaitables in one return value
SNOOZE_REASON_BYTES = 255
SNOOZE_LOOP = ("the snooze rolled back a checkpoint, so the job would repeat the same work forever. Commit before you snooze, "
               "or pass external=True to save_checkpoint() if a rollback does not undo the work")
# The verb for a job that this worker cannot run but a newer worker might. The engine turns it into a snooze or a failure.
UNSUPPORTED = "unsupported"

Outcome = tuple[str, dict[str, Any]]


class Failed(Exception):
    """Signals an unsuccessful attempt that has no local exception, such as a failure in a child process.

    `outcome` is the outcome to report. `meant` is true if the handler chose that outcome deliberately.
    """

    def __init__(self, outcome: Outcome | None, meant: bool = False) -> None:
        super().__init__(outcome[1].get("reason", outcome[0]) if outcome else "lost")
        self.outcome = outcome
        self.meant = meant


class ArgumentMismatch(TypeError):
    """The job's arguments do not match the task's annotations, or the function that its handler wraps. This class is internal."""


def is_deliberate(error: BaseException) -> bool:
    """Return whether the exception is deliberate control flow, such as Retry, rather than an unexpected error."""
    error = _unwrapped(error)
    return isinstance(error, (errors.Retry, errors.Snooze, errors.Discard, errors.Stopped)) or isinstance(error, Failed) and error.meant


def _unwrapped(error: BaseException) -> BaseException:
    """Return the first exception of a group, such as a TaskGroup's, if all of them are the same kind of control flow.
    Return any other exception unchanged.
    """
    if isinstance(error, BaseExceptionGroup):
        members = [_unwrapped(member) for member in error.exceptions]
        for kind in errors.Stopped, errors.Snooze, errors.Retry, errors.Discard:
            if all(isinstance(member, kind) for member in members):
                return members[0]
    return error


def of_call(task: Task[Any, Any, Any], attempt: Attempt, wait: Callable[[Coroutine[Any, Any, Any]], Any]) -> Outcome:
    """Run the handler and return its successful outcome, or raise. `wait` runs an async handler's coroutine."""
    if not isinstance(attempt.args, dict):
        raise Failed((UNSUPPORTED, {"reason": f"task {task.name}: the job's arguments must be a JSON object keyed by parameter name"}))
    try:
        value = call(task, attempt.args, wait)
        attempt._pass_stop_on()
        return of_result(value, attempt)
    except ArgumentMismatch as error:
        raise Failed((UNSUPPORTED, {"reason": f"TypeError: {error}"})) from error
    except TypeError as error:
        if not _is_mismatch(error, task, attempt.args):
            raise
        raise Failed((UNSUPPORTED, {"reason": headline(error)})) from error


def call(task: Task[Any, Any, Any], args: Mapping[str, Any], wait: Callable[[Coroutine[Any, Any, Any]], Any]) -> Any:
    """Run the handler to its end and return its value. Raises RuntimeError if the call only created a generator."""
    if task.name in codecs:
        try:
            args = codecs[task.name].decode_args(args)
        except TypeError as error:
            raise ArgumentMismatch(str(error)) from None
    with forks.Boundary():
        value = task.function(**args)
    if inspect.isawaitable(value):
        value = wait(settled(value))
    if inspect.isgenerator(value) or inspect.isasyncgen(value):
        for function in task.function, inspect.unwrap(task.function):
            if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
                raise RuntimeError(f"task {task.name}: the handler is a generator function, so its body never runs; remove `yield`")
    return value


async def settled(value: Any) -> Any:
    """Await a handler's value until it is not awaitable, or awaits to itself as some ORMs' models do."""
    with forks.Boundary():  # on the thread where an async handler may fork
        for _ in range(AWAITS_MAX):
            awaited = value
            if not inspect.isawaitable(value) or (value := await value) is awaited:
                return value
    raise RuntimeError(f"the handler's value is still awaitable after {AWAITS_MAX} awaits")


def _is_mismatch(error: TypeError, task: Task[Any, Any, Any], args: dict[str, Any]) -> bool:
    """Return whether the error means that the arguments do not match the handler's parameters."""
    frames = [frame.f_code for frame, _ in traceback.walk_tb(error.__traceback__)]
    if frames[-1] is call.__code__:  # the call itself failed
        return True
    # The signature alone cannot decide, because a decorator may supply arguments itself.
    return getattr(inspect.unwrap(task.function), "__code__", None) not in frames and not task._accepts(args)


def of_result(value: Any, attempt: Attempt) -> Outcome:
    """Return the outcome for a return value. The work succeeded, so a value that cannot be stored is only dropped."""
    if value is None:
        return "complete", {}
    try:
        text = to_json(codecs[attempt.worker].encode_result(value) if attempt.worker in codecs else value)
        if len(text) <= RESULT_BYTES:
            return "complete", {"result": json.loads(text)}  # a copy, which the application cannot change later
        why = f"the result has {len(text)} bytes, but the limit is {RESULT_BYTES}"
    except Exception as error:  # the cause must not quote the value, which may be a secret
        detail = re.sub("(?s)the key .* is not", "a key is not", text_of(error)) if isinstance(error, TypeError) else type_name(error)
        why = f"the result is not JSON: {detail.removeprefix('not JSON serializable: ')}"
    log.warning("job %s (%s) is completed without its result: %s", attempt.id, attempt.worker, why)
    return _dropped(why)


def _dropped(why: str) -> Outcome:
    return "complete", {"result": {DROPPED: cut(why, CAUSE_BYTES)}}


def of_error(error: BaseException, attempt: Attempt, discard_on: tuple[type[Exception], ...] = ()) -> Outcome | None:
    """Return the outcome for an exception, or None if the lease is lost and there is nothing to report."""
    outcome = _classify(_unwrapped(error), attempt, discard_on)
    if outcome and outcome[0] == "snooze" and attempt._checkpoint and attempt._checkpoint.deferred.is_undone_by_snooze() and not attempt.stopping:
        return "fail", {"reason": SNOOZE_LOOP, "permanent": True}
    outcome = final_if_unsavable(outcome, attempt)
    if attempt._reason in ("shutdown", "lost") and outcome and outcome[0] == "fail" and "permanent" not in outcome[1] and not is_deliberate(error):
        return of_stop(attempt._reason)  # libraries and cleanup code replace Stopped with their own errors
    return outcome


def final_if_unsavable(outcome: Outcome | None, attempt: Attempt) -> Outcome | None:
    """Return the outcome, but make a failure permanent after an unsavable step, because every retry would repeat the step."""
    if attempt._unsavable_steps and outcome and outcome[0] == "fail" and "confirm_cancel" not in outcome[1]:
        return "fail", {"reason": outcome[1]["reason"], "permanent": True}
    return outcome


def _classify(error: BaseException, attempt: Attempt, discard_on: tuple[type[Exception], ...]) -> Outcome | None:
    if isinstance(error, Failed):
        return error.outcome
    if isinstance(error, errors.Stopped) and attempt._reason is not None:
        return of_stop(attempt._reason)
    try:
        if isinstance(error, errors.Snooze):
            given = {"throttle": error.throttle, "reason": error.reason and cut(text_of(error.reason), SNOOZE_REASON_BYTES)}
            return "snooze", {"delay_ms": max(1, delay_ms(error.delay, "Snooze", clamp=True)), **{key: one for key, one in given.items() if one}}
        if isinstance(error, errors.Retry):
            after = {} if error.after is None else {"retry_in_ms": delay_ms(error.after, "Retry", clamp=True)}
            return "fail", {"reason": reason_of(error, text_of(error) or "Retry"), **after}
    except Exception as invalid:  # the delay is not a duration
        invalid.__cause__ = error
        return "fail", {"reason": reason_of(invalid)}
    if isinstance(error, errors.Discard):
        return "fail", {"reason": reason_of(error, text_of(error) or "Discard"), "permanent": True}
    return "fail", {"reason": reason_of(error), **({"permanent": True} if isinstance(error, discard_on) else {})}


def of_stop(reason: str | None) -> Outcome | None:
    """Return the outcome for a handler that stopped on request, or None if the lease is lost."""
    if reason == "cancelled":
        return "fail", {"reason": "cancelled", "confirm_cancel": True}
    if reason == "time limit":
        return "fail", {"reason": "time limit"}
    return ("release", {}) if reason == "shutdown" else None


def after_rejection(outcome: Outcome, why: str) -> Outcome:
    """Return the outcome to report instead of one that the cluster rejected as invalid. The new outcome discards the job
    only if the handler asked for that.
    """
    verb, fields = outcome
    if verb == "complete":
        return _dropped(f"the cluster rejected the result: {why}") if fields and not is_dropped(fields["result"]) else ("complete", {})
    return "fail", {"reason": f"the cluster rejected the outcome: {why}", **({"permanent": True} if "permanent" in fields else {})}
