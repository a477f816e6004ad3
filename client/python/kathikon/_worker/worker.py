"""The public worker API, with handler middleware and signal handling. engine.py does the rest."""
from __future__ import annotations

import asyncio
import inspect
import os
import socket
import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import AbstractContextManager, ContextDecorator, contextmanager, nullcontext
from datetime import timedelta
from functools import partial
from types import TracebackType
from typing import Any

from .._base.arguments import checks_names
from .._base.logs import log
from .._base.pydantic_codec import codecs
from .._base.reason import headline
from .._base.settings import seconds
from .._handler import results
from .._handler.attempt import Attempt
from .._handler.checkpoint import ClusterStore
from .._handler.outcome import Failed, Outcome, is_deliberate, of_call, of_error
from .._handler.trace import span
from .._handler.transactions import HookTransaction
from .._producer.client import Client, default
from .._producer.task import Task, tasks
from .._watchdog.supervisor import WATCHDOG_MARKER
from ..errors import Error, Stopped
from . import django, session, signals
from .django_connections import Connections
from .engine import Engine, engines
from .health import HealthFile
from .plan import CONCURRENCY, PoolPlan, check_count, plan_pools

GRACE = 8.0  # in seconds; `docker stop` kills the process after 10 seconds


class Worker:
    """Runs jobs for all tasks defined in this process.

    Use `run()` for a standalone worker. To embed a worker in an application, use `with Worker():`, which runs until the
    block ends and installs no signal handlers. With `async with Worker():`, async handlers run on the application's
    event loop.

    client: the Client for the tasks that name none. The default is configured from the environment.
    queues: the queues to serve, in strict order. With weights, `["mail=5", "default=1"]` claims five jobs from mail for
    each job from default. The default is the tasks' queues, with equal weights.
    concurrency: the maximum number of jobs that run at once for each client. With `{"mail": 10, "video": 2}`, each named
    queue has its own limit, and the other queues share the default.
    prefetch: the maximum number of extra jobs to claim while handlers are quick.
    grace: how long running jobs have to finish at shutdown, in seconds or as a timedelta.
    around: returns a context manager to enter for each job, for example to manage connections.
    transaction: like `around`, but the context manager sees the handler's exception, so it can roll back. If the commit
    fails, the job fails. This hook suits only short jobs without steps, checkpoints or batches.
    on_error: called with each exception and its job, except for Retry, Snooze and Discard. The job is None for an error
    in the worker itself. Without this hook, exceptions are logged at ERROR, where error trackers collect them.
    name: the worker name that operators see. The default is the program's file name.
    health_file: a file that exists while the worker runs, once it has reached a cluster. It is touched every few seconds.
    max_jobs_per_process: replace a handler process (process=True) after this many jobs. The default is no limit.
    shared_connections: how many connections to each database the async jobs of a Django application share. With 0, each
    job has its own. The default is 0.
    """

    _is_disabled = False  # testing.recorded() sets this, so that an embedded worker does not run real jobs

    @checks_names
    def __init__(
        self,
        client: Client | None = None,
        queues: Collection[str] | None = None,
        *,
        concurrency: int | Mapping[str, int] = CONCURRENCY,
        prefetch: int = 0,
        grace: float | timedelta = GRACE,
        around: Callable[[Attempt], AbstractContextManager[Any]] | None = None,
        transaction: Callable[[Attempt], AbstractContextManager[Any]] | None = None,
        on_error: Callable[[BaseException, Attempt | None], object] | None = None,
        name: str | None = None,
        health_file: str | os.PathLike[str] | None = None,
        max_jobs_per_process: int | None = None,
        shared_connections: int | None = None,
    ) -> None:
        if os.environ.get(WATCHDOG_MARKER):
            os._exit(0)
        if os.name != "posix":
            raise Error("a worker needs Linux, macOS or another POSIX system; on Windows, the package can only enqueue and manage jobs")
        for option, hook in ("around", around), ("transaction", transaction), ("on_error", on_error):
            if hook is not None and (not callable(hook) or isinstance(hook, ContextDecorator)):
                raise TypeError(f"{option} must be a function that the worker can call with a job, not {hook!r}")
        check_count("prefetch", prefetch, 0)
        if max_jobs_per_process is not None:
            check_count("max_jobs_per_process", max_jobs_per_process)
        if shared_connections is not None:
            check_count("shared_connections", shared_connections, 0)
        session.ttl_ms()  # these calls report an invalid value now
        session.deploy_wait()
        if isinstance(queues, str):
            raise TypeError("queues must be a list of names, not a single string")
        self.client = client or default()
        self.queues = list(queues or dict.fromkeys(queue for task in tasks.values() for queue in task._queues))
        self._discovered = [] if queues else list(self.queues)
        self.concurrency = concurrency
        self._plan()  # reports an invalid concurrency now
        if not self.queues:
            raise ValueError("no tasks are defined; import the modules that define them first")
        for task in tasks.values():
            if task.manner.process and task.function.__module__ == "__main__":
                raise ValueError(f"task {task.name}: process=True requires an importable module, not __main__")
            if task.name in codecs:
                codecs[task.name].resolve()
        self.health_file = health_file
        self.max_jobs_per_process = max_jobs_per_process
        self.shared_connections = shared_connections
        self.prefetch = prefetch
        self.grace = seconds(grace, "grace")
        self.around = around
        self.transaction = transaction
        self.on_error = on_error
        self.name = name or sys.argv[0].rpartition("/")[2] or "python"
        self._engine: Engine | None = None
        self._stopped = False

    # ---- Public methods ----

    def run(self) -> None:
        """Process jobs until SIGTERM, SIGINT, SIGHUP or `stop()`, then shut down gracefully.

        A signal also shuts down the process's embedded workers, and a second SIGTERM or SIGINT skips the grace period.
        Call this from the main thread. Raises Error if the worker's only cluster rejects it or too many handlers hang.
        """
        engine = self._engine_with(embedded=False)
        with _signals(engine):
            self._start(engine)
            engine.over.wait()
        if engine.error is not None:
            raise engine.error

    def stop(self) -> None:
        """Start a graceful shutdown: stop claiming jobs, and give running jobs the grace period to finish.

        A second call skips the grace period. It is safe to call from any thread or signal handler.
        """
        at_once, self._stopped = self._stopped, True
        if self._engine is not None:
            self._engine.stop(at_once)

    def quiet(self) -> None:
        """Stop claiming jobs. Running jobs continue."""
        if self._engine is not None:
            self._engine.quiet()

    def __enter__(self) -> Worker:
        if not self._is_disabled:
            self._start(self._engine_with(embedded=True))
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if self._engine is not None and self._engine in engines.get():  # a forked child has no engine to wait for
            self._engine.stop()
            self._engine.over.wait()

    async def __aenter__(self) -> Worker:
        if not self._is_disabled:
            self._start(self._engine_with(embedded=True, loop=asyncio.get_running_loop()))
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Shut down without blocking the event loop, because handlers are still running on it."""
        if self._engine is not None and self._engine in engines.get():
            self._engine.stop()
            while not self._engine.over.is_set():
                await asyncio.sleep(0.01)

    # ---- Startup ----

    def _plan(self) -> list[PoolPlan]:
        return plan_pools(self.client, self.queues, self.queues == self._discovered, self.concurrency)

    def _engine_with(self, embedded: bool, loop: asyncio.AbstractEventLoop | None = None) -> Engine:
        for task in list(tasks.values()):
            if task._is_ambiguous:
                raise ValueError(f"task {task.name} has two different handlers or sets of handler options at {task.place}; give each its own name")
            task._is_served = True
        health = None if self.health_file is None else HealthFile(self.health_file)
        return Engine(self._plan(), name=self.name, prefetch=self.prefetch, grace=self.grace, embedded=embedded, health=health, loop=loop,
                      jobs_per_process=self.max_jobs_per_process, connections=Connections(self.shared_connections),
                      do=self._do, on_error=self._report_error, on_discard=self._on_discard)

    def _start(self, engine: Engine) -> None:
        self._engine = engine
        engine.start()
        if self._stopped:
            engine.stop()

    # ---- Running a handler, in its thread ----

    def _do(self, pool: PoolPlan, attempt: Attempt) -> Outcome | None:
        task = tasks[attempt.worker]
        attempt.pages = results.before(pool.client.transport, attempt.id)
        attempt.open_store = partial(ClusterStore, transport=pool.client.transport)
        attempt._origin = pool.origin
        attempt._enter()
        error: BaseException | None = None
        with span(attempt) as failed:
            try:
                with self.around(attempt) if self.around else nullcontext():
                    outcome, error = self._handle(task, attempt)
            except BaseException as raised:  # raised by `around`
                outcome, error = of_error(raised, attempt), raised
            if error is not None and not is_deliberate(error):
                failed(error)
                self._report_error(error, attempt)
                if attempt._reason in ("shutdown", "lost") and (outcome is None or outcome[0] == "release"):
                    log.warning("job %s (%s) failed after it was asked to stop: %s", attempt.id, attempt.worker, headline(error))
            elif attempt._has_timed_out:
                failed(Stopped("time limit"))
            elif error is not None and outcome is not None and outcome[0] == "fail" and "confirm_cancel" not in outcome[1]:
                failed(error)
        if task.manner.on_discard is not None:
            attempt._error = error
        del error  # its traceback refers to this frame, and that cycle would keep the handler's local variables alive
        return outcome

    def _on_discard(self, attempt: Attempt, error: BaseException) -> None:
        assert self._engine is not None
        try:
            with django.for_each_job(attempt):
                tasks[attempt.worker]._call_on_discard(attempt, error, self._engine.coroutines.wait)
        except BaseException:
            log.exception("job %s (%s): on_discard raised an exception", attempt.id, attempt.worker)

    def _handle(self, task: Task[Any, Any, Any], attempt: Attempt) -> tuple[Outcome | None, BaseException | None]:
        """Return the job's outcome and exception. The handler's exception counts even if the transaction suppresses it."""
        raised: BaseException | None = None
        try:
            with self._transaction_of(task, attempt):
                try:
                    assert self._engine is not None
                    if task.manner.process:
                        outcome = self._engine.processes.run(task, attempt)
                    else:
                        outcome = of_call(task, attempt, self._engine.coroutines.wait)
                    if self.transaction and attempt._is_abandoned:
                        attempt.check()
                    return outcome, None
                except BaseException as error:  # SystemExit in a handler ends the job, not the worker
                    raised = error
                    attempt._note_snooze()  # the handler may have created its Snooze earlier
                    raise
        except BaseException as error:
            if raised is None:  # keep the handler's exception; without one, the error came from the commit
                raised = error
        assert raised is not None
        try:
            return of_error(raised, attempt, task.manner.discard_on), raised
        finally:
            del raised  # break the reference cycle, as _do() does

    def _transaction_of(self, task: Task[Any, Any, Any], attempt: Attempt) -> AbstractContextManager[Any]:
        if self.transaction is None:
            return nullcontext()
        attempt._hook = HookTransaction(inspect.iscoroutinefunction(task.function))
        return attempt._hook.inside(self.transaction(attempt))

    def _report_error(self, error: BaseException, attempt: Attempt | None) -> None:
        try:
            (self.on_error or _log_error)(error, attempt)
        except BaseException:
            log.exception("on_error raised an exception")


def _log_error(error: BaseException, attempt: Attempt | None) -> None:
    """Log a job's exception for error trackers. The engine has already logged an error that has no job."""
    if attempt is not None:
        attempt._is_error_logged = True
        trace = None if isinstance(error, Failed) else error.__traceback__  # trackers would group all of these by the worker's frames
        log.error("error in job %s (%s)", attempt.id, attempt.worker, exc_info=(type(error), error, trace))


def stop_workers() -> None:
    """Start a graceful shutdown of all workers in this process, so that they share one grace period.

    Call this from the signal handler of an application that embeds workers. It is safe to call from any thread.
    """
    for engine in list(engines.get()):
        engine.stop()


@contextmanager
def _signals(engine: Engine) -> Iterator[None]:
    """Forward signals to the engine through a socket pair, because the main thread only waits."""
    reader, writer = socket.socketpair()
    first_at: dict[int, float] = {}
    with reader, writer:
        writer.setblocking(False)
        engine.loop.add_reader(reader, lambda: engine.handle_signals(bytes(signals.without_copies(reader.recv(64), first_at))))
        with signals.caught(writer.fileno()):
            yield
