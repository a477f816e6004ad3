"""Executors for handlers in the worker's process: a thread pool, and an event loop for coroutines."""
from __future__ import annotations

import asyncio
import contextvars
import importlib
import os
import signal
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import CancelledError
from contextlib import suppress
from functools import partial
from typing import Any

from .._base.reason import reason_of
from .._handler.attempt import running
from .._handler.outcome import Outcome
from ..errors import Stopped
from .django_connections import Connections, DefaultExecutor


class Interrupted(Stopped):
    """The exception of `Work.interrupt()`. Python creates it in the interrupted thread."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        if attempt := running.get(None):
            attempt._see_stop()


class Work:
    """A function that runs in a pool thread. `outcome`, `seconds` (its run time) and `ended_at` are set when it has ended."""

    def __init__(self, function: Callable[[], Outcome | None], on_end: Callable[[Work], None]) -> None:
        self.function, self.on_end = function, on_end
        self.thread: int | None = None  # set while the function runs
        self.outcome: Outcome | None = None
        self.seconds = self.ended_at = 0.0

    def interrupt(self) -> None:
        """Raise Stopped in the thread that runs this work, once that thread next executes Python code."""
        with suppress(ImportError, AttributeError):  # only CPython has this function
            ctypes = importlib.import_module("ctypes")
            if (thread := self.thread) is not None:
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(Interrupted))


class Threads:
    """A thread pool that grows on demand. Threads are reused, so thread-local state survives between jobs. Context
    variables do not, because each job runs in its own context.

    Switching threads costs more than a short job. So only one idle thread is woken at a time, and that thread wakes the
    next if work remains. Call the public methods on the engine's event loop. `on_delivered` is called there once for all
    the functions that have ended together, after their `on_end` callbacks.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, on_delivered: Callable[[], None]) -> None:
        self._loop, self._on_delivered = loop, on_delivered
        self._spare = 0  # the number of threads minus the number of unfinished functions
        self._lock = threading.Lock()  # guards the next four attributes
        self._waiting: deque[Work] = deque()
        self._idle: list[threading.Lock] = []  # each idle thread waits for its lock
        self._is_waking = False
        self._is_closed = False
        self._ended: deque[Work] = deque()
        self._is_delivery_due = False

    def run(self, function: Callable[[], Outcome | None], on_end: Callable[[Work], None]) -> Work:
        """Run `function` in a thread, and then call `on_end` on the loop. Raises RuntimeError if no thread can start."""
        if self._spare:
            self._spare -= 1
        else:
            threading.Thread(target=self._serve, name="kathikon executor", daemon=True).start()
        work = Work(function, on_end)
        with self._lock:
            self._waiting.append(work)
            self._wake_one()
        return work

    def close(self) -> None:
        """Stop each thread once it is idle."""
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.pop().release()

    def _wake_one(self) -> None:
        if self._waiting and self._idle and not self._is_waking:
            self._is_waking = True
            self._idle.pop().release()

    def _serve(self) -> None:
        pid, bell = os.getpid(), threading.Lock()
        bell.acquire()
        # Stopped comes from an interrupt that arrived after the work ended. RuntimeError means that the loop has closed.
        with suppress(Stopped, RuntimeError):
            while (work := self._next(bell)) is not None:
                started = time.monotonic()
                try:
                    work.thread = threading.get_ident()
                    work.outcome = contextvars.copy_context().run(work.function)
                except BaseException as error:
                    work.outcome = "fail", {"reason": reason_of(error)}
                if os.getpid() != pid:  # a hook has forked, and the child must not run its copies of the waiting jobs
                    return
                work.thread, work.ended_at = None, time.monotonic()
                work.seconds = work.ended_at - started
                self._ended.append(work)
                del work  # an idle thread must not keep the job's arguments in memory
                if not self._is_delivery_due:
                    self._is_delivery_due = True
                    self._loop.call_soon_threadsafe(self._deliver)

    def _next(self, bell: threading.Lock) -> Work | None:
        """Wait for work and return it. Return None if the pool is closed."""
        was_woken = False
        while True:
            with self._lock:
                if was_woken:
                    self._is_waking = False
                if self._waiting:
                    work = self._waiting.popleft()
                    self._wake_one()
                    return work
                if self._is_closed:
                    return None
                self._idle.append(bell)
            was_woken = bell.acquire()

    def _deliver(self) -> None:
        self._is_delivery_due = False
        while self._ended:
            work = self._ended.popleft()
            self._spare += 1
            work.on_end(work)
        self._on_delivered()


class Coroutines:
    """Runs all async handlers on one event loop, so they can share connections.

    It uses the application's loop if there is one, and otherwise starts a loop in a dedicated thread.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop | None, connections: Connections) -> None:
        self._loop, self._connections = loop, connections
        self._own = loop is None
        self._closed = False
        self._lock = threading.Lock()

    def wait(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Run a coroutine on the loop and block until it finishes. The coroutine is cancelled if the job should stop."""
        with self._lock:
            if self._loop is None:
                own = asyncio.new_event_loop()
                own.set_default_executor(DefaultExecutor(thread_name_prefix="asyncio"))
                threading.Thread(target=self._serve, args=(own,), name="kathikon loop", daemon=True).start()
                self._loop = own
            loop = self._loop
        attempt = running.get(None)  # None for a final-failure hook
        raised: list[BaseException] = []  # emptied before raising, so that the traceback does not refer to its own exception

        def cancel(handler: asyncio.Task[Any]) -> None:
            with suppress(RuntimeError):  # the application has closed its loop
                loop.call_soon_threadsafe(deliver, handler)

        def deliver(handler: asyncio.Task[Any]) -> None:
            if attempt is not None and not attempt._cancellation.has_reached(handler):  # a second exception would abort the cleanup
                handler.cancel()

        async def run() -> Any:
            """Put the handler's exception in `raised`, because a task that raises SystemExit stops its event loop."""
            handler = asyncio.current_task()
            assert handler is not None
            if attempt is not None:
                attempt.when_stopped(partial(cancel, handler))
            try:
                if attempt is None:
                    return await self._connections.provided_to(work, None)
                return await self._connections.provided_to(attempt._watch(work), attempt.worker)
            except BaseException as error:
                if isinstance(error, GeneratorExit) or _may_be_ctrl_c(error):
                    raise
                raised.append(error)
                return None

        try:
            value = asyncio.run_coroutine_threadsafe(run(), loop).result()
        except CancelledError:  # since Python 3.13, a TaskGroup can cancel the task again as it raises
            if not raised:
                raise
        if not raised:
            return value
        if isinstance(raised[0], asyncio.CancelledError) and attempt is not None and attempt._reason is not None:
            raised[0] = Stopped(attempt._reason)
        raise raised.pop()

    def _serve(self, loop: asyncio.AbstractEventLoop) -> None:
        while not self._closed:
            with suppress(SystemExit, KeyboardInterrupt):  # a handler's subtask raised it, and the handler will see it
                loop.run_forever()
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()

    def close(self) -> None:
        self._connections.close()
        if self._own and self._loop is not None:
            self._loop.call_soon_threadsafe(self._stop_serving)

    def _stop_serving(self) -> None:
        self._closed = True
        asyncio.get_running_loop().stop()


def _may_be_ctrl_c(error: BaseException) -> bool:
    """Return whether Python itself may have raised this exception for SIGINT, which is meant for the application."""
    return (isinstance(error, KeyboardInterrupt) and threading.current_thread() is threading.main_thread()
            and signal.getsignal(signal.SIGINT) is signal.default_int_handler)
