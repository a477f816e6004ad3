"""Request retries and failover between nodes.

Every request is safe to resend, because the cluster detects repeats. It recognizes a create request by its id, a claim
by its sequence number, and an outcome by its lease token. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import json
import os
import random
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar
from urllib.parse import urlencode

from .. import errors
from .._base.logs import log
from .._base.process_local import ProcessLocal
from .._base.pydantic_codec import codecs
from .._base.settings import HTTP_PORT_OFFSET, Node, Settings
from .connections import Blocking, Pool, Streams, patched_sleep
from .http1 import Request, Response, Stale, Unanswered, Unreached, WrongPort, now
from .leader import Leader
from .nearest import Nearest, start_search
from .resolver import confirm_rejection, may_have_several_addresses
from .silence import Probes, Watch

T = TypeVar("T")
PAUSE = 0.05  # initial retry backoff; doubles up to PAUSE_MAX
PAUSE_MAX = 1.0
# How long to wait for a response before trying another node. The time doubles whenever all nodes have been tried.
RESPONSE_TIMEOUT = 4.0
NAME_TIME_MIN = 1.5  # with less time left, one try gets all of it, because it may have to dial several addresses of a name
UPLOAD_BYTES = 1 << 15  # a larger request is an upload, which may need most of its time on a slow link
NAME_UPLOAD_SHARE = 0.8  # an upload leaves the rest of its time for another address of the name
DOUBLINGS_MAX = 16  # keeps the backoff from overflowing a float during a long outage
TIMEOUT_MAX = 600.0  # the longest timeout that a node accepts
# The timeout sent to the node is this much shorter than the client's timeout, so that the node has time to report that
# the request had no effect.
TRANSIT_MARGIN = 0.5
PROBE_TIMEOUT = 2.0  # timeout for the probe of a silent node
LOGIN_ADVICE = "; the access token may be missing or wrong"  # a node delays its response to a failed login
UPLOAD_ADVICE = "; the request is large, so the link may be too slow: raise the timeout (KATHIKON_TIMEOUT)"
JSON = {"Content-Type": "application/json"}

# Encodes a value that is known to be JSON. For an application's values, use to_json().
encode = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode

transports: weakref.WeakSet[Transport] = weakref.WeakSet()  # all transports in this process


@dataclass
class Delivery:
    """Records whether a try of a request may have been applied without the client learning its result."""

    may_be_applied: bool = False


class RetryPolicy:
    """The retry policy for one request: backoff and per-try timeouts. It does no I/O and reads no clock."""

    def __init__(self, nodes: int, until: float, wait_until: float, rand: Callable[[], float]) -> None:
        self.nodes = nodes
        self.has_several_addresses = False  # whether the node's host name may lead to other nodes
        self.until = until
        self.wait_until = wait_until
        self.rand = rand
        self.failed = 0

    def wait(self, now: float) -> float:
        """Return the remaining long-poll time."""
        return max(0.0, self.wait_until - now)

    def response_timeout(self, now: float) -> float:
        """Return the response timeout, excluding long-poll time. It is short if there is another node to try."""
        left = self._left(now)
        if self._has_alternative(now):
            return min(left / 2, RESPONSE_TIMEOUT * 2.0 ** min(self.failed // self.nodes, DOUBLINGS_MAX), TIMEOUT_MAX)
        return min(left, TIMEOUT_MAX)

    def upload_timeout(self, now: float) -> float:
        """Return the timeout for an upload and its response. Probes detect a silent node, but not a silent address of a name."""
        return min(self._left(now) * (NAME_UPLOAD_SHARE if self.nodes == 1 and self._has_alternative(now) else 1), TIMEOUT_MAX)

    def _left(self, now: float) -> float:
        return max(self.until - max(now, self.wait_until), 0.001)

    def _has_alternative(self, now: float) -> bool:
        return self.nodes > 1 or (self.has_several_addresses and self._left(now) > NAME_TIME_MIN)

    def pause(self, now: float, retry_after: float) -> float | None:
        """Return the backoff before the next try, or None if time has run out.

        There is no backoff until every node has been tried.
        """
        rounds, position = divmod(self.failed, self.nodes)
        self.failed += 1
        pause = 0.0
        if position == self.nodes - 1:
            pause = max(min(PAUSE * 2 ** min(rounds, DOUBLINGS_MAX), PAUSE_MAX) * (0.5 + self.rand() / 2), min(retry_after, PAUSE_MAX))
        return pause if now + pause < self.until else None


def is_from_node(request: Request, response: Response) -> bool:
    """Return whether the response came from a node rather than a proxy. A node responds with JSON, except for backups,
    metrics and health checks. A 404 also needs the node's problem type, because a worker would give up its leases.
    """
    if response.status == 404 and request.method != "HEAD" and b"urn:kathikon:" not in response.body:
        return False
    is_other = not request.target.startswith("/v1/") or request.target.startswith("/v1/cluster/backup?")
    return response.is_json() or (response.status < 300 and is_other)


def rejection(response: Response) -> errors.Error:
    try:
        problem = response.content()
    except ValueError:
        problem = None
    return errors.from_response(response.status, problem if isinstance(problem, dict) else {"title": response.body[:200].decode("latin-1")})


def _with_times(method: str, path: str, query: Mapping[str, Any] | None, body: Any, timeout: float, wait: float | None) -> tuple[str, Any]:
    """Return the target and the body of a try, with the node's timeout and the long-poll time."""
    timeout_ms = round(max(timeout - TRANSIT_MARGIN, timeout / 2) * 1000)
    parameters = {**(query or {}), "timeout_ms": timeout_ms}
    if wait is not None and method == "GET":
        parameters["wait_ms"] = round(wait * 1000)
    elif wait is not None:
        body = to_json({**body, "wait_ms": round(wait * 1000)})
    return f"{path}?{urlencode(parameters)}" if len(parameters) > 1 else f"{path}?timeout_ms={timeout_ms}", body


def to_json(value: Any) -> bytes:
    """Encode compact JSON, as JavaScript does. Raises TypeError rather than silently converting a value to a string."""
    try:
        return _strict_json(value)
    except TypeError as error:
        job = value.get("job", value) if isinstance(value, dict) else None
        if isinstance(job, dict) and "worker" in job:
            error.args = (f"{error}{_culprit(job)}",)
        raise


def in_chunks(lines: Iterable[tuple[T, bytes]], count_max: int, bytes_max: int) -> Iterator[tuple[list[T], bytes]]:
    """Yield groups of items with their joined lines, within both limits. A line beyond `bytes_max` gets its own group."""
    group: list[T] = []
    text = bytearray()
    for item, line in lines:
        if len(group) == count_max or (group and len(text) + len(line) > bytes_max):
            yield group, bytes(text)
            group, text = [], bytearray()
        group.append(item)
        text += line
    if group:
        yield group, bytes(text)


def _culprit(job: dict[str, Any]) -> str:
    """Return the end of an error message, which names the job's first argument or option that is not JSON."""
    args = job["args"] if isinstance(job.get("args"), dict) else {}
    remedy = "annotate the parameter" if str(job["worker"]) in codecs else "use @task(..., pydantic=True)"
    for kind, values in ("argument", args), ("option", job):
        for name, value in values.items():
            try:
                _strict_json({name: value})
            except TypeError as error:
                is_convertible = values is args and not isinstance(error.__context__, (ValueError, RecursionError))  # unlike NaN or a cycle
                advice = f"; pass a JSON value, or {remedy}" if is_convertible else ""
                return f", in the {kind} {name!r} of task {job['worker']}{advice}"
    return ""


def _strict_json(value: Any) -> bytes:
    try:
        _check_keys(value)
        return encode(value).encode()
    except RecursionError:
        raise TypeError("not JSON serializable: the value contains itself or is nested too deeply") from None
    except ValueError as error:
        raise TypeError(f"not JSON serializable: {error}") from None


def _check_keys(value: Any) -> None:
    if isinstance(value, dict):
        for key, item in value.items():
            if not isinstance(key, str):
                raise TypeError(f"not JSON serializable: the key {key!r} is not a string")
            if not isinstance(item, (str, int)):
                _check_keys(item)
    elif isinstance(value, (list, tuple)):
        for item in value:
            _check_keys(item)


class _Connections:
    """A transport's pools and probes in one process."""

    def __init__(self, settings: Settings, sleep: Callable[[float], None], rand: Callable[[], float]) -> None:
        self.blocking = Blocking(settings, sleep)
        self.loops: dict[asyncio.AbstractEventLoop, Streams] = {}
        self.probes = Probes(partial(_responds, self.blocking))
        self.nearest = Nearest()
        self.leader = Leader(rand)

    def disown(self) -> None:
        """Close a child's copies of the blocking connections. Closing an async stream would remove it from the parent's loop."""
        self.blocking.close()


class Transport:
    """Sends requests to the cluster for any number of threads and event loops."""

    def __init__(
        self,
        settings: Settings,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = patched_sleep,
        rand: Callable[[], float] = random.random,
    ) -> None:
        self.settings = settings
        self._local = ProcessLocal(partial(_Connections, settings, sleep, rand), _Connections.disown)
        self._clock = clock
        self._rand = rand
        self._first = random.randrange(len(settings.nodes))  # the home node, which a call tries first unless it uses the leader
        transports.add(self)

    @property
    def blocking(self) -> Blocking:
        """The connection pool for this process's blocking callers."""
        return self._local.get().blocking

    async def streams(self) -> Streams:
        """Return the connection pool for the running event loop."""
        loop, loops = asyncio.get_running_loop(), self._local.get().loops
        if loop not in loops:
            for old in [old for old in list(loops) if old.is_closed()]:
                loops.pop(old, None)
            loops[loop] = await Streams(self.settings).open()
        return loops[loop]

    def close(self) -> None:
        """Close idle connections."""
        self.blocking.close()
        for loop, streams in list(self._local.get().loops.items()):
            try:
                loop.call_soon_threadsafe(streams.close)
            except RuntimeError:
                pass  # the loop has closed, and its connections with it

    def __del__(self) -> None:
        if hasattr(self, "_local"):  # a failed copy has no attributes
            self.close()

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
        delivery: Delivery | None = None,
    ) -> Any:
        """Send a request, with retries, and return the decoded response.

        `body` is a JSON value, raw bytes, or a function that returns the bytes for each try. `wait` is the long-poll time,
        which does not count toward `timeout`.
        """
        nodes, local = self.settings.nodes, self._local.get()
        if not (body is None or isinstance(body, bytes) or callable(body)):
            body, headers = body if wait else to_json(body), {**JSON, **(headers or {})}  # each try of a long poll has its own body
        start = self._clock()
        policy = RetryPolicy(len(nodes), start + wait + (self.settings.timeout if timeout is None else timeout), start + wait, self._rand)
        first = self._first % len(nodes)
        at = local.leader.start(first, start) % len(nodes)
        is_direct = at != first  # a try at the leader never changes the home
        delivery = delivery or Delivery()
        wrong: set[Node] = set()
        foreign: dict[Node, str] = {}  # the nodes that belong to another cluster, with that cluster's id
        last_error: errors.Error | None = None
        is_retry = has_moved = has_changed_token = False
        while True:
            moment = self._clock() if is_retry else start  # the first try gets the whole wait and the whole timeout
            is_retry = True
            policy.has_several_addresses = may_have_several_addresses(nodes[at])
            content = body() if callable(body) else body
            upload = policy.upload_timeout(moment) if isinstance(content, bytes) and len(content) > UPLOAD_BYTES else 0.0
            held, response_timeout = policy.wait(moment), policy.response_timeout(moment)
            target, content = _with_times(method, path, query, content, response_timeout, held if wait else None)
            # An upload can delay the probes of its own node, so probes move it only once.
            watch = Watch(local.probes, nodes, at, held > 0) if len(nodes) > 1 and not (upload and has_moved) else None
            retry_after = 0.0
            foreign.pop(nodes[at], None)
            token = self.settings.secret.headers()
            try:
                response = await self._try(pool, nodes[at], method, target, content, {**(headers or {}), **token}, held + response_timeout,
                                           upload, watch)
            except WrongPort as error:
                failure: errors.Error = errors.Invalid(str(error), field="url")
                wrong.add(nodes[at])
                if wrong.issuperset(nodes):
                    raise failure from None
            except Unreached as error:
                failure = errors.Unavailable(f"{nodes[at]}: {error}")
            except Unanswered as error:
                delivery.may_be_applied = True
                if isinstance(error, Stale) and self._clock() < policy.until:
                    continue
                is_silent = self.settings.cluster.id is None and self._clock() - moment >= held + response_timeout
                failure = errors.Unavailable(f"{nodes[at]}: {error}{LOGIN_ADVICE if is_silent else ''}")
            else:
                if response.status < 300:
                    self._note_success(local, response, len(nodes), at, is_direct, policy.failed > 0)
                    return response.content()
                failure = rejection(response)
                if failure.type == "cluster" and response.status == 421:
                    if (theirs := response.headers.get("kathikon-cluster")) and confirm_rejection(nodes[at], response.address, theirs):
                        foreign[nodes[at]] = theirs
                    if self._adopt(foreign) and self._clock() < policy.until:
                        continue
                elif response.status == 401 and not has_changed_token and self.settings.secret.has_replaced(token):
                    has_changed_token = True
                elif response.status not in (503, 504):
                    raise failure
                delivery.may_be_applied |= response.status == 504
                header = response.headers.get("retry-after", "")
                retry_after = float(header) if header.isdigit() else 0.0
            if last_error is None or self._clock() - moment < held + response_timeout:  # prefer an earlier error to a timeout
                last_error = failure
            has_moved |= watch is not None and watch.responsive is not None
            local.leader.forget(at, moment := self._clock())
            if is_direct:
                at, is_direct, pause = self._first % len(nodes), False, 0.0 if moment < policy.until else None
            else:
                failed, at = at, (at + 1) % len(nodes) if watch is None or watch.responsive is None else watch.responsive
                self._move(failed, at)  # the next call resumes there, even if this call runs out of time
                pause = policy.pause(moment, retry_after)
            if pause is None:
                if policy.failed >= len(nodes):  # the later nodes got little time, so the next call starts with one of them
                    self._first = (first + 1) % len(nodes)
                if delivery.may_be_applied and method != "GET":
                    raise errors.OutcomeUnknown(f"request timed out; last error: {last_error}{UPLOAD_ADVICE if upload else ''}", "unknown") from None
                raise errors.Unavailable(f"request timed out; last error: {last_error}", "unavailable") from None
            if pause:
                await pool.pause(pause)

    def _note_success(self, local: _Connections, response: Response, nodes: int, at: int, is_direct: bool, has_failed_over: bool) -> None:
        self.settings.cluster.id = response.headers.get("kathikon-cluster", self.settings.cluster.id)
        if response.is_unserved():
            local.leader.forget(at, self._clock())
            if not is_direct:
                self._first = (at + 1) % nodes
        elif has_failed_over:
            self._first = at
        elif nodes > 1:
            home = self._first % nodes
            local.nearest.on_success(self.settings, home, self._move)
            if local.leader.on_response(at, response.invites(), self._clock()):
                start_search(self.settings, home, local.leader)

    def _move(self, old: int, new: int) -> None:
        """Make later calls start at another node, unless the client has already left the old one."""
        if self._first == old:
            self._first = new

    def _adopt(self, foreign: dict[Node, str]) -> bool:
        """Switch to another cluster if all nodes belong to it, as after a restore. Return whether that is the case."""
        cluster, ids = self.settings.cluster, set(foreign.values())
        if foreign.keys() != set(self.settings.nodes) or len(ids) != 1:
            return False
        previous, cluster.id = cluster.id, ids.pop()
        if previous != cluster.id:
            log.warning("all nodes now belong to cluster %s instead of %s, so the cluster was restored or reinstalled; continuing with it",
                        cluster.id, previous)
        foreign.clear()
        return True

    async def _try(self, pool: Pool, node: Node, method: str, target: str, body: bytes | None, headers: Mapping[str, str],
                   seconds: float, upload: float = 0.0, watch: Watch | None = None) -> Response:
        """Send one try to one node."""
        sent = {**headers, **self.settings.cluster.headers()}
        if upload:
            sent["Kathikon-Timeout-Start"] = "body"
        request = Request(method, target, sent, body or b"", seconds, upload, watch)
        try:
            response = await pool.send(node, request)
        except Unreached as error:
            if isinstance(error.__cause__, ConnectionRefusedError) and node.client_port is not None:
                await self._check_client_port(pool, Node(node.host, node.client_port, node.tls))
            raise
        if not is_from_node(request, response):
            raise Unanswered(f"HTTP status {response.status} ({response.reason}) did not come from a node")
        if response.status != 421:
            self._local.get().probes.heard_at[node] = time.monotonic()
        return response

    async def _check_client_port(self, pool: Pool, given: Node) -> None:
        """After a refused connection, raise WrongPort if the port in KATHIKON_NODES is really the HTTP port."""
        try:
            await self._try(pool, given, "GET", "/healthz", None, self.settings.secret.headers(), 1.0)
        except (Unreached, Unanswered):
            return
        usual = given.port - HTTP_PORT_OFFSET
        raise WrongPort(f"{given} is a node's HTTP port; KATHIKON_NODES needs its client port ({usual} by default)")


def _responds(pool: Blocking, node: Node) -> bool:
    """Return whether a node of the client's cluster responds to a probe."""
    request = Request("GET", "/healthz", pool.settings.cluster.headers(), b"", PROBE_TIMEOUT)
    response = now(pool.send(node, request))
    return is_from_node(request, response) and response.status != 421


def _after_fork() -> None:
    """Close the child's copies of the parent's connections, even if the child never sends a request."""
    for transport in list(transports):
        transport._local.get()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(after_in_child=_after_fork)
