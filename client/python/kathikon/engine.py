"""The worker engine: one thread whose event loop owns the table of claimed jobs.

No other thread touches the table, so it needs no locks. Each heartbeat response lists the jobs that the cluster has
leased to this worker. The engine compares that list with its table to find jobs that are missing from either.
`_forever` catches all exceptions. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import logging
import os
import signal
import socket
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import replace
from functools import partial
from typing import Any

from . import errors
from .attempt import Attempt
from .beside import WatchdogLink
from .claims import Claim, Claims
from .held import ClaimedJob
from .job import new_id
from .logs import Throttled, log
from .outcome import Outcome
from .places import Coroutines
from .process_local import ProcessLocal
from .processes import Processes
from .reason import cut, headline
from .reporter import Reporter
from .retries import PAUSE, PAUSE_MAX, is_transient
from .secret import LastGood
from .settings import Settings
from .slots import Slots
from .transport import JSON, Transport

CLAIM_WAIT = 1.5  # a claim's long-poll time. The response may take as long again, so a hung node delays a claim by 3 s
EXTRA_WAIT = 0.5  # the long-poll time while other claims are open, because a node limits its long polls
REQUEST_TIMEOUT = 4.0  # timeout for all other requests
HEARTBEAT_MAX = 20.0  # maximum heartbeat interval
REJECTED_MAX = 60.0  # a standalone worker exits after the cluster has rejected it for this long
CLAIM_JOBS_MAX = 1000  # the cluster's limit on the jobs in one claim
SESSION_JOBS_MAX = 4096  # the cluster's limit on the jobs that one worker holds
HELD_FACTOR = 4  # a worker holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes
CLEANUP_TIME = 2.0  # the last part of the grace period, in which stopped handlers can clean up
CLOSE_TIMEOUT = 1.0  # timeout for closing the session at shutdown
SHORT_WAIT = 0.5  # interval between progress updates, and the cleanup time in a forced shutdown

engines: ProcessLocal[set[Engine]] = ProcessLocal(set)  # the running engines of this process


class Engine:
    """Claims jobs, runs them and reports their outcomes.

    `do` runs a handler, and `on_error` receives errors. Both are called in pool threads. An `embedded`
    worker is part of a larger application, so it keeps running even if the cluster rejects it. `loop` is the
    application's event loop for async handlers, if any.
    """

    def __init__(self, settings: Settings, name: str, queues: list[str], concurrency: int, prefetch: int, grace: float, embedded: bool,
                 loop: asyncio.AbstractEventLoop | None, do: Callable[[Attempt], Outcome | None],
                 on_error: Callable[[BaseException, Attempt | None], None]) -> None:
        self.over = threading.Event()
        self.error: errors.Error | None = None  # the error that stopped the engine
        self.loop: asyncio.AbstractEventLoop = asyncio.SelectorEventLoop()
        self.coroutines = Coroutines(loop)
        self.processes = Processes(partial(self.call, self._sync_watchdog))
        self._slots = Slots(self.loop, concurrency, prefetch, do=do, on_error=on_error, on_outcome=self._on_outcome,
                            on_time_limits=self._sync_watchdog, on_hung=self._end)
        self._reporter = Reporter(partial(self._request, "POST"), self._spawn, self._forget)
        # Mark the URL as explicit (named), so that testing.node() does not redirect this transport.
        self._transport = Transport(replace(settings, secret=LastGood(settings.secret), named=True))
        self._watchdog = WatchdogLink(settings)
        self._identity = {"name": cut(name, 64), "host": cut(socket.gethostname(), 64), "pid": os.getpid()}
        self._queues, self._concurrency, self._grace, self._embedded = queues, concurrency, grace, embedded
        self._tasks: set[asyncio.Future[Any]] = set()  # the event loop holds only weak references to tasks
        self._changed = asyncio.Event()
        self._quiet = self._stopping = self._forced = False
        self._control: str | None = None
        self._held: dict[str, ClaimedJob] = {}
        self._held_max = min(HELD_FACTOR * (concurrency + prefetch), SESSION_JOBS_MAX)
        self._session: str | None = None
        self._session_number = 0  # the session's number, or 0; a new number means a new session
        self._prefetches = prefetch > 0
        self._claims = Claims(self._prefetches)
        self._single_claims = 0  # remaining claims that request only one job
        # Jobs that a heartbeat listed but that the worker does not hold. Maps each lease token to the sequence number
        # of the last claim that may still deliver the job.
        self._untracked: dict[str, int] = {}
        self._heartbeat_at = 0.0  # when the last successful heartbeat was sent
        self._served = False
        self._rejected_at: float | None = None
        self._heartbeat_interval = HEARTBEAT_MAX
        self._watchdog_ready = False  # whether the watchdog is renewing leases
        self._warn = Throttled().warn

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
        try:
            self.loop.call_soon_threadsafe(function)
        except RuntimeError:
            pass  # the loop is closed

    def _is_stopping(self) -> bool:
        return self._stopping

    def _on_first_progress(self, token: str) -> None:
        self.call(lambda: self._spawn(self._progress_loop(token)))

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
        rule = "by weight" if any("=" in queue for queue in self._queues) else "in strict order"
        log.info("serving queues %s with concurrency %d%s", ", ".join(self._queues), self._concurrency, f", {rule}" if self._queues[1:] else "")
        for step in (self._dispatch, self._read_watchdog):
            self._spawn(self._forever(step))
        while not self._stopping:
            await self._wait_for_change()
        self._be_quiet()
        if self._held:
            log.info("shutting down; %d running jobs have %g s to finish", len(self._held), self._grace)
        cleanup_time = min(CLEANUP_TIME, self._grace / 2)
        await self._until_idle(self._grace - cleanup_time)
        for held in self._held.values():
            held.attempt.stop("shutdown")
        await self._until_idle(cleanup_time)
        if self._forced:
            self._forced = False
            await self._until_idle(SHORT_WAIT)
        if not self._embedded:  # the process is about to exit, which would skip the handlers' `finally` blocks
            for held in self._held.values():
                if held.work is not None:
                    self._slots.threads.interrupt(held.work)
            await self._until_idle(SHORT_WAIT)
        left = len(self._held)
        for held in self._held.values():
            held.attempt._is_abandoned = True
        self._held.clear()
        for task in self._tasks:
            task.cancel()
        if self._session_number:
            try:
                await self._request("DELETE", f"/v1/sessions/{self._session}", timeout=CLOSE_TIMEOUT)
                self._session_number = 0
            except errors.Error as error:
                log.warning("cannot close the session; the watchdog will keep trying for a minute: %s", error)
        self._sync_watchdog()
        self._watchdog.close(at_once=not self._session_number)
        self.processes.close()
        self.coroutines.close()
        self._slots.threads.close()
        log.info("stopped; %d jobs requeued", left)

    async def _until_idle(self, seconds: float) -> None:
        until = self.loop.time() + seconds
        while self._held and not self._forced and self.loop.time() < until:
            await self._wait_for_change(until - self.loop.time())

    async def _wait_for_change(self, seconds: float | None = None) -> None:
        """Wait until the engine's state changes or the timeout expires."""
        self._changed.clear()
        try:
            async with asyncio.timeout(seconds):
                await self._changed.wait()
        except TimeoutError:
            pass

    def _stop(self, at_once: bool = False) -> None:
        self._stopping, self._forced = True, self._forced or at_once
        self._changed.set()

    def _be_quiet(self) -> None:
        self._quiet = True
        self._slots.release_unstarted()
        self._changed.set()
        self._resend_claims()

    def _spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Future[Any]:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    # ---- Error handling ----

    async def _forever(self, step: Callable[[], Awaitable[bool | None]]) -> None:
        """Call the function until it returns True. Errors cause a backoff and never end the loop."""
        pause = PAUSE
        while True:
            try:
                if await step():
                    return
                pause = PAUSE
                continue
            except errors.Error as error:
                if is_session_gone(error):
                    self._lose_session()
                elif is_transient(error):
                    self._warn("cluster", 5, "no response from the cluster: %s", error)
                else:
                    self._handle_rejection(error)
                    pause = PAUSE_MAX
            except Exception as error:
                log.exception("internal error in the worker; continuing")
                self._slots.report_error(error)
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_MAX)

    def _handle_rejection(self, error: errors.Error) -> None:
        """Handle a rejection by the cluster. After startup it may be temporary, as during token rotation."""
        now = time.monotonic()
        self._rejected_at = self._rejected_at or now
        if not self._embedded and (not self._served or now >= self._rejected_at + REJECTED_MAX):
            self._end(error)
        elif self._warn("refused", 60, "the cluster rejected this worker: %s", error, level=logging.ERROR):
            self._slots.report_error(error)

    def _end(self, error: errors.Error) -> None:
        self.error = self.error or error
        if self._embedded:  # otherwise run() raises the error
            log.error("shutting down: %s", error)
        self._stop()

    async def _request(self, method: str, path: str, body: Any = None, timeout: float = REQUEST_TIMEOUT, wait: float = 0.0) -> Any:
        headers = None if body is None else JSON
        return await self._transport.ask(await self._transport.streams(), method, path, body, headers=headers, timeout=timeout, wait=wait)

    # ---- Claiming jobs ----

    async def _dispatch(self) -> None:
        """Start a claim in the background if one is due, and otherwise wait for a change."""
        if not self._session_number:
            self._session = self._session or new_id()
            self._session_number = (await self._request("PUT", f"/v1/sessions/{self._session}", self._identity))["number"]
            self._heartbeat_at = time.monotonic()
            self._sync_watchdog()
        claims = self._claims
        if error := claims.error_to_recover():
            return await self._recover_undecodable(claims, error)
        self._slots.fill()
        room = min(self._held_max - len(self._held) - claims.reserved, CLAIM_JOBS_MAX)
        free = min(self._slots.free() - claims.reserved, room)
        if self._quiet or free <= 0 or not self._watchdog_ready or not claims.can_begin():
            await self._wait_for_change()
            if not self._session_number:
                await asyncio.sleep(PAUSE)
            return
        self._single_claims = max(0, self._single_claims - 1)
        self._send(claims.begin(1, 0) if self._single_claims else claims.begin(free, min(self._slots.prefetch.extra(), room - free)))

    def _send(self, claim: Claim) -> None:
        claim.sender = self._spawn(self._forever(partial(self._claim, claim)))

    def _interrupt_claims(self) -> list[Claim]:
        """Abort the claims that wait for a response, and return them."""
        return [claim for claim in self._claims.open if claim.sender and claim.sender.cancel()]

    def _resend_claims(self) -> None:
        for claim in self._interrupt_claims():
            self._send(claim)

    async def _claim(self, claim: Claim) -> bool:
        """Send a claim once, and return whether it needs no retry.

        A retry reuses the sequence number and count, so jobs from a lost response are redelivered.
        """
        if claim not in self._claims.open:
            return True
        fields = {"queues": self._queues, "count": claim.count, "session": self._session, "number": claim.number}
        if claim.prefetch:
            fields["prefetch"] = claim.prefetch
        wait = 0.0 if self._quiet else EXTRA_WAIT if claim.is_extra else CLAIM_WAIT
        try:
            jobs = (await self._request("POST", "/v1/jobs/claim", fields, CLAIM_WAIT, wait))["jobs"]
        except errors.Error as error:
            if error.status != 400 or not claim.prefetch:
                raise
            claim.prefetch = 0  # the cluster may be too old to prefetch
            self._slots.prefetch.on_rejected()
            return False
        except Exception as error:  # the decoder can raise any exception
            claim.undecodable = error
        self._changed.set()
        if claim.undecodable is None and claim in self._claims.open:
            self._accept(claim, jobs)
        return True

    def _accept(self, claim: Claim, jobs: list[dict[str, Any]]) -> None:
        self._claims.finish(claim, len(jobs))
        self._served, self._rejected_at = True, None
        self._slots.prefetch.on_claimed(claim.prefetch, len(jobs) == claim.count + claim.prefetch)
        new = [self._take(job) for job in jobs]
        if any(held.lease / 3 < self._heartbeat_interval for held in new):
            self._sync_watchdog()  # do this before a handler starts, because the handler may never release the GIL
        if self._quiet:  # the response arrived after the worker stopped claiming
            for held in new:
                self._on_outcome(held, ("release", {}))
        else:
            self._slots.add(new)

    def _take(self, job: dict[str, Any]) -> ClaimedJob:
        held = self._held[job["token"]] = ClaimedJob(job, self._on_first_progress)
        held.attempt.is_worker_stopping = self._is_stopping
        return held

    async def _recover_undecodable(self, claims: Claims, error: Exception) -> None:
        """Recover from claim responses that cannot be decoded.

        Find the claimed jobs with a heartbeat, release them, and then claim one job at a time to isolate the bad job.
        That job is requeued like a job with an unknown task name.
        """
        found = await self._request("POST", f"/v1/sessions/{self._session}/heartbeat")
        untracked = [job for job in found["jobs"] if job["token"] not in self._held]
        log.error("cannot decode %d claimed jobs: %s", len(untracked), error)
        self._slots.report_error(error)
        is_isolated = all(claim.count + claim.prefetch == 1 for claim in claims.open)
        for job in untracked:
            outcome = self._slots.unsupported.outcome(f"its worker cannot read it: {headline(error)}") if is_isolated else ("release", {})
            await self._reporter.send(job["id"], job["token"], *outcome)
        self._single_claims = 2 * len(untracked) + 1
        for claim in list(claims.open):
            claims.finish(claim, 0)

    # ---- Reporting ----

    def _on_outcome(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        """Report a job's outcome. The job's slot is already free, but the job stays in the table until it is reported."""
        held.is_running = False
        self._changed.set()
        if held.progress.latest is held.progress.sent:
            self._report(held, outcome)
        else:
            self._spawn(self._report_after_progress(held, outcome))

    async def _report_after_progress(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        try:
            await self._send_progress(held)
        except Exception:
            log.exception("job %s: internal error in the worker", held.attempt.id)
        self._report(held, outcome)

    def _report(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        if outcome is None:
            self._forget(held.token)
        elif held.token in self._held:  # otherwise the shutdown has given up on the job
            self._reporter.add(held.attempt.id, held.token, *outcome)

    def _forget(self, token: str) -> None:
        self._held.pop(token, None)
        self._changed.set()

    async def _progress_loop(self, token: str) -> None:
        """Send the latest progress at regular intervals until the handler finishes."""
        while (held := self._held.get(token)) is not None and held.is_running:
            if held.progress.latest is not held.progress.sent:
                await self._send_progress(held)
            await asyncio.sleep(SHORT_WAIT)

    async def _send_progress(self, held: ClaimedJob) -> None:
        latest = held.progress.sent = held.progress.latest
        if latest is not None:
            percent, note = latest
            try:
                fields = {"token": held.token, "percent": percent, "note": cut(note, 255)}
                await self._request("POST", f"/v1/jobs/{held.attempt.id}/progress", fields)
            except (errors.Error, TypeError) as error:
                log.info("job %s: progress was not stored: %s", held.attempt.id, error)

    # ---- Leases ----

    async def _read_watchdog(self) -> None:
        """Handle one message from the watchdog. Always reply, so that the watchdog can detect a blocked worker."""
        message = await self._watchdog.receive()
        self._sync_watchdog()
        if not self._watchdog_ready:
            self._watchdog_ready = True
            self._changed.set()
        if "jobs" in message:
            self._reconcile(message["at"], message["jobs"])
            self._apply_control(message["wish"])
        elif "trouble" in message:
            self._warn("cluster", 5, "heartbeat failed: %s", message["trouble"])
            for held in self._held.values():
                if time.monotonic() >= max(held.since, self._heartbeat_at) + held.lease:
                    held.lose("no node responded before the lease expired")
        elif message.get("over") == self._session:
            self._lose_session()

    def _sync_watchdog(self) -> None:
        """Send the worker's full state to the watchdog, so that no message depends on an earlier one."""
        self._heartbeat_interval = min([HEARTBEAT_MAX, *(held.lease / 3 for held in self._held.values())])
        self._watchdog.send({
            "session": self._session if self._session_number else None,
            "number": self._session_number,
            "who": self._identity,
            "headers": self._transport.settings.secret.headers(),
            "cluster": self._transport.settings.cluster.id,
            "every": self._heartbeat_interval,
            "ends": self._stopping and not self._held,
            "groups": list(self.processes.leaders),
            "limits": [[held.token, held.limit_at] for held in self._held.values() if held.limit_at is not None],
        })

    def _reconcile(self, at: float, jobs: list[dict[str, Any]]) -> None:
        """Reconcile a heartbeat's job list with the table. A claim may have raced with the heartbeat."""
        self._heartbeat_at = at
        theirs = {job["token"]: job for job in jobs}
        for token, held in self._held.items():
            if token in theirs:
                if theirs[token]["cancel_requested"]:
                    held.attempt.stop("cancelled")
            elif held.since < at:
                held.lose("the lease expired")
        untracked = {token: self._untracked.get(token, self._claims.last) for token in theirs.keys() - self._held.keys()}
        if untracked.keys() - self._untracked.keys():  # a claim response may have been lost
            self._resend_claims()
        for token, last_claim in untracked.items():
            if token in self._untracked and not self._claims.has_open_up_to(last_claim):
                log.error("job %s: the cluster assigned it to this worker, but it is not running here", theirs[token]["id"])
                self._spawn(self._reporter.send(theirs[token]["id"], token, "fail", {"reason": "the worker lost track of the job"}))
        self._untracked = untracked

    def _lose_session(self) -> None:
        self._session, self._session_number, self._untracked = None, 0, {}
        self._interrupt_claims()
        self._claims = Claims(self._prefetches)
        self._changed.set()
        for held in self._held.values():
            held.lose("the worker's session expired")
        self._slots.release_unstarted()

    def _apply_control(self, wish: str | None) -> None:
        """Apply a control request (quiet or stop)."""
        if wish is not None and wish != self._control:
            self._control = wish
            log.info("received a control request: %s", wish)
            if wish == "stop":
                self._stop()
            else:
                self._be_quiet()


def is_session_gone(error: errors.Error) -> bool:
    """Return whether the error means that the session no longer exists."""
    return isinstance(error, errors.NotFound) or error.type == "session"
