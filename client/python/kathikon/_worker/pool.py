"""One pool of a worker: a session in one cluster, with its queues, its slots and its table of claimed jobs.

Only the engine's event loop touches the table, so it needs no locks. Each heartbeat response lists the jobs that the
cluster has leased to the session. The pool compares that list with its table to find jobs that are missing from either.
Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from .. import errors
from .._base.logs import Throttled, log
from .._base.reason import cut, headline
from .._base.retries import PAUSE, PAUSE_MAX, is_transient
from .._base.secret import LastGood
from .._handler.outcome import Outcome
from .._producer.job import new_id
from .._transport.transport import JSON, Transport
from .claims import Claim, Claims
from .held import ClaimedJob
from .leases import LeaseTimer
from .plan import PoolPlan, may_claim
from .reporter import Reporter
from .session import process_header
from .slots import OVERDUE_TIME, Slots

if TYPE_CHECKING:
    from .engine import Engine

CLAIM_WAIT = 1.5  # a claim's long-poll time. The response may take as long again, so a hung node delays a claim by 3 s
EXTRA_WAIT = 0.5  # the long-poll time while other claims are open, because a node limits its long polls
REQUEST_TIMEOUT = 4.0  # timeout per node for a retried claim and for all other requests
HEARTBEAT_MAX = 20.0  # maximum heartbeat interval
REJECTED_MAX = 60.0  # a standalone worker exits after its only cluster has rejected it for this long
CLAIM_JOBS_MAX = 1000  # the cluster's limit on the jobs in one claim
SESSION_JOBS_MAX = 4096  # the cluster's limit on the jobs that one session holds
HELD_FACTOR = 4  # a pool holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes
CLOSE_TIMEOUT = 1.0  # timeout for closing the session at shutdown
PROGRESS_INTERVAL = 0.5


class WorkerPool:
    """Claims jobs, runs them and reports their outcomes. `index` identifies the pool to the watchdog."""

    def __init__(self, engine: Engine, index: int, plan: PoolPlan, prefetch: int) -> None:
        self._engine, self._index, self._plan, self._spawn = engine, index, plan, engine.spawn
        self.slots = Slots(engine.loop, plan.concurrency, prefetch, do=partial(engine.do, plan), on_error=engine.on_error,
                            on_outcome=self._on_outcome, on_time_limits=self.sync_watchdog, on_hung=self._on_hung,
                            on_delivered=self._refill)
        self._reporter = Reporter(lambda path, body, factor: self._request("POST", path, body, factor=factor), self._spawn, self._on_reported,
                                  is_busy=lambda: self.slots.free() < 0)
        settings = plan.client.transport.settings
        # Mark the URL as explicit (named), so that testing.node() does not redirect this transport.
        self._transport = Transport(replace(settings, secret=LastGood(settings.secret), named=True))
        self._changed = asyncio.Event()
        self._quiet = False
        self.held: dict[str, ClaimedJob] = {}
        self.released: set[str] = set()  # the ids of the jobs that were released during the shutdown
        self._held_max = min(HELD_FACTOR * (plan.concurrency + prefetch), SESSION_JOBS_MAX)
        self._session: str | None = None
        self.session_number = 0  # the session's number, or 0; a new number means a new session
        self._claims = Claims()
        self._wait = CLAIM_WAIT  # at most half of the shortest lease so far, because a lease is counted from the start of its poll
        self._single_claims = 0  # remaining claims that request only one job
        # Jobs that a heartbeat listed but that the worker does not hold. Maps each lease token to the sequence number
        # of the last claim that may still deliver the job.
        self._untracked: dict[str, int] = {}
        self._unreported: dict[str, float] = {}  # by lease token: when a job ended without a stored outcome
        self._leases = LeaseTimer(self.held, lambda now: engine.watchdog.send({"pool": index, "asked": now}))
        self._served = False
        self._rejected_at: float | None = None
        self._heartbeat_interval = HEARTBEAT_MAX
        self._watchdog_ready = False  # whether the watchdog is renewing leases
        self._warn = Throttled().warn

    # ---- Lifecycle ----

    def start(self) -> None:
        _, origin, queues, concurrency, *_ = self._plan
        rule = ", by weight" if any("=" in queue for queue in queues) else ", in strict order"
        where = f" at {origin.nodes[0]}" if origin.is_named else ""
        log.info("serving queues %s%s with concurrency %d%s", ", ".join(queues), where, concurrency, rule if queues[1:] else "")
        self._spawn(self.forever(self._dispatch))
        self._spawn(self.forever(lambda: asyncio.sleep(self._leases.check(time.monotonic()))))

    def quiet(self) -> None:
        self._quiet = True
        self.review_claims()

    def review_claims(self) -> None:
        """Apply a change in whether the pool may claim jobs."""
        self.slots.release_unstarted()
        self._changed.set()
        self._resend_claims()

    async def close(self) -> None:
        """Close the session, which requeues its jobs. The engine has already cancelled the pool's tasks."""
        if self.session_number:
            try:
                await self._request("DELETE", f"/v1/sessions/{self._session}", timeout=CLOSE_TIMEOUT)
                self.session_number = 0
            except errors.Error as error:
                log.warning("cannot close the session; the watchdog will keep trying for a minute: %s", error)
        self.sync_watchdog()
        self.slots.threads.close()

    # ---- Error handling ----

    async def forever(self, step: Callable[[], Awaitable[bool | None]]) -> None:
        """Call the function until it returns True. Errors cause a backoff and never end the loop."""
        pause = PAUSE
        while True:
            try:
                if await step():
                    return
                pause = PAUSE
                continue
            except errors.Error as error:
                if isinstance(error, errors.NotFound) or error.type == "session":  # the session no longer exists
                    self._lose_session()
                elif is_transient(error):
                    self._warn("cluster", 5, "no response from the cluster: %s", error)
                else:
                    self._handle_rejection(error)
                    pause = PAUSE_MAX
            except Exception as error:
                log.exception("internal error in the worker; continuing")
                self.slots.report_error(error)
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_MAX)

    def _handle_rejection(self, error: errors.Error) -> None:
        """Handle a rejection by the cluster. After startup it may be temporary, as during token rotation."""
        now = time.monotonic()
        self._rejected_at = self._rejected_at or now
        if not self._engine.survives_rejection and (not self._served or now >= self._rejected_at + REJECTED_MAX):
            self._engine.fail(error)
        elif self._warn("refused", 60, "%s: the cluster rejected this worker: %s", self._transport.settings.nodes[0], error, level=logging.ERROR):
            self.slots.report_error(error)

    async def _request(self, method: str, path: str, body: Any = None, timeout: float | None = None, wait: float = 0.0,
                       headers: dict[str, str] | None = None, factor: int = 1) -> Any:
        timeout = timeout or factor * REQUEST_TIMEOUT * min(len(self._transport.settings.nodes), 2)  # one of several nodes gets half
        headers = headers or (None if body is None else JSON)
        return await self._transport.ask(await self._transport.streams(), method, path, body, headers=headers, timeout=timeout, wait=wait)

    # ---- Claiming jobs ----

    def _is_paused(self) -> bool:
        return self._quiet or self._engine.is_stalled

    async def _dispatch(self) -> None:
        """Start a claim in the background if one is due, and otherwise wait for a change."""
        if not self.session_number:
            self._session = self._session or new_id()
            opened = await self._request("PUT", f"/v1/sessions/{self._session}", self._engine.identity, headers=process_header.get())
            self.session_number, self._plan = opened["number"], self._engine.assign(self._index, self._plan)
            self.sync_watchdog()
            self._engine.has_connected.set()
        claims = self._claims
        if error := claims.error_to_recover():
            return await self._recover_undecodable(claims, error)
        self.slots.fill()
        room = min(self._held_max - len(self.held) - claims.reserved, CLAIM_JOBS_MAX)
        free = min(self.slots.free() - claims.reserved, room)
        if self._is_paused() or free <= 0 or not self._watchdog_ready or not claims.can_begin():
            self._changed.clear()
            await self._changed.wait()
            if not self.session_number:
                await asyncio.sleep(PAUSE)
            return
        self._single_claims = max(0, self._single_claims - 1)
        self._send(claims.begin(1, 0) if self._single_claims else claims.begin(free, min(self.slots.prefetch.extra(), room - free)))

    def _refill(self) -> None:
        """Start waiting jobs without waking the dispatcher, which costs as much as a short job.

        If a claim or a report is due, the dispatcher starts them instead, so that a report goes out before a handler can crash.
        """
        if not self._changed.is_set() and not self._engine.is_stopping():
            self.slots.fill()

    def _on_hung(self) -> None:
        self._changed.set()  # the job's slot is free
        self._engine.check_hung()

    def _send(self, claim: Claim) -> None:
        claim.sender = self._spawn(self.forever(partial(self._claim, claim)))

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
        if claim not in self._claims.open or not self._plan.queues:
            return True
        fields = {"queues": self._plan.queues, "count": claim.count, "session": self._session, "number": claim.number}
        if claim.prefetch:
            fields["prefetch"] = claim.prefetch
        wait = 0.0 if self._is_paused() else EXTRA_WAIT if claim.is_extra else self._wait
        sent_at = time.monotonic()
        try:
            jobs = (await self._request("POST", "/v1/jobs/claim", fields, None if claim.is_retry else CLAIM_WAIT, wait))["jobs"]
        except errors.Error as error:
            claim.is_retry = True  # all nodes may be slow
            if error.status == 403 and self._plan.optional:
                await self._skip_forbidden()
                if self._plan.queues != fields["queues"]:
                    return False
            raise
        except Exception as error:  # the decoder can raise any exception
            claim.undecodable = error
        self._changed.set()
        if claim.undecodable is None and claim in self._claims.open:
            self._accept(claim, jobs, sent_at)
        return True

    async def _skip_forbidden(self) -> None:
        """Stop serving the optional queues that the client may not claim from, because the cluster rejects the whole claim."""
        permissions = (await self._request("GET", "/v1/whoami"))["rights"]
        for entry in self._plan.queues:
            if (name := entry.partition("=")[0]) in self._plan.optional and not may_claim(permissions, name):
                log.warning("not serving the queue %s at %s, because the client lacks the claim permission; if that queue has jobs, "
                            "grant the permission and restart the worker", name, self._transport.settings.nodes[0])
                self._plan = self._plan._replace(queues=[other for other in self._plan.queues if other != entry])

    def _accept(self, claim: Claim, jobs: list[dict[str, Any]], sent_at: float) -> None:
        self._served, self._rejected_at = True, None
        self.slots.prefetch.on_claimed(claim.prefetch, len(jobs) == claim.count + claim.prefetch)
        self._claims.finish(claim, len(jobs), self.slots.prefetch.is_ample())
        new = [self._take(job, sent_at) for job in jobs]
        if any(held.lease / 3 < self._heartbeat_interval for held in new):
            self.sync_watchdog()  # do this before a handler starts, because the handler may never release the GIL
        if self._is_paused():  # the response arrived after the worker stopped claiming
            for held in new:
                self._on_outcome(held, ("release", {}))
        else:
            self.slots.add(new, self._claims.reserved)

    def _take(self, job: dict[str, Any], sent_at: float) -> ClaimedJob:
        held = self.held[job["token"]] = ClaimedJob(job, sent_at, self._on_first_progress)
        held.attempt.is_worker_stopping = self._engine.is_stopping
        if held.lease < 2 * self._wait:
            self._wait = max(held.lease / 2, EXTRA_WAIT)
        return held

    async def _recover_undecodable(self, claims: Claims, error: Exception) -> None:
        """Recover from claim responses that cannot be decoded.

        Find the claimed jobs with a heartbeat, release them, and then claim one job at a time to isolate the bad job.
        That job is requeued like a job with an unknown task name.
        """
        found = await self._request("POST", f"/v1/sessions/{self._session}/heartbeat")
        untracked = [job for job in found["jobs"] if job["token"] not in self.held]
        log.error("cannot decode %d claimed jobs: %s", len(untracked), error)
        self.slots.report_error(error)
        is_isolated = all(claim.count + claim.prefetch == 1 for claim in claims.open)
        for job in untracked:
            outcome = self.slots.unsupported.outcome(f"its worker cannot read it: {headline(error)}") if is_isolated else ("release", {})
            await self._reporter.send(job["id"], job["token"], *outcome)
        self._single_claims = 2 * len(untracked) + 1
        for claim in list(claims.open):
            claims.finish(claim, 0)

    # ---- Reporting ----

    def _on_outcome(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        """Report a job's outcome. The job stays in the table until it is reported."""
        held.is_running = False
        if outcome is None or self.slots.free() > 0 or not self._reporter.would_queue(outcome[0]):  # see _refill()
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
        if outcome is None and held.is_loss_presumed:  # the cluster rejects the release if the loss was real
            outcome = "release", {}
        if outcome is None:
            self._unreported[held.token] = time.monotonic()
            self._forget(held.token)
        elif held.token in self.held:  # otherwise the shutdown has given up on the job
            if outcome[0] == "release" and self._engine.is_stopping():
                self.released.add(held.attempt.id)
            self._reporter.add(held.attempt.id, held.token, *outcome)

    def _on_reported(self, token: str, state: str | None) -> None:
        if state is None:
            self._unreported[token] = time.monotonic()
        if (held := self.held.get(token)) is not None and held.has_failed and state == "cancelled":
            log.warning("job %s (%s) was cancelled", held.attempt.id, held.attempt.worker)
        if held is not None and held.error is not None:
            hook = partial(self._engine.on_discard, held.attempt, held.error) if state == "discarded" else None
            self.slots.free_after(hook, partial(self._forget, token))
        else:
            self._forget(token)

    def _forget(self, token: str) -> None:
        self.held.pop(token, None)
        self._changed.set()
        if self._quiet:
            self._engine.changed.set()

    def _on_first_progress(self, token: str) -> None:
        self._engine.call(lambda: self._spawn(self._progress_loop(token)))

    async def _progress_loop(self, token: str) -> None:
        """Send the latest progress at regular intervals until the handler finishes."""
        while (held := self.held.get(token)) is not None and held.is_running:
            if held.progress.latest is not held.progress.sent:
                await self._send_progress(held)
            await asyncio.sleep(PROGRESS_INTERVAL)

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

    def on_watchdog(self, message: dict[str, Any]) -> None:
        """Handle one message from the watchdog. The reply lets the watchdog detect a blocked worker."""
        if "asked" in message:
            return self._leases.on_answer(message["asked"], message["renewed"])
        self.sync_watchdog()
        if not self._watchdog_ready:
            self._watchdog_ready = True
            self._changed.set()
        if "jobs" in message:
            self._reconcile(message["at"], message["jobs"])
            self._engine.apply_control(message["wish"])
            if "trouble" in message:
                self._warn("cluster", 5, "a request of the watchdog failed: %s", message["trouble"])
        elif "trouble" in message:
            self._warn("cluster", 5, "heartbeat failed: %s", message["trouble"])
        elif message.get("over") == self._session:
            self._lose_session()

    def sync_watchdog(self) -> None:
        """Send the pool's full state to the watchdog, so that no message depends on an earlier one."""
        self._heartbeat_interval = min([HEARTBEAT_MAX, self._engine.ttl_ms / 1000 / 3, *(held.lease / 3 for held in self.held.values())])
        self._engine.watchdog.send({
            "pool": self._index,
            "session": self._session if self.session_number else None,
            "number": self.session_number,
            "who": self._engine.identity,
            "headers": {**self._transport.settings.secret.headers(), **process_header.get()},
            "token_file": self._transport.settings.secret.file,
            "cluster": self._transport.settings.cluster.id,
            "every": self._heartbeat_interval,
            "ends": self._engine.is_stopping() and not self.held,
            "groups": list(self._engine.processes.leaders),
            "limits": [[held.token, held.limit_at + OVERDUE_TIME] for held in self.held.values() if held.limit_at is not None],
        })

    def _reconcile(self, at: float, jobs: list[dict[str, Any]]) -> None:
        """Reconcile a heartbeat's job list with the table. A claim may have raced with the heartbeat."""
        self._leases.renewed_at = at
        theirs = {job["token"]: job for job in jobs}
        for token, held in self.held.items():
            if token in theirs:
                if theirs[token]["cancel_requested"]:
                    held.attempt.stop("cancelled")
            elif held.since < at:
                held.lose("the lease expired")
        self._unreported = {token: ended for token, ended in self._unreported.items() if token in theirs or ended >= at}
        untracked = {token: self._untracked.get(token, self._claims.last) for token in theirs.keys() - self.held.keys()}
        if untracked.keys() - self._untracked.keys():  # a claim response may have been lost
            self._resend_claims()
        for token, last_claim in untracked.items():
            if token in self._untracked and not self._claims.has_open_up_to(last_claim):
                log.error("job %s: the cluster assigned it to this worker, but it is not running here", theirs[token]["id"])
                outcome = ("fail", {"reason": "the worker lost track of the job"}) if token in self._unreported else ("release", {})
                self._spawn(self._reporter.send(theirs[token]["id"], token, *outcome))
        self._untracked = untracked

    def _lose_session(self) -> None:
        self._session, self.session_number, self._untracked = None, 0, {}
        self._interrupt_claims()
        self._claims = Claims()
        self._changed.set()
        for held in self.held.values():
            held.lose("the worker's session expired")
        self.slots.release_unstarted()
