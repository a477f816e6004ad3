"""One pool of a worker: a session in one cluster, and the wiring of its claimer, leases, slots and reporter.

Only the engine's event loop touches these parts, so they need no locks. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from .. import errors
from .._base.logs import Throttled, log
from .._base.retries import PAUSE, PAUSE_MAX, is_transient
from .._base.secret import LastGood
from .._handler.outcome import Outcome
from .._producer.job import new_id
from .._producer.task import tasks
from .._transport.transport import JSON, Transport
from .claimer import Claimer
from .held import ClaimedJob
from .leases import Action, Leases
from .plan import PoolPlan
from .reporter import Reporter
from .session import process_header
from .slots import OVERDUE_TIME, Slots

if TYPE_CHECKING:
    from .engine import Engine

REQUEST_TIMEOUT = 4.0  # timeout per node for a retried claim and for all other requests
HEARTBEAT_MAX = 20.0  # maximum heartbeat interval
HEARTBEAT_RECOVERY = 0.25  # their interval while they look for the jobs of an undecodable claim
REJECTED_MAX = 60.0  # a standalone worker exits after its only cluster has rejected it for this long
CLOSE_TIMEOUT = 1.0  # timeout for closing the session at shutdown
CHECK_INTERVAL = 0.5  # between checks for expired leases; less than the time that a newly started job has left
DECLARE_INTERVAL = 1.0  # between checks for new tasks
ASK_INTERVAL = 0.1  # between questions to the watchdog about a lease that seems to have expired
UNANSWERED_MAX = 50  # a watchdog that ignores this many questions renews no leases either


class Pool:
    """Claims jobs, runs them and reports their outcomes. `index` identifies the pool to the watchdog."""

    def __init__(self, engine: Engine, index: int, plan: PoolPlan, prefetch: int) -> None:
        self._engine, self._index, self.plan, self.spawn = engine, index, plan, engine.spawn
        self.slots: Slots = Slots(engine.loop, plan.concurrency, prefetch, do=partial(engine.do, plan), on_error=engine.on_error,
                                  on_outcome=self._on_outcome, on_time_limits=self.sync_watchdog, on_hung=self._on_hung, on_delivered=self._refill)
        self.leases: Leases[ClaimedJob] = Leases()
        self._claimer = Claimer(self, prefetch)
        self._reporter = Reporter(lambda path, body, factor: self.request("POST", path, body, factor=factor), self.spawn, self._on_reported,
                                  is_busy=lambda: self.slots.free() < 0, carry=self._claimer.carry)
        settings = plan.client.transport.settings
        # Mark the URL as explicit (named), so that testing.node() does not redirect this transport.
        self._transport = Transport(replace(settings, secret=LastGood(settings.secret), named=True))
        self.changed: asyncio.Event = asyncio.Event()  # wakes the dispatcher
        self.released: set[str] = set()  # the ids of the jobs that were released during the shutdown
        self.session: str | None = None
        self.is_open = self._quiet = self._served = self._was_renewed = False
        self._declared: set[str] | None = None  # the tasks that the cluster has stored for the session
        self._unanswered = 0  # questions to the watchdog
        self._rejected_at: float | None = None
        self._heartbeat_interval = HEARTBEAT_MAX
        self._watchdog_ready = False  # whether the watchdog is renewing leases
        self._warn = Throttled().warn

    # ---- Lifecycle ----

    def start(self) -> None:
        _, origin, queues, concurrency, *_ = self.plan
        rule = ", by weight" if any("=" in queue for queue in queues) else ", in strict order"
        where = f" at {origin.nodes[0]}" if origin.is_named else ""
        log.info("serving queues %s%s with concurrency %d%s", ", ".join(queues), where, concurrency, rule if queues[1:] else "")
        self.spawn(self.forever(self._dispatch))
        self.spawn(self.forever(self._declare_again))
        self.spawn(self.forever(lambda: asyncio.sleep(self._check_leases(time.monotonic()))))

    def quiet(self) -> None:
        self._quiet = True
        self.review_claims()

    def review_claims(self) -> None:
        """Apply a change in whether the pool may claim jobs."""
        self.slots.release_unstarted()
        self.changed.set()
        self._claimer.resend()

    async def close(self) -> None:
        """Close the session, which requeues its jobs. The engine has already cancelled the pool's tasks."""
        if self.is_open:
            try:
                await self.request("DELETE", f"/v1/sessions/{self.session}", timeout=CLOSE_TIMEOUT)
                self.is_open = False
            except errors.Error as error:
                log.warning("cannot close the session; the watchdog will keep trying for a minute: %s", error)
        self.sync_watchdog()
        self.slots.threads.close()

    async def _open(self) -> None:
        """Open or renew the session, and declare the tasks, so that its claims skip the jobs of other tasks."""
        session, names = self.session, set(tasks)
        opened = await self.request("PUT", f"/v1/sessions/{session}", {**self._engine.identity, "tasks": list(names)}, headers=process_header.get())
        if session == self.session:
            self._declared = names if "tasks" in opened else None

    async def _declare_again(self) -> None:
        """Declare the tasks that were defined after the start, or that the cluster could not store before."""
        await asyncio.sleep(DECLARE_INTERVAL)
        is_due = self._was_renewed if self._declared is None else self._declared != set(tasks)  # a repeat must not revive an ended session
        self._was_renewed = False
        if is_due and self.is_open and not self.is_paused():
            await self._open()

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

    async def request(self, method: str, path: str, body: Any = None, *, timeout: float | None = None, factor: int = 1,
                      headers: dict[str, str] | None = None, **more: Any) -> Any:
        timeout = timeout or factor * REQUEST_TIMEOUT * min(len(self._transport.settings.nodes), 2)  # one of several nodes gets half
        headers = headers or (None if body is None else JSON)
        return await self._transport.ask(await self._transport.streams(), method, path, body, headers=headers, timeout=timeout, **more)

    # ---- From the claimer to the slots ----

    def is_paused(self) -> bool:
        return self._quiet or self._engine.is_stalled

    def may_claim(self) -> bool:
        return self.is_open and self._watchdog_ready and not self.is_paused()

    async def _dispatch(self) -> None:
        """Start a claim in the background if one is due, and otherwise wait for a change."""
        if not self.is_open:
            self.session = self.session or new_id()
            await self._open()
            self.is_open, self.plan = True, self._engine.assign(self._index, self.plan)
            self.sync_watchdog()
            self._engine.has_connected.set()
        self.slots.fill()
        if not self._claimer.begin():
            self.changed.clear()
            await self.changed.wait()
            if not self.is_open:
                await asyncio.sleep(PAUSE)

    def _refill(self) -> None:
        """Start waiting jobs without waking the dispatcher, which costs as much as a short job.

        If a claim or a report is due, the dispatcher starts them instead, so that a report goes out before a handler can crash.
        """
        if not self.changed.is_set() and not self._engine.is_stopping():
            self.slots.fill()

    def _on_hung(self) -> None:
        self.changed.set()  # the job's slot is free
        self._engine.check_hung()

    def accept(self, jobs: list[dict[str, Any]], sent_at: float, has_text_payloads: bool = False) -> None:
        """Hold the jobs of a claim that was sent at this time, and start them."""
        self._served, self._rejected_at = True, None
        self.changed.set()
        new = [ClaimedJob(job, sent_at, self._on_first_progress, has_text_payloads) for job in jobs]
        for held in new:
            self.leases.held[held.token] = held
            held.attempt.is_worker_stopping = self._engine.is_stopping
        if any(held.lease / 3 < self._heartbeat_interval for held in new):
            self.sync_watchdog()  # do this before a handler starts, because the handler may never release the GIL
        if self.is_paused():  # the response arrived after the worker stopped claiming
            for held in new:
                self._on_outcome(held, ("release", {}))
        else:
            self.slots.add(new, self._claimer.claims.reserved)

    # ---- From the slots to the reporter ----

    def _on_outcome(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        """Report a job's outcome. The job stays held until it is reported."""
        held.is_running = False
        is_dispatch_due = outcome is None or self.slots.free() > 0 or not self._reporter.would_queue(outcome[0])  # see _refill()
        if held.progress.latest is held.progress.sent:
            self._report(held, outcome)
        else:
            self.spawn(self._report_after_progress(held, outcome))
        if is_dispatch_due:  # the reporter then runs before the dispatcher, so its request can carry the claim for this slot
            self.changed.set()

    async def _report_after_progress(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        try:
            await self._reporter.send_progress(held)
        except Exception:
            log.exception("job %s: internal error in the worker", held.attempt.id)
        self._report(held, outcome)

    def _report(self, held: ClaimedJob, outcome: Outcome | None) -> None:
        if outcome is None and held.loss == "expired":  # the cluster rejects the release if the loss was real
            outcome = "release", {}
        if outcome is None:
            self._forget(held.token, is_stored=False)
        elif held.token in self.leases.held:  # otherwise the shutdown has given up on the job
            if outcome[0] == "release" and self._engine.is_stopping():
                self.released.add(held.attempt.id)
            self._reporter.add(held.attempt.id, held.token, *outcome)

    def _on_reported(self, token: str, state: str | None) -> None:
        if (held := self.leases.held.get(token)) is not None and held.has_failed and state == "cancelled":
            log.warning("job %s (%s) was cancelled", held.attempt.id, held.attempt.worker)
        if held is not None and held.error is not None:
            hook = partial(self._engine.on_discard, held.attempt, held.error) if state == "discarded" else None
            self.slots.free_after(hook, partial(self._forget, token, state is not None))
        else:
            self._forget(token, state is not None)

    def _forget(self, token: str, is_stored: bool) -> None:
        self.leases.forget(token, is_stored, time.monotonic())
        self.changed.set()
        if self._quiet:
            self._engine.changed.set()

    def _on_first_progress(self, token: str) -> None:
        self._engine.call(lambda: self.spawn(self._reporter.follow_progress(partial(self.leases.held.get, token))))

    # ---- Between the watchdog and the leases ----

    def on_watchdog(self, message: dict[str, Any]) -> None:
        """Handle one message from the watchdog. The reply lets the watchdog detect a blocked worker."""
        if "asked" in message:  # judge by the time of the question, because the answer may be old by now
            self.leases.renewed_at, self._unanswered = max(self.leases.renewed_at, message["renewed"]), 0
            return self._act(self.leases.check(message["asked"]), "no node responded before the lease expired")
        self.sync_watchdog()
        if not self._watchdog_ready:
            self._watchdog_ready = True
            self.changed.set()
        if "jobs" in message:
            self._was_renewed = True
            claims, listed = self._claimer.claims, {job["token"]: job["cancel_requested"] for job in message["jobs"]}
            actions = self.leases.heartbeat(message["at"], listed, claims.last, claims.oldest_open())
            self._act(actions, "the lease expired", {job["token"]: job["id"] for job in message["jobs"]})
            self._claimer.on_heartbeat()
            self._engine.apply_control(message["wish"])
        elif "trouble" in message:
            self._warn("cluster", 5, "heartbeat failed: %s", message["trouble"])
        elif "over" in message and message["over"] == self.session:
            self._lose_session()

    def sync_watchdog(self) -> None:
        """Send the pool's full state to the watchdog, so that no message depends on an earlier one."""
        longest = HEARTBEAT_RECOVERY if self._claimer.recovery else HEARTBEAT_MAX
        self._heartbeat_interval = min([longest, self._engine.ttl_ms / 1000 / 3, *(held.lease / 3 for held in self.leases.held.values())])
        self._engine.watchdog.send({
            "pool": self._index,
            "session": self.session if self.is_open else None,
            "headers": self._transport.settings.secret.headers(),
            "token_file": self._transport.settings.secret.file,
            "cluster": self._transport.settings.cluster.id,
            "every": self._heartbeat_interval,
            "ends": self._engine.is_stopping() and not self.leases.held,
            "groups": list(self._engine.processes.leaders),
            "limits": [[held.token, held.limit_at + OVERDUE_TIME] for held in self.leases.held.values() if held.limit_at is not None],
        })

    def _check_leases(self, now: float) -> float:
        """Return the time until the next check. A blocked worker misses renewals, so it asks the watchdog before it stops a handler."""
        if (left := self.leases.next_expiry() - now) > 0:
            return min(left, CHECK_INTERVAL)
        self._unanswered += 1
        if self._unanswered > UNANSWERED_MAX:
            self.on_watchdog({"asked": now, "renewed": 0.0})
        else:
            self._engine.watchdog.send({"pool": self._index, "asked": now})
        return ASK_INTERVAL

    def _lose_session(self) -> None:
        self.session, self.is_open = None, False
        self._claimer.abandon()
        self.changed.set()
        self._act(self.leases.lose_session(), "the worker's session expired")
        self.slots.release_unstarted()

    def _act(self, actions: list[Action], cause: str, ids: Mapping[str, str] = {}) -> None:
        """Carry out the actions of the leases, given the `cause` of any loss and the job ids of any untracked lease tokens."""
        for action in actions:
            match action:
                case "stop", token, "cancelled":
                    self.leases.held[token].attempt.stop("cancelled")
                case "stop", token, _ if (attempt := self.leases.held[token].attempt)._reason != "lost":
                    log.warning("job %s (%s) lost its lease and will be retried: %s", attempt.id, attempt.worker, cause)
                    attempt.stop("lost")
                case "release" | "fail" as verb, token:
                    log.error("job %s: the cluster assigned it to this worker, but it is not running here", ids[token])
                    self.spawn(self._reporter.send(ids[token], token, verb, {"reason": "the worker lost track of the job"} if verb == "fail" else {}))
                case ["resend"]:
                    self._claimer.resend()
