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
from .http1 import LISTEN, Answer, Blocking, Request, Streams, Unanswered, Unreached, Way, WrongPort, now
from .settings import ABOVE_CLIENT_PORT, Node, Settings

PAUSE = 0.05  # initial retry backoff; doubles up to PAUSE_MAX
PAUSE_MAX = 1.0
SILENCE = 4.0  # response timeout before trying another node; doubles after each round of all nodes
LONGEST = 600.0  # the longest timeout that a node accepts
FOR_THE_WAY = 0.5  # the node's timeout is this much shorter than ours, so it can still report that nothing was applied


class Tries:
    """The retry policy for one request: backoff and per-try timeouts. It does no I/O and reads no clock."""

    def __init__(self, nodes: int, until: float, wait_until: float, chance: Callable[[], float]) -> None:
        self.nodes = nodes
        self.until = until
        self.wait_until = wait_until
        self.chance = chance
        self.failed = 0

    def wait(self, now: float) -> float:
        """Return the remaining long-poll time."""
        return max(0.0, self.wait_until - now)

    def patience(self, now: float) -> float:
        """Return the response timeout, excluding long-poll time. It is short if there is another node to try."""
        most = self.to_send(now)
        return most if self.nodes == 1 else min(most, SILENCE * 2.0 ** (self.failed // self.nodes))

    def to_send(self, now: float) -> float:
        """Return the send timeout: the time remaining, or half of it if there is another node to try."""
        left = max(self.until - max(now, self.wait_until), 0.001)
        return min(left / 2 if self.nodes > 1 else left, LONGEST)

    def pause(self, now: float, retry_after: float) -> float | None:
        """Return the backoff before the next try, or None if time has run out.

        Retry-After applies only after each full round of nodes.
        """
        pause = min(PAUSE * 2**self.failed, PAUSE_MAX) * (0.5 + self.chance() / 2)
        self.failed += 1
        if self.failed % self.nodes == 0:
            pause = max(pause, min(retry_after, PAUSE_MAX))
        return pause if now + pause < self.until else None


def is_of_a_node(target: str, answer: Answer) -> bool:
    """Return whether the response came from a node rather than a proxy. Only backups, metrics and probes are not JSON."""
    is_other = not target.startswith("/v1/") or target.startswith("/v1/cluster/backup?")
    return answer.is_json() or (answer.status < 300 and is_other)


def refusal(answer: Answer) -> errors.Error:
    try:
        problem = answer.content()
    except ValueError:
        problem = None
    return errors.from_answer(answer.status, problem if isinstance(problem, dict) else {"title": answer.body[:200].decode("latin-1")})


def to_json(value: Any) -> bytes:
    """Encode compact JSON, as JavaScript does. Raises TypeError rather than silently converting a value to a string."""
    _check_keys(value)
    try:
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode()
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
        chance: Callable[[], float] = random.random,
    ) -> None:
        self.settings = settings
        self.blocking = Blocking(settings, sleep)
        self._loops: dict[asyncio.AbstractEventLoop, Streams] = {}
        self._clock = clock
        self._chance = chance
        self._first = random.randrange(len(settings.nodes))  # the node to try first; changes only on failure
        self._heard: dict[Node, float] = {}  # when each node last passed a liveness probe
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
        way: Way,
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
        tries = Tries(len(nodes), start + wait + (self.settings.timeout if timeout is None else timeout), start + wait, self._chance)
        at = self._first % len(nodes)
        done = "no"
        wrong: set[Node] = set()
        heard: errors.Error | None = None
        while True:
            moment = self._clock()
            held, patience = tries.wait(moment), tries.patience(moment)
            asked = {**(query or {}), "timeout_ms": round(max(patience - FOR_THE_WAY, patience / 2) * 1000)}
            content = body
            if wait and method == "GET":
                asked["wait_ms"] = round(held * 1000)
            elif wait:
                content = {**body, "wait_ms": round(held * 1000)}
            retry_after = 0.0
            try:
                target = f"{path}?{urlencode(asked)}"
                answer = await self._try(way, nodes[at], method, target, content, headers, held + patience, tries.to_send(moment))
            except WrongPort as error:
                trouble: errors.Error = errors.Invalid(str(error), field="url")
                wrong.add(nodes[at])
                if wrong.issuperset(nodes):
                    raise trouble from None
            except Unreached as error:
                trouble = errors.Unavailable(f"{nodes[at]}: {error}")
            except Unanswered as error:
                done = "maybe"
                trouble = errors.Unavailable(f"{nodes[at]}: {error}")
            else:
                if answer.status < 300:
                    self._first = at
                    return answer.content()
                trouble = refusal(answer)
                if answer.status not in (503, 504):
                    raise trouble
                if answer.status == 504:
                    done = "maybe"
                wish = answer.headers.get("retry-after", "")
                retry_after = float(wish) if wish.isdigit() else 0.0
            if heard is None or self._clock() - moment < held + patience:  # prefer an earlier error to a timeout
                heard = trouble
            pause = tries.pause(self._clock(), retry_after)
            if pause is None:
                if done == "maybe" and method != "GET":
                    raise errors.OutcomeUnknown(f"request timed out; last error: {heard}", "unknown") from None
                raise errors.Unavailable(f"request timed out; last error: {heard}", "unavailable") from None
            await way.pause(pause)
            at = (at + 1) % len(nodes)

    async def _try(self, way: Way, node: Node, method: str, target: str, body: Any, headers: Mapping[str, str] | None,
                   seconds: float, to_send: float = 0.0) -> Answer:
        """Send one try to one node. If the wait is long and there are other nodes, probe this node periodically."""
        sent = {**(headers or {}), **self.settings.secret.headers()}
        if body is not None and not isinstance(body, bytes):
            body = to_json(body)
            sent.setdefault("Content-Type", "application/json")
        lives = partial(self._lives, way, node) if seconds > SILENCE and len(self.settings.nodes) > 1 else None
        try:
            answer = await way.send(node, Request(method, target, sent, body or b"", seconds, max(seconds, to_send), lives))
        except Unreached as error:
            if isinstance(error.__cause__, ConnectionRefusedError) and node.client_port is not None:
                await self._check_client_port(way, Node(node.host, node.client_port, node.tls))
            raise
        if not is_of_a_node(target, answer):
            raise Unanswered(f"HTTP status {answer.status} ({answer.reason}) did not come from a node")
        return answer

    async def _lives(self, way: Way, node: Node) -> bool:
        """Return whether the node responds to a probe. All waiting calls share a successful result for one second."""
        if self._clock() - self._heard.get(node, -math.inf) >= LISTEN:
            try:
                await self._try(way, node, "GET", "/healthz", None, None, 2 * LISTEN)
            except (Unreached, Unanswered):
                return False
            self._heard[node] = self._clock()
        return True

    async def _check_client_port(self, way: Way, given: Node) -> None:
        """After a refused connection, raise WrongPort if the port in KATHIKON_NODES is really the HTTP port."""
        try:
            await self._try(way, given, "GET", "/healthz", None, None, 1.0)
        except (Unreached, Unanswered):
            return
        usual = given.port - ABOVE_CLIENT_PORT
        raise WrongPort(f"{given} is a node's HTTP port; KATHIKON_NODES needs its client port ({usual} by default)")


_transports: weakref.WeakSet[Transport] = weakref.WeakSet()


def all_transports() -> list[Transport]:
    """Return all transports in this process."""
    return list(_transports)


def _after_fork() -> None:
    """Close the child's copies of the parent's blocking connections. Async pools belong to the parent's loops."""
    for transport in all_transports():
        transport.blocking.close()


os.register_at_fork(after_in_child=_after_fork)
