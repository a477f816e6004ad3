"""A worker as a program sees it. The engine does its work; here is what runs around each handler, and what signals mean."""
from __future__ import annotations

import asyncio
import logging
import os
import socket
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from datetime import timedelta
from types import TracebackType
from typing import Any

from .attempt import Attempt, running
from .beside import MARK
from .client import Client, default
from .engine import Engine
from . import results, signals
from .outcome import Outcome, is_meant, of_call, of_error
from .settings import seconds
from .task import Task, tasks
from .trace import span

log = logging.getLogger("kathikon")

GRACE = 8.0  # `docker stop` kills after 10


class Worker:
    """Runs the jobs of all tasks that this program defines.

    queues: where the jobs come from; without it, the queues that the tasks name. `["mail=5", "default=1"]` takes five jobs of mail for each
    one of default. concurrency: how many jobs run at once. grace: how long running jobs may take to end when the worker stops. around: a
    context manager that is entered for each job, for tracing or for connections. transaction: the same, but it sees what a handler raises,
    as a transaction of a database has to; if the commit fails, so does the job. on_error: called with each exception and its job, which is
    None for trouble of the worker itself; not for Retry, Snooze and Discard.

    `run()` is a program of its own. Inside another one, `with Worker():` works until the block ends, and leaves signals alone. After
    `async with Worker():` async handlers run on the loop of the application.
    """

    def __init__(
        self,
        client: Client | None = None,
        queues: Sequence[str] | None = None,
        *,
        concurrency: int = 4,
        grace: float | timedelta = GRACE,
        around: Callable[[Attempt], AbstractContextManager[Any]] | None = None,
        transaction: Callable[[Attempt], AbstractContextManager[Any]] | None = None,
        on_error: Callable[[BaseException, Attempt | None], object] | None = None,
        name: str | None = None,
    ) -> None:
        if os.environ.get(MARK):
            os._exit(0)
        if isinstance(queues, str):
            raise TypeError("queues must be a list of names, not a single string")
        if concurrency < 1:
            raise ValueError(f"concurrency must be at least 1, not {concurrency}")
        self.client = client or default()
        self.queues = list(queues or dict.fromkeys(task.defaults.queue or "default" for task in tasks.values()))
        if not self.queues:
            raise ValueError("no tasks are defined; import the modules that define them first")
        for task in tasks.values():
            if task.manner.process and task.function.__module__ == "__main__":
                raise ValueError(f"task {task.name}: process=True requires an importable module, not __main__")
        self.concurrency = concurrency
        self.grace = seconds(grace, "grace")
        self.around = around
        self.transaction = transaction
        self.on_error = on_error
        self.name = name or sys.argv[0].rpartition("/")[2] or "python"
        self._engine: Engine | None = None
        self._stopped = False

    # ---- What a program calls ----

    def run(self) -> None:
        """Works until SIGTERM, SIGINT, SIGHUP or stop(). A second SIGTERM or SIGINT ends the worker at once."""
        engine = self._engine_with(embedded=False)
        with _signals(engine):
            self._start(engine)
            engine.over.wait()
        if engine.error is not None:
            raise engine.error

    def stop(self) -> None:
        """Ends run(): the worker takes no more jobs, and running ones have the grace time, unless this is called again. Any thread or
        signal handler may do that."""
        at_once, self._stopped = self._stopped, True
        if self._engine is not None:
            self._engine.stop(at_once)

    def quiet(self) -> None:
        """Takes no more jobs; running ones go on."""
        if self._engine is not None:
            self._engine.quiet()

    def __enter__(self) -> Worker:
        self._start(self._engine_with(embedded=True))
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if self._engine is not None:
            self._engine.stop()
            self._engine.over.wait()

    async def __aenter__(self) -> Worker:
        self._start(self._engine_with(embedded=True, loop=asyncio.get_running_loop()))
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """The loop goes on meanwhile: handlers run there."""
        if self._engine is not None:
            self._engine.stop()
            while not self._engine.over.is_set():
                await asyncio.sleep(0.01)

    # ---- How it begins and ends ----

    def _engine_with(self, embedded: bool, loop: asyncio.AbstractEventLoop | None = None) -> Engine:
        settings = self.client.transport.settings
        return Engine(settings, self.name, self.queues, self.concurrency, self.grace, embedded, loop, self._do, self._tell)

    def _start(self, engine: Engine) -> None:
        self._engine = engine
        engine.start()
        if self._stopped:
            engine.stop()

    # ---- Around a handler, in its thread ----

    def _do(self, attempt: Attempt) -> Outcome | None:
        task = tasks[attempt.worker]
        attempt.pages = results.before(self.client.transport, attempt.id)
        token = running.set(attempt)
        error: BaseException | None = None
        with span(attempt) as failed:
            try:
                with self.around(attempt) if self.around else nullcontext():
                    outcome, error = self._handle(task, attempt)
            except BaseException as raised:  # of `around`
                outcome, error = of_error(raised, attempt), raised
            if error is not None and not is_meant(error):
                failed(error)
                self._tell(error, attempt)
        running.reset(token)
        return outcome

    def _handle(self, task: Task[Any, Any, Any], attempt: Attempt) -> tuple[Outcome | None, BaseException | None]:
        """What becomes of the job, and what was raised. That counts also if the transaction swallows it."""
        raised: BaseException | None = None
        try:
            with self.transaction(attempt) if self.transaction else nullcontext():
                try:
                    assert self._engine is not None
                    if task.manner.process:
                        return self._engine.processes.run(task, attempt), None
                    return of_call(task, attempt, self._engine.coroutines.wait), None
                except BaseException as error:  # a SystemExit of a handler ends its job and not the worker
                    raised = error
                    raise
        except BaseException as error:
            raised = raised or error  # else of the commit
        assert raised is not None
        return of_error(raised, attempt, task.manner.discard_on), raised

    def _tell(self, error: BaseException, attempt: Attempt | None) -> None:
        if self.on_error is None:
            return
        try:
            self.on_error(error, attempt)
        except Exception:
            log.exception("on_error raised an exception")


@contextmanager
def _signals(engine: Engine) -> Iterator[None]:
    """The engine reads from a pipe which signals have come: this thread, in which their handlers run, does nothing but wait."""
    heard, told = socket.socketpair()
    with heard, told:
        told.setblocking(False)
        engine.loop.add_reader(heard, lambda: engine.hear_signals(heard.recv(64)))
        with signals.caught(told.fileno()):
            yield
