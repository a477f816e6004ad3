"""The database connections of async Django jobs. Django keeps connections per thread, so jobs share them by sharing a thread."""
from __future__ import annotations

import importlib
import threading
from collections import Counter
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from operator import methodcaller
from typing import Any

from .._base.logs import log
from .._handler.attempt import running
from .._handler.transactions import used_connections
from . import django

WARN_ABOVE = 25  # connections; PostgreSQL accepts 100 by default

_close, _close_if_old = methodcaller("close"), methodcaller("close_if_unusable_or_obsolete")
_on_connect: ContextVar[Callable[[str], None]] = ContextVar("kathikon.on_connect")
_calls: ContextVar[set[Future[Any]]] = ContextVar("kathikon.calls")  # a job's unfinished calls in its shared thread


class Connections:
    """Gives a worker's async handlers their connections. `shared` is the worker's option `shared_connections`."""

    def __init__(self, shared: int | None) -> None:
        self.shared = shared or 0
        self._usage = Usage() if shared is None else None
        self._threads: list[SharedThread] = []

    def provided_to(self, handler: Coroutine[Any, Any, Any], task: str | None) -> Coroutine[Any, Any, Any]:
        """Return a coroutine that runs the handler with its connections. Call this on the handlers' event loop."""
        if not django.has_async_queries():
            return handler
        if not self.shared:
            return django.isolated(self._usage.count(handler, task) if self._usage and task else handler)
        thread = min(self._threads, key=lambda one: (one.is_blocked(), one.jobs), default=None)
        if thread is None or ((thread.jobs or thread.is_blocked()) and len(self._threads) < self.shared):
            self._threads.append(thread := SharedThread())
        return thread.run(handler)

    def close(self) -> None:
        """Close the shared connections. Each thread exits once no handler refers to it."""
        threads, self._threads = self._threads, []
        for thread in threads:
            thread.close()


class DefaultExecutor(ThreadPoolExecutor):
    """The threads of `asyncio.to_thread` and `sync_to_async(thread_sensitive=False)`. They close dead connections between jobs."""

    _last = threading.local()  # the lease token of each thread's last job

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        attempt = running.get(None)
        return super().submit(self._run, attempt._token if attempt else None, partial(function, *args, **kwargs))

    def _run(self, token: str | None, call: Callable[[], Any]) -> Any:
        if token != getattr(self._last, "token", token) and django.has_async_queries():
            _check_each(_close_if_dead)
        self._last.token = token
        return call()


class SharedExecutor(ThreadPoolExecutor):
    """Records each job's unfinished calls."""

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        call = super().submit(function, *args, **kwargs)
        if function is not _check_each and (calls := _calls.get(None)) is not None:
            calls.add(call)
            call.add_done_callback(calls.discard)
        return call


class SharedThread:
    """A lasting thread that runs the `sync_to_async` calls of several jobs, in order."""

    def __init__(self) -> None:
        self.jobs = 0
        self._abandoned: list[Future[Any]] = []
        self._when_idle = _close_if_old
        self._checks: dict[Callable[[Any], None], Future[None]] = {}
        self._asgiref = importlib.import_module("asgiref.sync").SyncToAsync
        self._executor = self._asgiref.context_to_thread_executor[self] = SharedExecutor(1, "kathikon database")

    async def run(self, handler: Coroutine[Any, Any, Any]) -> Any:
        self._asgiref.thread_sensitive_context.set(self)
        self._check_if_idle()
        self._check(_close_if_dead)
        self.jobs += 1
        _calls.set(calls := set[Future[Any]]())
        try:
            return await handler
        finally:
            self.jobs -= 1
            self._abandoned = [call for call in (*self._abandoned, *calls.copy()) if not call.done()]
            self._check_if_idle()

    def is_blocked(self) -> bool:
        """Return whether the thread still runs a call of a job that has ended, as after a time limit."""
        return not all(call.done() for call in self._abandoned)

    def close(self) -> None:
        self._when_idle = _close
        self._check_if_idle()

    def _check_if_idle(self) -> None:
        if not self.jobs:  # closing a working connection would break the cursors of other jobs
            self._check(self._when_idle)

    def _check(self, check: Callable[[Any], None]) -> None:
        """Queue a check of each connection. No job waits for the check, because another job's query may block the thread."""
        last = self._checks.get(check)
        if last is None or last.running() or last.done():
            with suppress(RuntimeError):  # the interpreter is exiting
                self._checks[check] = self._executor.submit(_check_each, check)


def _check_each(check: Callable[[Any], None]) -> None:
    for connection in used_connections():
        try:
            check(connection)
        except Exception as error:
            log.warning("cannot close a shared database connection: %s", error)


def _close_if_dead(connection: Any) -> None:
    if connection.connection is not None and not connection.in_atomic_block and not connection.is_usable():
        connection.close()


class Usage:
    """Warns once, before async jobs hold too many separate connections. It expects a job to use every database that its task has used."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._jobs: Counter[str] = Counter()  # the running jobs of each task
        self._databases: set[tuple[str, str]] = set()  # pairs of a task and a database alias
        self._has_warned = False

    async def count(self, handler: Coroutine[Any, Any, Any], task: str) -> Any:
        if task not in self._jobs:
            importlib.import_module("django.db.backends.signals").connection_created.connect(_connected)
        _on_connect.set(partial(self._update, task))
        self._jobs[task] += 1
        try:
            self._update(task)
            return await handler
        finally:
            self._jobs[task] -= 1

    def _update(self, task: str, alias: str | None = None) -> None:
        with self._lock:
            if alias is not None:
                self._databases.add((task, alias))
            if self._has_warned or sum(self._jobs[name] for name, _ in self._databases) <= WARN_ABOVE:
                return
            self._has_warned = True
        log.warning("task %s: the worker is about to hold more than %d database connections, because each async job has its own. "
                    "Let the jobs share N connections with shared_connections=N or --shared-connections N, or set N to 0 to keep "
                    "separate connections.", task, WARN_ABOVE)


def _connected(connection: Any, **signal: Any) -> None:
    if on_connect := _on_connect.get(None):
        on_connect(connection.alias)
