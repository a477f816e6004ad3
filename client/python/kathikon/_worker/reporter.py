"""Reports job outcomes and progress to the cluster. Completions and releases share bulk requests. Durations are in seconds."""
from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import Any, NamedTuple

from .. import errors
from .._base.logs import Throttled, log
from .._base.reason import REASON_BYTES, cut
from .._base.retries import PAUSE, PAUSE_MAX, should_resend
from .._handler.outcome import after_rejection
from .._transport.transport import UPLOAD_BYTES, encode
from .claimer import Carried
from .held import ClaimedJob

SENDERS_MAX = 2  # bulk requests in flight for each verb, apart from the one that carries a claim
ROWS_MAX = 256
BYTES_MAX = 1 << 20  # for the results in one request
CARRY_BYTES = 1 << 14  # only a smaller request carries a claim
TIMEOUT_FACTOR_MAX = 16
PROGRESS_INTERVAL = 0.5


class Report(NamedTuple):
    id: str
    token: str
    fields: dict[str, Any]


class Reporter:
    """Sends outcomes, and calls `on_reported` once an outcome needs no more retries. It receives the lease token, and
    the job's new state, or None if the outcome was not stored.

    Use it only from the engine's event loop. `post` sends a request with a multiple of the usual timeout, and `spawn` starts a task.
    While `is_busy` returns true, each verb has only one request in flight, because a request costs as much CPU time as several short jobs.
    `carry` may return a claim for the completions that leave now.
    """

    def __init__(self, post: Callable[[str, Any, int], Awaitable[Any]], spawn: Callable[[Coroutine[Any, Any, Any]], object],
                 on_reported: Callable[[str, str | None], None], is_busy: Callable[[], bool], carry: Callable[[], Carried | None]) -> None:
        self._post, self._spawn, self._on_reported, self._is_busy, self._carry = post, spawn, on_reported, is_busy, carry
        self._waiting: dict[str, deque[Report]] = {"complete": deque(), "release": deque()}
        self._senders = dict.fromkeys(self._waiting, 0)
        self._is_carrying = False
        self._warn = Throttled().warn

    def add(self, id: str, token: str, verb: str, fields: dict[str, Any]) -> None:
        """Report an outcome in the background."""
        if verb not in self._waiting:
            self._spawn(self.send(id, token, verb, fields))
            return
        self._waiting[verb].append(Report(id, token, fields))
        if not self.would_queue(verb):
            self._senders[verb] += 1
            self._spawn(self._drain(verb))

    def would_queue(self, verb: str) -> bool:
        """Return whether a report would have to wait for a request in flight."""
        return self._senders.get(verb, 0) >= self._senders_max()

    async def send(self, id: str, token: str, verb: str, fields: dict[str, Any]) -> None:
        """Report one outcome, retrying until a node responds. An invalid outcome is replaced with a simpler one, at most twice."""
        state = None
        try:
            state = await self._post_one(id, token, verb, fields)
        except errors.Error as error:
            log.warning("job %s: the outcome was not recorded: %s", id, error)
        finally:
            self._on_reported(token, state)

    async def follow_progress(self, find: Callable[[], ClaimedJob | None]) -> None:
        """Send a job's latest progress at regular intervals until its handler finishes."""
        while (held := find()) is not None and held.is_running:
            await self.send_progress(held)
            await asyncio.sleep(PROGRESS_INTERVAL)

    async def send_progress(self, held: ClaimedJob) -> None:
        if (latest := held.progress.latest) is not None and latest is not held.progress.sent:
            held.progress.sent = percent, note = latest
            try:
                await self._post(f"/v1/jobs/{held.attempt.id}/progress", {"token": held.token, "percent": percent, "note": cut(note, 255)}, 1)
            except (errors.Error, TypeError) as error:
                log.info("job %s: progress was not stored: %s", held.attempt.id, error)

    def _senders_max(self) -> int:
        return 1 if self._is_busy() else SENDERS_MAX

    async def _post_one(self, id: str, token: str, verb: str, fields: dict[str, Any], replacements: int = 2) -> str | None:
        """Return the job's new state."""
        if "reason" in fields:
            fields = {**fields, "reason": cut(fields["reason"], REASON_BYTES)}
        try:
            moved: dict[str, Any] = await self._post_patiently(f"job {id}", f"/v1/jobs/{id}/{verb}", {"token": token, **fields})
        except errors.Invalid as error:
            if not replacements:
                raise
            log.warning("job %s: the cluster rejected the outcome: %s", id, error)
            return await self._post_one(id, token, *after_rejection((verb, fields), str(error)), replacements - 1)
        return moved.get("state")

    async def _post_patiently(self, subject: str, path: str, body: Any) -> Any:
        pause, factor = PAUSE, 1
        while True:
            try:
                return await self._post(path, body, factor)
            except errors.Error as error:
                if not should_resend(error):
                    raise
                self._warn("report", 5, "%s: cannot report the outcome yet: %s", subject, error)
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_MAX)
            if isinstance(body, bytes) and len(body) > UPLOAD_BYTES:  # on a narrow link, the same timeout would expire forever
                factor = min(2 * factor, TIMEOUT_FACTOR_MAX)

    async def _drain(self, verb: str) -> None:
        """Send bulk requests until no report waits. A report that the cluster does not confirm is sent again alone."""
        try:
            while self._senders[verb] <= self._senders_max() and (reports := _take(self._waiting[verb])):
                for report, state in zip(reports, await self._post_bulk(verb, reports)):
                    if state:
                        self._on_reported(report.token, state)
                    else:
                        self._spawn(self.send(report.id, report.token, verb, report.fields))
        finally:
            self._senders[verb] -= 1

    async def _post_bulk(self, verb: str, reports: list[Report]) -> list[str | None]:
        """Return each job's new state, or None if the cluster did not confirm its report."""
        try:
            body = encode({"jobs": [{"id": id, "token": token, **fields} for id, token, fields in reports]}).encode()
            post = partial(self._post_patiently, f"{len(reports)} jobs", f"/v1/jobs/{verb}")
            may_carry = verb == "complete" and len(body) < CARRY_BYTES and not self._waiting[verb] and not self._is_carrying
            claim = self._carry() if may_carry else None
            rows = (await (self._post_with_claim(post, body, claim) if claim else post(body)))["jobs"]
            return [None if "status" in row else row["state"] for _, row in zip(reports, rows, strict=True)]
        except Exception:  # a single request shows which report is at fault
            return [None] * len(reports)

    async def _post_with_claim(self, post: Callable[[Any], Awaitable[Any]], body: bytes, claim: Carried) -> Any:
        """Send completions, with the claim in the first try. The request does not count as a sender, so no report waits for its jobs."""
        first = [b'%s,"claim":%s}' % (body[:-1], encode(claim.fields).encode())]

        def body_of_try() -> bytes:
            if first:
                return first.pop()
            claim.settle(None)
            return body

        self._is_carrying = True
        self._senders["complete"] -= 1
        try:
            response = await post(body_of_try)
            claim.settle(response.get("claim", {}).get("jobs"))
            return response
        except Exception:
            claim.settle(None)
            raise
        finally:
            self._is_carrying = False
            self._senders["complete"] += 1


def _take(waiting: deque[Report]) -> list[Report]:
    """Remove and return the reports for one request."""
    reports: list[Report] = []
    size = 0
    while waiting and len(reports) < ROWS_MAX and size < BYTES_MAX:
        reports.append(waiting.popleft())
        size += len(encode(reports[-1].fields).encode()) if reports[-1].fields else 0
    return reports
