"""Connection pools, for blocking callers and for event loops. Durations are in seconds."""
from __future__ import annotations

import asyncio
import contextlib
import math
import os
import threading
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from .._base.settings import Node, Settings
from .http1 import Request, Response, Stale, Unanswered, Unreached, exchange, watched
from .resolver import Lookup, look_up, may_have_several_addresses
from .silence import Silent, Watch
from .streams import AsyncSignal, AsyncStream, BlockingStream, Stream

if TYPE_CHECKING:
    from .coalescer import Coalescer

R = TypeVar("R")
IDLE_MAX = 256  # maximum idle connections per node
IDLE_TIMEOUT = 30.0  # shorter than the idle timeouts of nodes and of most proxies
FRESH_TIMEOUT = 2.0  # the idle timeout for an upload or a single node, whose try leaves no time to recover from a dead connection
PROBE_TIMEOUT = 4.0  # timeout for the probe that checks for plain HTTP
LOOKUP_POLL = 0.002  # interval between checks of a pending DNS lookup


class ThreadSignal:
    """Wakes one waiting thread, once. It is much cheaper than a threading.Event."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lock.acquire()

    def set(self) -> None:
        try:
            self._lock.release()
        except RuntimeError:  # the signal is already set
            pass

    async def wait(self, seconds: float) -> bool:
        """Return whether the signal was set in time."""
        return self._lock.acquire(timeout=min(seconds, threading.TIMEOUT_MAX))


Signal = ThreadSignal | AsyncSignal


class Pool:
    """A thread-safe connection pool. Subclasses provide blocking or async I/O."""

    signal: type[Signal]
    _stream: type[Stream]

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.coalescer: Coalescer | None = None  # the client creates it for its first enqueue
        self.long_polls: list[Signal] = []  # the two lines of waits.py
        self.short_polls: list[Signal] = []
        self._failed_at: dict[Node, dict[Any, float]] = {}  # when each address of a node's host name last failed
        self._idle: dict[Node, list[tuple[Stream, float]]] = {}  # with the time of the last response
        # Nodes known to use plain HTTP. Only these nodes get the access token without TLS.
        self._plain_http: set[Node] = set()

    async def pause(self, seconds: float) -> None:
        raise NotImplementedError

    async def offload(self, call: Callable[..., R], *arguments: Any) -> R:
        """Call a function that blocks on disk I/O without blocking the event loop."""
        return call(*arguments)

    async def shielded(self, work: Awaitable[None], on_end: Callable[[], None]) -> None:
        """Run `work` and then call `on_end`. On an event loop, the work continues if the calling task is cancelled."""
        try:
            await work
        finally:
            on_end()

    def caller(self) -> object:
        """Return a value that identifies the calling thread or task."""
        raise NotImplementedError

    def close(self) -> None:
        self._plain_http.clear()
        for idle in list(self._idle.values()):
            _close_all(idle)

    async def send(self, node: Node, request: Request) -> Response:
        """Send a request and return the response. If a pooled connection fails, retry a GET and raise Stale for a write."""
        idle = self._idle.setdefault(node, [])
        idle_timeout = FRESH_TIMEOUT if request.upload or len(self.settings.nodes) == 1 else IDLE_TIMEOUT
        while True:
            needs_probe = "Authorization" in request.headers and not node.tls and node not in self._plain_http
            if needs_probe:
                await self._probe_plain_http(node, min(request.seconds, PROBE_TIMEOUT), request.watch)
            try:
                (stream, used_at), pooled = idle.pop(), not needs_probe  # the probe's connection cannot be stale
            except IndexError:
                stream, pooled = await self._connect(node, request.seconds, request.watch), False
            reusable = False
            try:
                if pooled and (time.monotonic() - used_at > idle_timeout or stream.is_closed()):
                    continue
                response = await exchange(stream, node, request)
                # The name may have moved, or this address may be cut off from the leader. The next connection repeats the lookup.
                if response.status == 421 or (response.is_unserved() and may_have_several_addresses(node)):
                    self._abandon(node, stream)
                    return response._replace(address=stream.address)
                reusable = response.headers.get("connection", "").lower() != "close" and len(idle) < IDLE_MAX
                return response
            except ConnectionError as error:
                if not pooled:
                    raise Unanswered(str(error)) from None
                if request.method != "GET":
                    raise Stale(str(error)) from None
            except (OSError, ValueError) as error:
                if isinstance(error, (TimeoutError, Silent)):
                    self._abandon(node, stream)
                raise Unanswered(str(error) or type(error).__name__) from None
            finally:  # also on cancellation: closing the connection makes the node drop the pending request
                if reusable:
                    idle.append((stream, time.monotonic()))
                else:
                    stream.close()
                    self._plain_http.discard(node)  # the next server on this port may use TLS

    def _abandon(self, node: Node, stream: Stream) -> None:
        """Try the stream's address last from now on. Close the idle connections, since each could cost another timeout."""
        self._failed_at[node][stream.address] = time.monotonic()
        _close_all(self._idle[node])

    async def _probe_plain_http(self, node: Node, seconds: float, watch: Watch | None) -> None:
        """Check with an anonymous request that the port uses plain HTTP, before the access token is sent without TLS.
        Raises Unreached unless a node responds.
        """
        with contextlib.suppress(Unanswered):
            if (await self.send(node, Request("GET", "/v1", {}, b"", seconds, watch=watch))).is_json():
                self._plain_http.add(node)
                return
        raise Unreached("did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://")

    async def _connect(self, node: Node, seconds: float, watch: Watch | None) -> Stream:
        """Connect to a node. All addresses of its host name share one timeout, and those that failed are tried last."""
        until = time.monotonic() + seconds
        try:
            found = await watched(partial(self._addresses, look_up(node)), seconds, watch)
            known = self._failed_at.get(node, {})
            self._failed_at[node] = {address: known.get(address, -math.inf) for address in found}
            *others, last = sorted(found, key=lambda address: known.get(address, -math.inf))
            for tried, address in enumerate(others):
                try:
                    return await self._open(node, address, (until - time.monotonic()) / (len(found) - tried), watch)
                except Silent:
                    raise
                except OSError:
                    pass
            return await self._open(node, last, until - time.monotonic(), watch)
        except OSError as error:  # asyncio words "connection refused" differently, so normalize the message
            refused = isinstance(error, ConnectionRefusedError) and os.strerror(error.errno)
            raise Unreached(refused or str(error) or type(error).__name__) from error

    async def _addresses(self, lookup: Lookup, seconds: float) -> list[Any]:
        until = time.monotonic() + seconds
        while (found := lookup.addresses(self.settings.cluster.id is not None)) is None:
            if time.monotonic() >= until:
                raise TimeoutError("the DNS lookup timed out")
            await self.pause(LOOKUP_POLL)
        return found

    async def _open(self, node: Node, address: Any, seconds: float, watch: Watch | None) -> Stream:
        tls = self.settings.tls.context() if node.tls and self.settings.tls is not None else None
        stream = self._stream(address, tls, node.host)
        try:
            await watched(stream.connect, max(seconds, 0.001), watch)
        except BaseException as error:
            if isinstance(error, OSError):
                self._failed_at[node][address] = time.monotonic()
            stream.close()
            raise
        return stream


def _close_all(idle: list[tuple[Stream, float]]) -> None:
    """Close and remove the connections, while other threads may be taking some."""
    with contextlib.suppress(IndexError):
        while True:
            idle.pop()[0].close()


def patched_sleep(seconds: float, imported: Callable[[float], None] = time.sleep) -> None:
    """Sleep with gevent or eventlet, even if it replaced time.sleep() after this module's import. Ignore an application's mock."""
    is_green = str(getattr(time.sleep, "__module__", "")).startswith(("gevent", "eventlet"))
    (time.sleep if is_green else imported)(seconds)


class Blocking(Pool):
    """A pool of blocking sockets. Tests can replace `sleep`."""

    signal, _stream = ThreadSignal, BlockingStream

    def __init__(self, settings: Settings, sleep: Callable[[float], None] = patched_sleep) -> None:
        super().__init__(settings)
        self._sleep = sleep

    async def pause(self, seconds: float) -> None:
        self._sleep(seconds)

    def caller(self) -> object:
        return threading.get_ident()


class Streams(Pool):
    """A pool of asyncio streams for one event loop."""

    signal, _stream = AsyncSignal, AsyncStream

    async def open(self) -> Streams:
        self._end = self._close_with_loop()
        await anext(self._end)
        return self

    async def _close_with_loop(self) -> AsyncGenerator[None, None]:
        """Close the pool with the loop. asyncio.run() closes all started async generators before it closes the loop."""
        try:
            yield
        finally:
            self.close()

    async def pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload(self, call: Callable[..., R], *arguments: Any) -> R:
        return await asyncio.to_thread(call, *arguments)

    async def shielded(self, work: Awaitable[None], on_end: Callable[[], None]) -> None:
        task = asyncio.ensure_future(work)  # the timer of its I/O keeps a reference to it
        task.add_done_callback(lambda _: on_end())
        await asyncio.shield(task)

    def caller(self) -> object:
        return asyncio.current_task()
