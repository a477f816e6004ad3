"""Request retries and failover between nodes.

Every request is safe to resend, because the cluster detects repeats. It recognizes a create request by its id, a claim
by its sequence number, and an outcome by its lease token. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import json
import math
import os
import random
import time
import weakref
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any
from urllib.parse import urlencode

from . import errors
from .http1 import LIVENESS_INTERVAL, Response, Blocking, Request, Stale, Streams, Unanswered, Unreached, Pool, WrongPort, now
from .settings import HTTP_PORT_OFFSET, Node, Settings

PAUSE = 0.05  # initial retry backoff; doubles up to PAUSE_MAX
PAUSE_MAX = 1.0
# How long to wait for a response before trying another node. The time doubles whenever all nodes have been tried.
RESPONSE_TIMEOUT = 4.0
DOUBLINGS_MAX = 16  # keeps the backoff from overflowing a float during a long outage
TIMEOUT_MAX = 600.0  # the longest timeout that a node accepts
# The timeout sent to the node is this much shorter than the client's timeout, so that the node has time to report that
# the request had no effect.
TRANSIT_MARGIN = 0.5


class RetryPolicy:
    """The retry policy for one request: backoff and per-try timeouts. It does no I/O and reads no clock."""

    def __init__(self, nodes: int, until: float, wait_until: float, rand: Callable[[], float]) -> None:
        self.nodes = nodes
        self.until = until
        self.wait_until = wait_until
        self.rand = rand
        self.failed = 0

    def wait(self, now: float) -> float:
        """Return the remaining long-poll time."""
        return max(0.0, self.wait_until - now)

    def response_timeout(self, now: float) -> float:
        """Return the response timeout, excluding long-poll time. It is short if there is another node to try."""
        most = self.to_send(now)
        return most if self.nodes == 1 else min(most, RESPONSE_TIMEOUT * 2.0 ** min(self.failed // self.nodes, DOUBLINGS_MAX))

    def to_send(self, now: float) -> float:
        """Return the send timeout: the time remaining, or half of it if there is another node to try."""
        left = max(self.until - max(now, self.wait_until), 0.001)
        return min(left / 2 if self.nodes > 1 else left, TIMEOUT_MAX)

    def pause(self, now: float, retry_after: float) -> float | None:
        """Return the backoff before the next try, or None if time has run out.

        A Retry-After header is honored only after every node has been tried.
        """
        pause = min(PAUSE * 2 ** min(self.failed, DOUBLINGS_MAX), PAUSE_MAX) * (0.5 + self.rand() / 2)
        self.failed += 1
        if self.failed % self.nodes == 0:
            pause = max(pause, min(retry_after, PAUSE_MAX))
        return pause if now + pause < self.until else None


def is_from_node(target: str, response: Response) -> bool:
    """Return whether the response came from a node rather than a proxy. A node responds with JSON, except for backups,
    metrics and health checks.
    """
    is_other = not target.startswith("/v1/") or target.startswith("/v1/cluster/backup?")
    return response.is_json() or (response.status < 300 and is_other)


def rejection(response: Response) -> errors.Error:
    try:
        problem = response.content()
    except ValueError:
        problem = None
    return errors.from_response(response.status, problem if isinstance(problem, dict) else {"title": response.body[:200].decode("latin-1")})


def to_json(value: Any) -> bytes:
    """Encode compact JSON, as JavaScript does. Raises TypeError rather than silently converting a value to a string."""
    try:
        _check_keys(value)
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode()
    except RecursionError:
        raise TypeError("not JSON serializable: the value contains itself or is nested too deeply") from None
    except ValueError as error:
        raise TypeError(f"not JSON serializable: {error}") from None


def _check_keys(value: Any) -> None:
    if isinstance(value, dict):
        for key, item in value.items():
            if not isinstance(key, str):
                raise TypeError(f"not JSON serializable: the key {key!r} is not a string")
            _check_keys(item)
    elif isinstance(value, (list, tuple)):
        for item in value:
            _check_keys(item)


class Transport:
    """Sends requests to the cluster for any number of threads and event loops. It starts no threads."""

    def __init__(
        self,
        settings: Settings,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
        rand: Callable[[], float] = random.random,
    ) -> None:
        self.settings = settings
        self.blocking = Blocking(settings, sleep)
        self._loops: dict[asyncio.AbstractEventLoop, Streams] = {}
        self._clock = clock
        self._rand = rand
        self._first = random.randrange(len(settings.nodes))  # the node to try first; changes only on failure
        self._alive_at: dict[Node, float] = {}  # when each node last passed a liveness probe
        _transports.add(self)

    async def streams(self) -> Streams:
        """Return the connection pool for the running event loop."""
        loop = asyncio.get_running_loop()
        if loop not in self._loops:
            for old in [old for old in list(self._loops) if old.is_closed()]:
                self._loops.pop(old, None)
            self._loops[loop] = await Streams(self.settings).open()
        return self._loops[loop]

    def close(self) -> None:
        """Close idle connections."""
        self.blocking.close()
        for loop, streams in list(self._loops.items()):
            try:
                loop.call_soon_threadsafe(streams.close)
            except RuntimeError:
                pass  # the loop has closed, and its connections with it

    __del__ = close

    def call(self, method: str, path: str, body: Any = None, **more: Any) -> Any:
        """Send a request, blocking, and return the decoded response. See `ask()` for the arguments."""
        return now(self.ask(self.blocking, method, path, body, **more))

    async def ask(
        self,
        pool: Pool,
        method: str,
        path: str,
        body: Any = None,
        *,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        wait: float = 0.0,
    ) -> Any:
        """Send a request, with retries, and return the decoded response.

        `body` is a JSON value or raw bytes. `wait` is the long-poll time, which does not count toward `timeout`.
        """
        nodes = self.settings.nodes
        start = self._clock()
        policy = RetryPolicy(len(nodes), start + wait + (self.settings.timeout if timeout is None else timeout), start + wait, self._rand)
        at = self._first % len(nodes)
        done = "no"
        wrong: set[Node] = set()
        last_error: errors.Error | None = None
        while True:
            moment = self._clock()
            held, response_timeout = policy.wait(moment), policy.response_timeout(moment)
            parameters = {**(query or {}), "timeout_ms": round(max(response_timeout - TRANSIT_MARGIN, response_timeout / 2) * 1000)}
            content = body
            if wait and method == "GET":
                parameters["wait_ms"] = round(held * 1000)
            elif wait:
                content = {**body, "wait_ms": round(held * 1000)}
            retry_after = 0.0
            try:
                target = f"{path}?{urlencode(parameters)}"
                response = await self._try(pool, nodes[at], method, target, content, headers, held + response_timeout, policy.to_send(moment))
            except WrongPort as error:
                failure: errors.Error = errors.Invalid(str(error), field="url")
                wrong.add(nodes[at])
                if wrong.issuperset(nodes):
                    raise failure from None
            except Unreached as error:
                failure = errors.Unavailable(f"{nodes[at]}: {error}")
            except Unanswered as error:
                done = "maybe"
                if isinstance(error, Stale) and self._clock() < policy.until:
                    continue
                failure = errors.Unavailable(f"{nodes[at]}: {error}")
            else:
                if response.status < 300:
                    self._first = at
                    return response.content()
                failure = rejection(response)
                if response.status not in (503, 504):
                    raise failure
                if response.status == 504:
                    done = "maybe"
                header = response.headers.get("retry-after", "")
                retry_after = float(header) if header.isdigit() else 0.0
            if last_error is None or self._clock() - moment < held + response_timeout:  # prefer an earlier error to a timeout
                last_error = failure
            pause = policy.pause(self._clock(), retry_after)
            if pause is None:
                if done == "maybe" and method != "GET":
                    raise errors.OutcomeUnknown(f"request timed out; last error: {last_error}", "unknown") from None
                raise errors.Unavailable(f"request timed out; last error: {last_error}", "unavailable") from None
            await pool.pause(pause)
            at = (at + 1) % len(nodes)

    async def _try(self, pool: Pool, node: Node, method: str, target: str, body: Any, headers: Mapping[str, str] | None,
                   seconds: float, to_send: float = 0.0) -> Response:
        """Send one try to one node. If the wait is long and there are other nodes, probe this node periodically."""
        sent = {**(headers or {}), **self.settings.secret.headers()}
        if body is not None and not isinstance(body, bytes):
            body = to_json(body)
            sent.setdefault("Content-Type", "application/json")
        needs_probes = seconds > RESPONSE_TIMEOUT and len(self.settings.nodes) > 1 and target != "/healthz"
        is_alive = partial(self._is_alive, pool, node) if needs_probes else None
        try:
            response = await pool.send(node, Request(method, target, sent, body or b"", seconds, max(seconds, to_send), is_alive))
        except Unreached as error:
            if isinstance(error.__cause__, ConnectionRefusedError) and node.client_port is not None:
                await self._check_client_port(pool, Node(node.host, node.client_port, node.tls))
            raise
        if not is_from_node(target, response):
            raise Unanswered(f"HTTP status {response.status} ({response.reason}) did not come from a node")
        return response

    async def _is_alive(self, pool: Pool, node: Node) -> bool:
        """Return whether the node responds to a probe. All waiting calls share a successful result for one second."""
        if self._clock() - self._alive_at.get(node, -math.inf) >= LIVENESS_INTERVAL:
            try:
                await self._try(pool, node, "GET", "/healthz", None, None, 2 * LIVENESS_INTERVAL)
            except (Unreached, Unanswered):
                return False
            self._alive_at[node] = self._clock()
        return True

    async def _check_client_port(self, pool: Pool, given: Node) -> None:
        """After a refused connection, raise WrongPort if the port in KATHIKON_NODES is really the HTTP port."""
        try:
            await self._try(pool, given, "GET", "/healthz", None, None, 1.0)
        except (Unreached, Unanswered):
            return
        usual = given.port - HTTP_PORT_OFFSET
        raise WrongPort(f"{given} is a node's HTTP port; KATHIKON_NODES needs its client port ({usual} by default)")


_transports: weakref.WeakSet[Transport] = weakref.WeakSet()


def all_transports() -> list[Transport]:
    """Return all transports in this process."""
    return list(_transports)


def _after_fork() -> None:
    """Close the child's copies of the parent's blocking connections. Async pools belong to the parent's loops."""
    for transport in all_transports():
        transport.blocking.close()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_after_fork)
