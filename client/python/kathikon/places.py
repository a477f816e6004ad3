"""Executors for handlers: a thread pool, an event loop for coroutines, and a process pool."""
from __future__ import annotations

import asyncio
import concurrent.futures
import importlib
import json
import os
import queue
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any

from . import django, errors, signals
from .attempt import Attempt, running
from .http1 import is_readable, now
from .keeper import end_session
from .outcome import Failed, Outcome, is_deliberate, of_call, of_error, of_stop

if TYPE_CHECKING:
    from .task import Task

POLL_INTERVAL = 0.1  # seconds between checks that a child process is alive

Work = Callable[[], Outcome | None]


class Threads:
    """A thread pool that grows on demand. Threads are reused, so thread-local state survives between jobs."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._idle: list[queue.SimpleQueue[tuple[Work, asyncio.Future[Outcome | None]] | None]] = []

    def run(self, work: Work) -> asyncio.Future[Outcome | None]:
        """Run `work` in a thread and return a future for its outcome. Call this on the engine's event loop."""
        end: asyncio.Future[Outcome | None] = self._loop.create_future()
        if not self._idle:
            self._idle.append(queue.SimpleQueue())
            threading.Thread(target=self._serve, args=(self._idle[-1],), name="kathikon place", daemon=True).start()
        self._idle.pop().put((work, end))
        return end

    def close(self) -> None:
        """Stop the idle threads."""
        for inbox in self._idle:
            inbox.put(None)

    def _serve(self, inbox: queue.SimpleQueue[tuple[Work, asyncio.Future[Outcome | None]] | None]) -> None:
        while (given := inbox.get()) is not None:
            work, end = given
            try:
                outcome = work()
            except BaseException as error:  # for example, an exception whose __str__ raises
                outcome = "fail", {"reason": type(error).__name__}
            try:
                self._loop.call_soon_threadsafe(self._ended, inbox, end, outcome)
            except RuntimeError:  # the worker has stopped and no longer holds the job
                return

    def _ended(self, inbox: Any, end: asyncio.Future[Outcome | None], outcome: Outcome | None) -> None:
        self._idle.append(inbox)
        end.set_result(outcome)


class Coroutines:
    """Runs all async handlers on one event loop, so they can share connections.

    It uses the application's loop if there is one, and otherwise starts a loop in a dedicated thread.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._loop = loop
        self._own = loop is None
        self._lock = threading.Lock()

    def wait(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Run a coroutine on the loop and block until it finishes. The coroutine is cancelled if the job should stop."""
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._serve, args=(self._loop,), name="kathikon loop", daemon=True).start()
            loop = self._loop
        attempt = running.get()

        async def run() -> Any:
            handler = asyncio.ensure_future(work)
            attempt.when_stopped(partial(loop.call_soon_threadsafe, handler.cancel))
            return await handler

        try:
            return asyncio.run_coroutine_threadsafe(run(), loop).result()
        except (asyncio.CancelledError, concurrent.futures.CancelledError):
            attempt.check()
            raise

    @staticmethod
    def _serve(loop: asyncio.AbstractEventLoop) -> None:
        loop.run_forever()
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.close()

    def close(self) -> None:
        if self._own and self._loop is not None:
            self._loop.call_soon_threadsafe(self._loop.stop)


class Processes:
    """A pool of reusable child processes for tasks with process=True. Calls `changed` whenever `leaders` changes."""

    def __init__(self, changed: Callable[[], object]) -> None:
        self.leaders: set[int] = set()
        self._changed = changed
        self._idle: list[Child] = []

    def run(self, task: Task[Any, Any, Any], attempt: Attempt) -> Outcome:
        """Run the job in a child process and return its successful outcome. Raises `Failed` otherwise."""
        child = self._take()
        try:
            return child.run(task, attempt)
        finally:
            if child.is_alive():
                self._idle.append(child)
            else:
                self._end(child)

    def _take(self) -> Child:
        while True:
            try:
                child = self._idle.pop()
            except IndexError:
                child = Child()
                self.leaders.add(child.pid)
                self._changed()
                return child
            if child.is_alive():
                return child
            self._end(child)

    def _end(self, child: Child) -> None:
        child.end()
        self.leaders.discard(child.pid)
        self._changed()

    def close(self) -> None:
        """Terminate the idle processes."""
        while self._idle:
            self._idle.pop().end()


class Child:
    """A new interpreter (not a fork) that communicates in JSON lines.

    The child is a session leader, so its descendants can be killed with it.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._current: Attempt | None = None
        self._buffer = b""
        self._pipe, theirs = socket.socketpair()
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, "-c", "from kathikon import places; places.main()", str(theirs.fileno())],
                stdin=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                env={**os.environ, "PYTHONPATH": os.pathsep.join(path or os.getcwd() for path in sys.path)},
                start_new_session=True,
            )
        self.pid = self._process.pid

    def is_alive(self) -> bool:
        return self._process.poll() is None

    def run(self, task: Task[Any, Any, Any], attempt: Attempt) -> Outcome:
        with self._lock:
            self._current = attempt
        attempt.when_stopped(partial(self._stop, attempt))
        try:
            _write(self._pipe, {"module": task.function.__module__, "job": attempt.facts()})
            while message := self._next():
                if "progress" in message:
                    attempt.progress(*message["progress"])
                elif "before" in message:
                    _write(self._pipe, _page(attempt, message["before"]))
                elif message["outcome"] and message["outcome"][0] == "complete":
                    return "complete", message["outcome"][1]
                else:
                    raise Failed(message["outcome"] and (message["outcome"][0], message["outcome"][1]), message["meant"])
        except ConnectionError:
            pass  # the child has exited
        finally:
            with self._lock:
                self._current = None
        code = self.end()
        if attempt.stop_reason is not None:
            raise Failed(of_stop(attempt.stop_reason), meant=True)
        how = signal.Signals(-code).name if code < 0 else f"exit code {code}"
        raise Failed(("fail", {"reason": f"its process ended: {how}"}))

    def _next(self) -> Any:
        """Return the child's next message, or None if it has exited. A fork of the child may keep the pipe open."""
        while b"\n" not in self._buffer:
            if is_readable(self._pipe, POLL_INTERVAL):
                data = self._pipe.recv(1 << 16)
                if not data:
                    return None
                self._buffer += data
            elif self._process.poll() is not None:
                return None
        line, _, self._buffer = self._buffer.partition(b"\n")
        return json.loads(line)

    def _stop(self, attempt: Attempt) -> None:
        with self._lock:
            if self._current is attempt:  # the child may already be running the next job
                end_session(self.pid)

    def end(self) -> int:
        end_session(self.pid)
        self._pipe.close()
        return self._process.wait()


def _write(pipe: socket.socket, what: Any) -> None:
    pipe.sendall(json.dumps(what).encode() + b"\n")


def _page(attempt: Attempt, cursor: str | None) -> dict[str, Any]:
    """Fetch a page of upstream results for a child process, which has no client."""
    try:
        return {"page": now(attempt.pages(False, cursor))}
    except errors.Error as error:
        return {"refused": [type(error).__name__, str(error), error.type, error.status]}


@signals.caught()  # a service manager signals all processes of a service, and the worker decides when this one exits
def main() -> None:
    """Run jobs one at a time until the worker exits. This is the child process's entry point."""
    pipe = socket.socket(fileno=int(sys.argv[1]))
    pipe.set_inheritable(False)
    django.set_up()
    lines, lock = pipe.makefile(encoding="utf-8"), threading.Lock()

    async def pages(on_loop: bool, cursor: str | None) -> dict[str, Any]:
        with lock:
            _write(pipe, {"before": cursor})
            message: dict[str, Any] = json.loads(lines.readline())
        if "refused" in message:
            kind, *about = message["refused"]
            raise getattr(errors, kind)(*about)
        return message["page"]  # type: ignore[no-any-return]

    for line in lines:
        wanted = json.loads(line)
        importlib.import_module(wanted["module"])
        from .task import tasks

        attempt = Attempt(wanted["job"], lambda percent, note: _write(pipe, {"progress": [percent, note]}), pages)
        task = tasks[attempt.worker]
        running.set(attempt)
        meant = False
        try:
            with django.for_each_job(attempt):
                outcome: Outcome | None = of_call(task, attempt, asyncio.run)
        except BaseException as error:
            outcome, meant = of_error(error, attempt, task.manner.discard_on), is_deliberate(error)
        _write(pipe, {"outcome": outcome, "meant": meant})
