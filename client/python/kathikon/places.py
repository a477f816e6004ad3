"""Executors for handlers in the worker's process: a thread pool, and an event loop for coroutines."""
from __future__ import annotations

import asyncio
import contextvars
import importlib
import queue
import signal
import threading
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from .attempt import running
from .errors import Stopped
from .outcome import Outcome
from .reason import reason_of

Work = Callable[[], Outcome | None]
Inbox = queue.SimpleQueue[tuple[Work, asyncio.Future[Outcome | None]] | None]


class Threads:
    """A thread pool that grows on demand. Threads are reused, so thread-local state survives between jobs. Context
    variables do not, because each job runs in its own context.

    Call its methods on the engine's event loop.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._idle: list[tuple[threading.Thread, Inbox]] = []
        self._busy: dict[asyncio.Future[Outcome | None], tuple[threading.Thread, Inbox]] = {}

    def run(self, work: Work) -> asyncio.Future[Outcome | None]:
        """Run `work` in a thread and return a future for its outcome."""
        if self._idle:
            thread, inbox = self._idle.pop()
        else:
            inbox = queue.SimpleQueue()
            thread = threading.Thread(target=self._serve, args=(inbox,), name="kathikon place", daemon=True)
            thread.start()
        end: asyncio.Future[Outcome | None] = self._loop.create_future()
        self._busy[end] = thread, inbox
        inbox.put((work, end))
        return end

    def interrupt(self, end: asyncio.Future[Outcome | None]) -> None:
        """Raise Stopped in the thread that runs this work, once that thread next executes Python code."""
        if end in self._busy:
            with suppress(ImportError, AttributeError):  # only CPython has this function
                ctypes = importlib.import_module("ctypes")
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self._busy[end][0].ident), ctypes.py_object(Stopped))

    def close(self) -> None:
        """Stop each thread once it is idle."""
        for _, inbox in (*self._idle, *self._busy.values()):
            inbox.put(None)

    def _serve(self, inbox: Inbox) -> None:
        # Stopped comes from an interrupt that arrived after the work ended. RuntimeError means that the loop has closed.
        with suppress(Stopped, RuntimeError):
            while (given := inbox.get()) is not None:
                work, end = given
                try:
                    outcome = contextvars.copy_context().run(work)
                except BaseException as error:
                    outcome = "fail", {"reason": reason_of(error)}
                self._loop.call_soon_threadsafe(self._ended, end, outcome)

    def _ended(self, end: asyncio.Future[Outcome | None], outcome: Outcome | None) -> None:
        self._idle.append(self._busy.pop(end))
        if not end.cancelled():
            end.set_result(outcome)


class Coroutines:
    """Runs all async handlers on one event loop, so they can share connections.

    It uses the application's loop if there is one, and otherwise starts a loop in a dedicated thread.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._loop = loop
        self._own = loop is None
        self._closed = False
        self._lock = threading.Lock()

    def wait(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Run a coroutine on the loop and block until it finishes. The coroutine is cancelled if the job should stop."""
        with self._lock:
            if self._loop is None:
                own = asyncio.new_event_loop()
                threading.Thread(target=self._serve, args=(own,), name="kathikon loop", daemon=True).start()
                self._loop = own
            loop = self._loop
        attempt = running.get()
        raised: list[BaseException] = []  # emptied before raising, so that the traceback does not refer to its own exception

        def cancel(handler: asyncio.Task[Any]) -> None:
            with suppress(RuntimeError):  # the application has closed its loop
                loop.call_soon_threadsafe(handler.cancel)

        async def run() -> Any:
            """Put the handler's exception in `raised`, because a task that raises SystemExit stops its event loop."""
            handler = asyncio.current_task()
            assert handler is not None
            attempt.when_stopped(partial(cancel, handler))
            try:
                return await work
            except BaseException as error:
                if isinstance(error, GeneratorExit) or _may_be_ctrl_c(error):
                    raise
                raised.append(error)
                return None

        value = asyncio.run_coroutine_threadsafe(run(), loop).result()
        if not raised:
            return value
        if isinstance(raised[0], asyncio.CancelledError) and attempt.stop_reason is not None:
            raised[0] = Stopped(attempt.stop_reason)
        raise raised.pop()

    def _serve(self, loop: asyncio.AbstractEventLoop) -> None:
        while not self._closed:
            with suppress(SystemExit, KeyboardInterrupt):  # a handler's subtask raised it, and the handler will see it
                loop.run_forever()
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()

    def close(self) -> None:
        if self._own and self._loop is not None:
            self._loop.call_soon_threadsafe(self._stop_serving)

    def _stop_serving(self) -> None:
        self._closed = True
        asyncio.get_running_loop().stop()


def _may_be_ctrl_c(error: BaseException) -> bool:
    """Return whether Python itself may have raised this exception for SIGINT, which is meant for the application."""
    return (isinstance(error, KeyboardInterrupt) and threading.current_thread() is threading.main_thread()
            and signal.getsignal(signal.SIGINT) is signal.default_int_handler)
