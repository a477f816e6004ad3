"""Tracks which threads and asyncio tasks have received a job's cancellation, because only those may start cleanup steps."""
from __future__ import annotations

import asyncio
import sys
import threading
from collections.abc import Callable, Coroutine, Generator
from contextvars import ContextVar
from typing import Any

from .._base.reason import chain
from ..errors import Stopped

STOPS = Stopped, asyncio.CancelledError

# The tasks that a cleanup starts, as with asyncio.shield(), inherit this variable.
_received: ContextVar[Cancellation] = ContextVar("kathikon.cancellation")


class Cancellation:
    """The receivers of one attempt's cancellation."""

    def __init__(self) -> None:
        self._receivers: set[object] = set()  # threads and tasks

    def receive(self) -> None:
        """Record that the cancellation is being raised in the caller."""
        self._receivers.add(_caller())
        _received.set(self)

    def has_reached(self, task: asyncio.Task[Any]) -> bool:
        return task in self._receivers

    def is_cleaning_up(self) -> bool:
        """Return whether the caller's next step is cleanup.

        A cleanup ends with its `except` or `finally` block, so that a cancelled job does not go on with its ordinary work.
        """
        if _is_handling_stop():
            return True
        return _received.get(None) is self and _caller() not in self._receivers  # a receiver has started the caller


class Watched(Generator[Any, Any, Any]):
    """Awaits a coroutine, and calls `on_cancel` in the coroutine's context just before it gets a CancelledError."""

    def __init__(self, coroutine: Coroutine[Any, Any, Any], on_cancel: Callable[[], None]) -> None:
        self._coroutine, self._on_cancel = coroutine, on_cancel

    def __await__(self) -> Watched:
        return self

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, error: Any, *details: Any) -> Any:
        if isinstance(error, asyncio.CancelledError):
            self._on_cancel()
        try:
            return self._coroutine.throw(error, *details)
        finally:
            del error  # its traceback refers to this frame, and that cycle would keep the handler's local variables alive


def cancel_requests() -> int:
    """Return how often the calling task has been cancelled. That includes a cancellation that an awaited task has swallowed."""
    return caller.cancelling() if isinstance(caller := _caller(), asyncio.Task) else 0


def _caller() -> object:
    try:
        return asyncio.current_task() or threading.current_thread()
    except RuntimeError:  # this thread has no event loop
        return threading.current_thread()


def _is_handling_stop() -> bool:
    errors = list(chain(sys.exc_info()[1]))
    timeouts = {id(error.__cause__) for error in errors if isinstance(error, TimeoutError)}  # asyncio's timeouts also cancel
    return any(isinstance(error, STOPS) and id(error) not in timeouts for error in errors)
