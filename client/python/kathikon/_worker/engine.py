"""The worker engine: one thread whose event loop runs the worker's pools, and shuts them down together.

The pools share the watchdog, the handler processes and the health file. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import os
import signal
import socket
import threading
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from .. import errors
from .._base.logs import log
from .._base.process_local import ProcessLocal
from .._base.reason import cut
from .._handler.attempt import Attempt
from .._handler.outcome import Outcome
from .._watchdog.supervisor import Supervisor
from . import session
from .django_connections import Connections
from .executors import Coroutines
from .health import HealthFile
from .held import ClaimedJob
from .plan import PoolPlan, is_equivalent, spans_clusters
from .pool import Pool
from .processes import Processes

CLEANUP_TIME = 2.0  # the last part of the grace period, in which stopped handlers can clean up
SHORT_WAIT = 0.5  # the cleanup time in a forced shutdown

engines: ProcessLocal[set[Engine]] = ProcessLocal(set)  # the running engines of this process


class Engine:
    """Runs one pool for each plan.

    `do` runs a handler, `on_error` receives errors, and `on_discard` final failures, all in handler threads. An `embedded`
    worker is part of a larger application, so it keeps running even if the cluster rejects it. `loop` is the
    application's event loop for async handlers, if any.
    """

    def __init__(self, plans: list[PoolPlan], *, name: str, prefetch: int, grace: float, embedded: bool, health: HealthFile | None,
                 jobs_per_process: int | None, connections: Connections, loop: asyncio.AbstractEventLoop | None,
                 do: Callable[[PoolPlan, Attempt], Outcome | None],
                 on_error: Callable[[BaseException, Attempt | None], None], on_discard: Callable[[Attempt, BaseException], None]) -> None:
        self.do, self.on_error, self.on_discard = do, on_error, on_discard
        self.over = threading.Event()
        self.error: errors.Error | None = None  # the error that stopped the engine
        self.loop: asyncio.AbstractEventLoop = asyncio.SelectorEventLoop()
        self.coroutines = Coroutines(loop, connections)
        self.ttl_ms = session.ttl_ms()
        self.pools = [Pool(self, index, plan, prefetch) for index, plan in enumerate(plans)]
        self.processes = Processes(partial(self.call, self.pools[0].sync_watchdog), jobs_per_process, connections.shared)
        self.watchdog = Supervisor(*(plan.client.transport.settings for plan in plans))
        self.identity = {"name": cut(name, 64), "host": cut(socket.gethostname(), 64), "pid": os.getpid(), "ttl_ms": self.ttl_ms}
        self.is_embedded = embedded
        self.is_stalled = False  # see check_hung()
        self.survives_rejection = embedded or spans_clusters(plans)
        self.has_connected = asyncio.Event()  # a pool has opened a session
        self.changed = asyncio.Event()
        self._assigned: dict[int, PoolPlan] = {}  # by the index of the pool
        self._grace, self._health = grace, health
        self._hung_max = sum(plan.concurrency for plan in plans)
        self._tasks: set[asyncio.Future[Any]] = set()  # the event loop holds only weak references to tasks
        self._stopping = self._forced = False
        self._control: str | None = None

    # ---- Safe to call from any thread or signal handler ----

    def start(self) -> None:
        engines.get().add(self)
        threading.Thread(target=self._run, name="kathikon engine", daemon=True).start()

    def stop(self, at_once: bool = False) -> None:
        self.call(partial(self._stop, at_once))

    def quiet(self) -> None:
        self.call(self._be_quiet)

    def handle_signals(self, numbers: bytes) -> None:
        """Shut down all engines of this process, so that they share one grace period. Call this on the event loop.

        A closing terminal repeats SIGHUP, so SIGHUP never forces a shutdown.
        """
        for number in numbers:
            if number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
                at_once = self._stopping and number != signal.SIGHUP
                self._stop(at_once)
                for other in engines.get() - {self}:
                    other.stop(at_once)

    def call(self, function: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # the loop is closed
            self.loop.call_soon_threadsafe(function)

    def is_stopping(self) -> bool:
        return self._stopping

    def _run(self) -> None:
        try:
            self.loop.run_until_complete(self._work())
            self.loop.run_until_complete(self.loop.shutdown_asyncgens())
        finally:
            engines.get().discard(self)
            self.loop.close()
            self.over.set()

    # ---- Lifecycle ----

    async def _work(self) -> None:
        for pool in self.pools:
            pool.start()
        self.spawn(self.pools[0].forever(self._read_watchdog))
        if self._health is not None:
            self.spawn(self._health.maintain(self.has_connected, lambda: not self.is_stalled))
        while not self._stopping:
            await self._wait_for_change()
        self._be_quiet()
        if running := len(self._jobs()):
            log.info("shutting down; %d running jobs have %g s to finish", running, self._grace)
        cleanup_time = min(CLEANUP_TIME, self._grace / 2)
        await self._until_idle(self._grace - cleanup_time)
        for held in self._jobs():
            held.attempt.stop("shutdown")
        await self._until_idle(cleanup_time)
        if self._forced:
            self._forced = False
            await self._until_idle(SHORT_WAIT)
        if not self.is_embedded:  # the process is about to exit, which would skip the handlers' `finally` blocks
            for held in self._jobs():
                if held.work is not None:
                    held.work.interrupt()
            await self._until_idle(SHORT_WAIT)
        for pool in self.pools:  # closing the session would requeue these jobs
            pool.slots.fail_overdue(*pool.leases.held.values())
        await self._until_idle(CLEANUP_TIME, lambda held: held.attempt._has_timed_out)
        await self._close()

    async def _close(self) -> None:
        requeued = sum(len(pool.released | {held.attempt.id for held in pool.leases.held.values()}) for pool in self.pools)
        for held in self._jobs():
            held.attempt._is_abandoned = True
        for pool in self.pools:
            pool.leases.held.clear()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*(pool.close() for pool in self.pools))
        self.watchdog.close(at_once=not any(pool.is_open for pool in self.pools))
        self.processes.close()
        self.coroutines.close()
        log.info("stopped; %d jobs requeued", requeued)

    def _jobs(self) -> list[ClaimedJob]:
        return [held for pool in self.pools for held in pool.leases.held.values()]

    async def _read_watchdog(self) -> None:
        message = await self.watchdog.receive()
        self.pools[message["pool"]].on_watchdog(message)

    async def _until_idle(self, seconds: float, is_awaited: Callable[[ClaimedJob], bool] = bool) -> None:
        until = self.loop.time() + seconds
        while any(map(is_awaited, self._jobs())) and not self._forced and self.loop.time() < until:
            await self._wait_for_change(until - self.loop.time())

    async def _wait_for_change(self, seconds: float | None = None) -> None:
        """Wait until the engine's state changes or the timeout expires."""
        self.changed.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self.changed.wait()

    def _stop(self, at_once: bool = False) -> None:
        self._stopping, self._forced = True, self._forced or at_once
        self.changed.set()

    def _be_quiet(self) -> None:
        for pool in self.pools:
            pool.quiet()

    # ---- For the pools ----

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Future[Any]:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def assign(self, index: int, plan: PoolPlan) -> PoolPlan:
        """Return the plan of a pool that has opened a session, without the exclusive queues that another pool serves on its cluster."""
        taken = {queue.partition("=")[0] for other in self._assigned.values() for queue in other.queues
                 if other.client is not plan.client and is_equivalent(other.client, plan.client)} & set(plan.exclusive)
        self._assigned[index] = plan._replace(queues=[queue for queue in plan.queues if queue.partition("=")[0] not in taken])
        return self._assigned[index]

    def fail(self, error: errors.Error) -> None:
        """Shut down a standalone worker gracefully. Its run() then raises the error."""
        self.error = self.error or error
        self._stop()

    def check_hung(self) -> None:
        """Shut down if more handlers have outlasted their time limit than the worker has slots.

        No supervisor would restart an embedded worker, so it stalls instead: it claims no jobs until enough handlers return.
        """
        hung = sum(pool.slots.hung for pool in self.pools)
        if (hung > self._hung_max) == self.is_stalled:
            return
        error = errors.Error(f"{hung} handlers are still running after their time limit")
        if not self.is_embedded:
            return self.fail(error)
        self.is_stalled = not self.is_stalled
        if self.is_stalled:
            log.error("the worker is stalled, and claims no jobs: %s", error)
            self.pools[0].slots.report_error(error)
        else:
            log.warning("the worker is no longer stalled")
        for pool in self.pools:
            pool.review_claims()

    def apply_control(self, wish: str | None) -> None:
        """Apply a control request (quiet or stop)."""
        if wish is not None and wish != self._control:
            self._control = wish
            log.info("received a control request: %s", wish)
            if wish == "stop":
                self._stop()
            else:
                self._be_quiet()
