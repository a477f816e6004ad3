"""Sends and retries a pool's claims, and chooses their sizes and poll times. Durations are in seconds."""
from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from .. import errors
from .._base.logs import log
from .claims import Claim, Claims

if TYPE_CHECKING:
    from .pool import Pool

CLAIM_WAIT = 1.5  # a claim's long-poll time. The response may take as long again, so a hung node delays a claim by 3 s
EXTRA_WAIT = 0.5  # the long-poll time while other claims are open, because a node limits its long polls
PROMPT = 0.1  # if a claim was filled this quickly, completions may carry the next claim
OVERDUE = 0.3  # a carried claim that has no response after this time is repeated on its own route
RECOVERY_HEARTBEATS = 8  # after an undecodable claim, no claim starts until this many heartbeats have looked for its jobs
CLAIM_JOBS_MAX = 1000  # the cluster's limit on the jobs in one claim
SESSION_JOBS_MAX = 4096  # the cluster's limit on the jobs that one session holds
HELD_FACTOR = 4  # a pool holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes


class Carried(NamedTuple):
    """A claim for a request of completions. `settle` takes its jobs, or None after any trouble. Only the first call counts."""

    fields: dict[str, Any]
    settle: Callable[[list[dict[str, Any]] | None], None]


class Claimer:
    """Claims jobs for a pool's free slots, and passes them to `Pool.accept()`."""

    def __init__(self, pool: Pool, prefetch: int) -> None:
        self.claims = Claims()
        self._pool, self._prefetch = pool, pool.slots.prefetch
        self._held_max = min(HELD_FACTOR * (pool.plan.concurrency + prefetch), SESSION_JOBS_MAX)
        self._wait = CLAIM_WAIT  # at most half of the shortest lease so far, because a lease is counted from the start of its poll
        self.recovery = 0  # how many of the RECOVERY_HEARTBEATS remain
        self._is_prompt = False  # whether the latest claim was filled within PROMPT
        self._carried: dict[Claim, asyncio.TimerHandle] = {}  # the claim that is not settled yet, if any, with its timer

    def begin(self) -> bool:
        """Start a claim in the background if one is due, and return whether one was."""
        if claim := self._open_if_due():
            self._send(claim)
        return claim is not None

    def carry(self) -> Carried | None:
        """Return a claim for the completions that leave now, if one is due and jobs are likely to be waiting."""
        if not self._is_prompt or not self._pool.plan.queues or (claim := self._open_if_due()) is None:
            return None
        claim.was_carried, settle = True, partial(self._settle, claim, time.monotonic())
        self._carried[claim] = asyncio.get_running_loop().call_later(OVERDUE, settle, None)
        return Carried(self._fields(claim), settle)

    def on_heartbeat(self) -> None:
        if self.recovery:
            self.recovery -= 1
            self._pool.changed.set()

    def resend(self) -> None:
        for claim in self._interrupt():
            self._send(claim)
        for claim in list(self._carried):
            self._settle(claim, 0.0, None)

    def abandon(self) -> None:
        """Forget the claims of a lost session."""
        self._interrupt()
        self.claims, self._carried, self._is_prompt = Claims(), {}, False

    def _open_if_due(self) -> Claim | None:
        """Return a new claim if the pool may claim jobs, and has room for them."""
        room = min(self._held_max - len(self._pool.leases.held) - self.claims.reserved, CLAIM_JOBS_MAX)
        free = min(self._pool.slots.free() - self.claims.reserved, room)
        if free <= 0 or not self._pool.may_claim() or not self.claims.can_begin() or self.recovery:
            return None
        return self.claims.begin(free, min(self._prefetch.extra(), room - free))

    def _fields(self, claim: Claim) -> dict[str, Any]:
        fields = {"queues": self._pool.plan.queues, "count": claim.count, "session": self._pool.session, "number": claim.number}
        return {**fields, "prefetch": claim.prefetch} if claim.prefetch else fields

    def _send(self, claim: Claim) -> None:
        claim.sender = self._pool.spawn(self._pool.forever(partial(self._claim, claim)))

    def _interrupt(self) -> list[Claim]:
        """Abort the claims that wait for a response, and return them."""
        return [claim for claim in self.claims.open if claim.sender and claim.sender.cancel()]

    async def _claim(self, claim: Claim) -> bool:
        """Send a claim once, and return whether it needs no retry.

        A retry reuses the sequence number and count, so jobs from a lost or undecodable response are redelivered.
        """
        pool, queues = self._pool, self._pool.plan.queues
        if claim not in self.claims.open or not queues:
            return True
        fields = self._fields(claim)
        wait = 0.0 if pool.is_paused() or claim.was_carried else EXTRA_WAIT if claim.is_extra else self._wait
        sent_at = time.monotonic()
        try:
            jobs: list[dict[str, Any]] = (await pool.request("POST", "/v1/jobs/claim", fields, timeout=None if claim.is_retry else CLAIM_WAIT,
                                                             wait=wait, query={"payloads": "text"} if claim.wants_text else None))["jobs"]
        except errors.Error as error:
            claim.is_retry = True  # all nodes may be slow
            if isinstance(error, errors.Refused) and error._queue in pool.plan.optional:
                self._skip(error._queue)
                if pool.plan.queues != queues:
                    return False
            raise
        except Exception as error:  # the decoder can raise any exception
            if claim.wants_text:
                self._give_up(claim, error)
            claim.wants_text = True
            return False
        if claim in self.claims.open:
            self._accept(claim, jobs, sent_at)
        return True

    def _settle(self, claim: Claim, sent_at: float, jobs: list[dict[str, Any]] | None) -> None:
        """Accept the jobs of a carried claim. Without them, repeat the claim on its own route, and ignore any later response."""
        if (timer := self._carried.pop(claim, None)) is None:
            return
        timer.cancel()
        if jobs is None:
            self._is_prompt = False
            self._send(claim)
        else:
            self._accept(claim, jobs, sent_at)

    def _accept(self, claim: Claim, jobs: list[dict[str, Any]], sent_at: float) -> None:
        self._is_prompt = len(jobs) >= claim.count and time.monotonic() < sent_at + PROMPT
        self._prefetch.on_claimed(claim.prefetch, len(jobs) == claim.count + claim.prefetch)
        self.claims.finish(claim, len(jobs), self._prefetch.is_ample())
        for job in jobs:
            if job["lease_ms"] < 2000 * self._wait:
                self._wait = max(job["lease_ms"] / 2000, EXTRA_WAIT)
        self._pool.accept(jobs, sent_at, claim.wants_text)

    def _skip(self, name: str | None) -> None:
        """Stop serving an optional queue that the client may not claim from, because the cluster rejects the whole claim."""
        plan = self._pool.plan
        self._pool.plan = plan._replace(queues=[entry for entry in plan.queues if entry.partition("=")[0] != name])
        if self._pool.plan.queues != plan.queues:
            log.warning("not serving the queue %s at %s, because the client lacks the claim permission; if that queue has jobs, "
                        "grant the permission and restart the worker", name, plan.client.transport.settings.nodes[0])

    def _give_up(self, claim: Claim, error: Exception) -> None:
        """Close a claim whose response cannot be decoded. Quick heartbeats then release its jobs before their leases expire."""
        log.error("cannot decode the response to a claim: %s", error)
        self._pool.slots.report_error(error)
        self.claims.finish(claim, 0)
        self.recovery = RECOVERY_HEARTBEATS
        self._pool.sync_watchdog()
