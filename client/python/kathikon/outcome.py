"""Maps a handler's return value or exception to a job outcome: an API verb and its request body."""
from __future__ import annotations

import inspect
import traceback
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import errors, forks
from .attempt import Attempt
from .settings import milliseconds
from .transport import to_json

if TYPE_CHECKING:
    from .task import Task

REASON_BYTES = 4096  # the cluster's limit on a failure reason
RESULT_BYTES = 65536  # the cluster's limit on a result

PACKAGE_DIRECTORY = str(Path(__file__).parent)

Outcome = tuple[str, dict[str, Any]]


class Failed(Exception):
    """Signals an unsuccessful attempt that has no local exception, such as a failure in a child process.

    `outcome` is the outcome to report. `meant` is true if the handler chose that outcome deliberately.
    """

    def __init__(self, outcome: Outcome | None, meant: bool = False) -> None:
        super().__init__(outcome[1].get("reason", outcome[0]) if outcome else "lost")
        self.outcome = outcome
        self.meant = meant


def is_deliberate(error: BaseException) -> bool:
    """Return whether the exception is deliberate control flow, such as Retry, rather than an unexpected error."""
    return isinstance(error, (errors.Retry, errors.Snooze, errors.Discard, errors.Stopped)) or isinstance(error, Failed) and error.meant


def of_call(task: Task[Any, Any, Any], attempt: Attempt, wait: Callable[[Coroutine[Any, Any, Any]], Any]) -> Outcome:
    """Run the handler and return its successful outcome, or raise. `wait` runs an async handler's coroutine."""
    if not isinstance(attempt.args, dict):
        raise Failed(("fail", {"reason": "the job's arguments must be a JSON object keyed by parameter name", "permanent": True}))
    with forks.Boundary():
        value = task.function(**attempt.args)
    if inspect.iscoroutine(value):
        value = wait(forks.guarded(value))
    outcome = of_result(value)
    if outcome[0] != "complete":
        raise Failed(outcome)
    return outcome


def of_result(value: Any) -> Outcome:
    """Return the outcome for a return value. A value that cannot be stored fails the job permanently."""
    if value is None:
        return "complete", {}
    try:
        size = len(to_json(value))
    except TypeError as error:
        return "fail", {"reason": f"TypeError: the result: {error}", "permanent": True}
    if size > RESULT_BYTES:
        return "fail", {"reason": f"ValueError: the result has {size} bytes; the limit is {RESULT_BYTES}", "permanent": True}
    return "complete", {"result": value}


def of_error(error: BaseException, attempt: Attempt, discard_on: tuple[type[Exception], ...] = ()) -> Outcome | None:
    """Return the outcome for an exception, or None if the lease is lost and there is nothing to report."""
    if isinstance(error, Failed):
        return error.outcome
    if isinstance(error, errors.Stopped):
        return of_stop(attempt.stop_reason)
    if isinstance(error, errors.Snooze):
        return "snooze", {"delay_ms": max(1, milliseconds(error.delay, "Snooze"))}
    if isinstance(error, errors.Retry):
        after = {} if error.after is None else {"retry_in_ms": milliseconds(error.after, "Retry")}
        return "fail", {"reason": str(error) or "Retry", **after}
    if isinstance(error, errors.Discard):
        return "fail", {"reason": str(error) or "Discard", "permanent": True}
    return "fail", {"reason": reason_of(error), **({"permanent": True} if isinstance(error, discard_on) else {})}


def of_stop(reason: str | None) -> Outcome | None:
    """Return the outcome for a handler that stopped on request, or None if the lease is lost."""
    if reason == "cancelled":
        return "fail", {"reason": "cancelled", "confirm_cancel": True}
    if reason == "time limit":
        return "fail", {"reason": "time limit"}
    return ("release", {}) if reason == "shutdown" else None


def reason_of(error: BaseException) -> str:
    """Format a failure reason. The first line, such as `ValueError: text`, is used to group similar failures. The stack
    trace follows, innermost frame first.
    """
    first = traceback.format_exception_only(type(error), error)[-1].strip()
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith(PACKAGE_DIRECTORY)]
    locations = [f"  {frame.filename}:{frame.lineno} in {frame.name}" for frame in reversed(frames)]
    return cut("\n".join([first, *locations]), REASON_BYTES)


def cut(text: str, most: int) -> str:
    """Truncate to `most` bytes of UTF-8 at a character boundary. Unencodable characters become `?`."""
    return text.encode("utf-8", "replace")[:most].decode("utf-8", "ignore")
