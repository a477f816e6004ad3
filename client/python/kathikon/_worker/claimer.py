"""Sends and retries a pool's claims, and chooses their sizes and poll times. Durations are in seconds."""
from __future__ import annotations

import time
from functools import partial
from typing import TYPE_CHECKING, Any

from .. import errors
from .._base.logs import log
from .claims import Claim, Claims

if TYPE_CHECKING:
    from .pool import Pool

CLAIM_WAIT = 1.5  # a claim's long-poll time. The response may take as long again, so a hung node delays a claim by 3 s
EXTRA_WAIT = 0.5  # the long-poll time while other claims are open, because a node limits its long polls
RECOVERY_HEARTBEATS = 8  # after an undecodable claim, no claim starts until this many heartbeats have looked for its jobs
CLAIM_JOBS_MAX = 1000  # the cluster's limit on the jobs in one claim
SESSION_JOBS_MAX = 4096  # the cluster's limit on the jobs that one session holds
HELD_FACTOR = 4  # a pool holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes


class Claimer:
    """Claims jobs for a pool's free slots, and passes them to `Pool.accept()`."""

    def __init__(self, pool: Pool, prefetch: int) -> None:
        self.claims = Claims()
        self._pool, self._prefetch = pool, pool.slots.prefetch
        self._held_max = min(HELD_FACTOR * (pool.plan.concurrency + prefetch), SESSION_JOBS_MAX)
        self._wait = CLAIM_WAIT  # at most half of the shortest lease so far, because a lease is counted from the start of its poll
        self.recovery = 0  # how many of the RECOVERY_HEARTBEATS remain

    def begin(self) -> bool:
        """Start a claim in the background if there is room for its jobs, and return whether there was."""
        room = min(self._held_max - len(self._pool.leases.held) - self.claims.reserved, CLAIM_JOBS_MAX)
        free = min(self._pool.slots.free() - self.claims.reserved, room)
        if is_due := free > 0 and self.claims.can_begin() and not self.recovery:
            self._send(self.claims.begin(free, min(self._prefetch.extra(), room - free)))
        return is_due

    def on_heartbeat(self) -> None:
        if self.recovery:
            self.recovery -= 1
            self._pool.changed.set()

    def resend(self) -> None:
        for claim in self._interrupt():
            self._send(claim)

    def abandon(self) -> None:
        """Forget the claims of a lost session."""
        self._interrupt()
        self.claims = Claims()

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
        fields = {"queues": queues, "count": claim.count, "session": pool.session, "number": claim.number}
        if claim.prefetch:
            fields["prefetch"] = claim.prefetch
        wait = 0.0 if pool.is_paused() else EXTRA_WAIT if claim.is_extra else self._wait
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
            self._prefetch.on_claimed(claim.prefetch, len(jobs) == claim.count + claim.prefetch)
            self.claims.finish(claim, len(jobs), self._prefetch.is_ample())
            for job in jobs:
                if job["lease_ms"] < 2000 * self._wait:
                    self._wait = max(job["lease_ms"] / 2000, EXTRA_WAIT)
            pool.accept(jobs, sent_at, claim.wants_text)
        return True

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
