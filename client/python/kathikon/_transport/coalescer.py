"""Request coalescing: concurrent enqueues share a bulk request.

An enqueue is sent at once unless other requests are in flight. In that case it joins a group, whose first caller sends
the request for all of them. A job that gets no final response that way is sent alone. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import threading
import time
from functools import partial
from typing import Any

from .. import errors
from .connections import Pool, Signal
from .transport import JSON, Delivery, Transport

FLIGHTS_MAX = 2  # requests in flight
SLOW = 0.05  # an older request does not count toward FLIGHTS_MAX, so this is also the longest wait for a turn
HOLD = 0.001  # the wait for each request in flight, so a stalled cluster gets new connections ever more slowly
ROWS_MAX = 256
BYTES_MAX = 1 << 20


class Row:
    """One caller's job in a group."""

    def __init__(self, body: bytes, signal: Signal) -> None:
        self.body = body
        self.signal = signal
        self.may_be_stored = False
        self.is_awaited = True
        self.response: dict[str, Any] | errors.Error | None = None  # None if the caller must send the job alone


class Group:
    """The rows of one request. The caller of the first row sends the request."""

    def __init__(self, first: Row) -> None:
        self.rows = [first]
        self.size = len(first.body)


class Coalescer:
    """Coalesces the enqueues of one connection pool, which all have the same access token and timeout."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # guards _waiting, its groups, and _flights
        self._waiting: list[Group] = []
        self._flights: dict[Group, float] = {}  # when each request in flight started
        self._callers: set[object] = set()

    async def enqueue(self, transport: Transport, pool: Pool, body: bytes) -> Any:
        """Enqueue an encoded job. The response and the errors are those of `POST /v1/jobs`."""
        caller, started = pool.caller(), time.monotonic()
        if caller in self._callers:  # a signal handler must not wait for the call that it interrupted
            return await transport.ask(pool, "POST", "/v1/jobs", body, headers=JSON)
        row = Row(body, pool.signal())
        own = Group(row)
        try:
            self._callers.add(caller)
            group = self._join(own)
            if group is own:
                await self._lead(transport, pool, group)
            else:
                await self._follow(group, row, transport.settings.timeout + 2 * SLOW)
        except (asyncio.CancelledError, GeneratorExit):  # these arrive only at an await, and a shielded request continues
            raise
        except BaseException:  # a signal handler can raise anywhere, even before or during the usual cleanup
            row.is_awaited = False
            self._finish(own)
            raise
        finally:
            self._callers.discard(caller)
        if isinstance(row.response, errors.Error):
            raise row.response
        if row.response is not None:
            return row.response
        left = max(0.0, started + transport.settings.timeout - time.monotonic())
        return await transport.ask(pool, "POST", "/v1/jobs", body, headers=JSON, timeout=left, delivery=Delivery(row.may_be_stored))

    def _join(self, own: Group) -> Group:
        """Add the caller's row to the newest waiting group, or else queue the caller's own group. Return the row's group."""
        with self._lock:
            group = self._waiting[-1] if self._waiting else None
            if group is None or len(group.rows) == ROWS_MAX or group.size + own.size > BYTES_MAX:
                group = own
                self._waiting.append(group)
            else:
                group.size += own.size
                group.rows += own.rows
            self._start_next()
        return group

    def _start_next(self) -> None:
        """Give the oldest group its turn if there is room for another request. The caller holds the lock."""
        recent = time.monotonic() - SLOW
        if self._waiting and sum(started > recent for started in self._flights.values()) < FLIGHTS_MAX:
            group = self._waiting[0]
            self._start(group)
            group.rows[0].signal.set()

    def _start(self, group: Group) -> None:
        if group in self._waiting:
            self._waiting.remove(group)
            self._flights[group] = time.monotonic()

    async def _follow(self, group: Group, row: Row, seconds: float) -> None:
        try:
            if not await row.signal.wait(seconds):
                row.may_be_stored = True  # the group's first caller is stalled, and may still send the job
        finally:
            if row.response is None:  # the caller was cancelled, or has run out of time
                row.is_awaited = False
                with self._lock:
                    if group in self._waiting:
                        group.rows.remove(row)

    async def _lead(self, transport: Transport, pool: Pool, group: Group) -> None:
        first, is_handed_over = group.rows[0], False
        try:
            if group not in self._flights and not await first.signal.wait(min(HOLD * len(self._flights), SLOW)):
                with self._lock:
                    self._start(group)
            if len(group.rows) == 1:
                first.response = await transport.ask(pool, "POST", "/v1/jobs", first.body, headers=JSON)
            else:  # if this caller's cancellation ended the request, the others would resend their jobs and get "exists"
                is_handed_over = True
                await pool.shielded(self._send(transport, pool, group.rows), partial(self._finish, group))
        finally:
            first.is_awaited = False
            if not is_handed_over:
                self._finish(group)

    def _finish(self, group: Group) -> None:
        """End the group's turn and wake its other callers. It is safe to repeat, and for a group that was never queued."""
        with self._lock:
            self._start(group)  # closes the group if its first caller was cancelled before its turn
            self._flights.pop(group, None)
            self._start_next()
        for row in group.rows[1:]:
            row.signal.set()

    async def _send(self, transport: Transport, pool: Pool, rows: list[Row]) -> None:
        def body() -> bytes:
            """Leave out the jobs whose callers have given up, so that a retry does not store them much later."""
            nonlocal rows
            rows = [row for row in rows if row.is_awaited]
            return b'{"jobs":[%b]}' % b",".join(row.body for row in rows)

        delivery = Delivery()
        for row in rows:
            row.may_be_stored = True  # this stays true if the request is interrupted
        try:
            responses = (await transport.ask(pool, "POST", "/v1/jobs/enqueue", body, headers=JSON, delivery=delivery))["jobs"]
        except errors.Error as error:
            for row in rows:
                row.may_be_stored = delivery.may_be_applied
                if not error.status:  # no node responded in time. Each caller gets a copy, to which it attaches its job
                    row.response = type(error)(str(error), error.type, field=error.field)
            return
        for row, response in zip(rows, responses):
            status = response.get("status")
            row.may_be_stored = delivery.may_be_applied or status == 504
            if status not in (503, 504):
                row.response = response if status is None else errors.from_response(status, response)
