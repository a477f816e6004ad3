"""A minimal HTTP/1.1 client with connection pooling, for blocking and async callers.

Both kinds of caller share the same coroutines. With `Blocking` the coroutines never suspend, so `now()` can run them
without an event loop. Durations are in seconds.
"""
from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
import select
import socket
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Mapping
from typing import Any, NamedTuple, Protocol, TypeVar

from .settings import HTTP_PORT_OFFSET, Node, Settings

R = TypeVar("R")
IDLE_MAX = 32  # maximum idle connections per node
LIVENESS_INTERVAL = 1.0  # interval between liveness probes during a long poll
PROBE_TIMEOUT = 4.0  # timeout for the probe that checks for plain HTTP
HEAD_MAX = 1 << 16
# Matches a response from a node's binary client port, which starts with a length field of at most 1,024 (see
# rpc/README.md).
FRAME = rb"(?s).[\0-\4]\0\0"


class Unreached(Exception):
    """The connection failed, so the request was not sent."""


class Unanswered(Exception):
    """The request was sent but got no response, so its outcome is unknown."""


class Stale(Unanswered):
    """A pooled connection closed during a write. Usually the node had closed the idle connection, so the caller should
    resend at once. However, the node may also have applied the write and then died.
    """


class WrongPort(Unreached):
    """The address is the wrong port of a node. The request had no effect, and retrying will not help."""


class Request(NamedTuple):
    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes
    seconds: float  # receive timeout
    to_send: float  # send timeout
    is_alive: Callable[[], Awaitable[bool]] | None = None  # checks whether a silent node is still alive


class Response(NamedTuple):
    status: int
    reason: str
    headers: dict[str, str]  # names are lowercase
    body: bytes

    def kind(self) -> str:
        return self.headers.get("content-type", "").partition(";")[0].strip().lower()

    def is_json(self) -> bool:
        """Return whether the content type is the API's JSON, as opposed to a proxy's error page."""
        return self.kind() == ("application/json" if self.status < 300 else "application/problem+json")

    def content(self) -> Any:
        return json.loads(self.body) if self.kind().endswith("json") else self.body.decode("utf-8", "replace")


def now(work: Coroutine[Any, Any, R]) -> R:
    """Run a coroutine that never suspends, without an event loop, and return its result."""
    try:
        work.send(None)
    except StopIteration as end:
        result: R = end.value
        return result
    raise RuntimeError("this coroutine requires an event loop")


class Stream(Protocol):
    """A byte stream to a node. receive() can be called again after a TimeoutError."""

    async def send(self, data: bytes, seconds: float) -> None: ...
    async def receive(self, seconds: float) -> bytes: ...
    def is_closed(self) -> bool: ...
    def close(self) -> None: ...


class Pool:
    """A thread-safe connection pool. Subclasses provide blocking or async I/O."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._idle: dict[Node, list[Stream]] = {}
        # Nodes known to use plain HTTP. Only these nodes get the access token without TLS.
        self._plain_http: set[Node] = set()

    async def pause(self, seconds: float) -> None:
        raise NotImplementedError

    async def offload(self, call: Callable[..., R], *arguments: Any) -> R:
        """Call a function that blocks on disk I/O without blocking the event loop."""
        return call(*arguments)

    async def _resolve(self, node: Node, seconds: float) -> list[Any]:
        """Resolve the node's addresses and return them in getaddrinfo() format."""
        raise NotImplementedError

    async def _open(self, node: Node, address: Any, seconds: float) -> Stream:
        raise NotImplementedError

    def close(self) -> None:
        self._plain_http.clear()
        for idle in self._idle.values():
            while idle:
                idle.pop().close()

    async def send(self, node: Node, request: Request) -> Response:
        """Send a request and return the response. If a pooled connection fails, retry a GET and raise Stale for a write."""
        idle = self._idle.setdefault(node, [])
        while True:
            needs_probe = "Authorization" in request.headers and not node.tls and node not in self._plain_http
            if needs_probe:
                await self._probe_plain_http(node, min(request.seconds, PROBE_TIMEOUT))
            try:
                stream, pooled = idle.pop(), not needs_probe  # the probe's connection cannot be stale
            except IndexError:
                stream, pooled = await self._connect(node, request.seconds), False
            reusable = False
            try:
                if pooled and stream.is_closed():
                    continue
                response = await _exchange(stream, node, request)
                reusable = response.headers.get("connection", "").lower() != "close" and len(idle) < IDLE_MAX
                return response
            except ConnectionError as error:
                if not pooled:
                    raise Unanswered(str(error)) from None
                if request.method != "GET":
                    raise Stale(str(error)) from None
            except (OSError, ValueError) as error:
                raise Unanswered(str(error) or type(error).__name__) from None
            finally:  # also on cancellation: closing the connection makes the node drop the pending request
                if reusable:
                    idle.append(stream)
                else:
                    stream.close()
                    self._plain_http.discard(node)  # the next server on this port may use TLS

    async def _probe_plain_http(self, node: Node, seconds: float) -> None:
        """Check with an anonymous request that the port uses plain HTTP, before the access token is sent without TLS.
        Raises Unreached unless a node responds.
        """
        with contextlib.suppress(Unanswered):
            if (await self.send(node, Request("GET", "/v1", {}, b"", seconds, seconds))).is_json():
                self._plain_http.add(node)
                return
        raise Unreached("did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://")

    async def _connect(self, node: Node, seconds: float) -> Stream:
        """Connect to a node. All addresses of its host name share one timeout."""
        until = time.monotonic() + seconds
        try:
            found = await self._resolve(node, seconds)
            for remaining, address in zip(reversed(range(len(found))), found):
                try:
                    return await self._open(node, address, max((until - time.monotonic()) / (1 + remaining), 0.001))
                except OSError:
                    if not remaining:
                        raise
            raise OSError(f"{node.host} has no address")
        except OSError as error:  # asyncio words "connection refused" differently, so normalize the message
            refused = isinstance(error, ConnectionRefusedError) and os.strerror(error.errno)
            raise Unreached(refused or str(error) or type(error).__name__) from error


async def _exchange(stream: Stream, node: Node, request: Request) -> Response:
    headers = {"Host": str(node), "Accept-Encoding": "identity", "Content-Length": str(len(request.body)), **request.headers}
    lines = [f"{request.method} {request.target} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items())]
    await stream.send("\r\n".join([*lines, "\r\n"]).encode("latin-1") + request.body, request.to_send)
    data = await _first(stream, request)
    if re.match(FRAME, data):
        usual = node.port + HTTP_PORT_OFFSET
        raise WrongPort(f"{node} is a node's client port; use its HTTP port ({usual} by default)")

    async def until(end: bytes) -> bytes:
        nonlocal data
        while end not in data:
            if len(data) > HEAD_MAX:
                raise ValueError("the response is not valid HTTP")
            data += await _more(stream, request.seconds)
        found, _, data = data.partition(end)
        return found

    async def read(size: int) -> bytes:
        nonlocal data
        parts, have = [data], len(data)
        while have < size:
            parts.append(await _more(stream, request.seconds))
            have += len(parts[-1])
        whole = b"".join(parts)
        data = whole[size:]
        return whole[:size]

    first, *fields = (await until(b"\r\n\r\n")).decode("latin-1").split("\r\n")
    version, status, reason = f"{first}  ".split(" ", 2)
    if not version.startswith("HTTP/1."):
        raise ValueError("the response is not valid HTTP")
    response_headers = {name.strip().lower(): value.strip() for name, _, value in (field.partition(":") for field in fields)}
    if response_headers.get("transfer-encoding", "").lower() == "chunked":
        parts = []
        while size := int((await until(b"\r\n")).partition(b";")[0], 16):
            parts.append((await read(size + 2))[:size])
        while await until(b"\r\n"):
            pass
        body = b"".join(parts)
    elif "content-length" in response_headers or status in ("204", "304") or request.method == "HEAD":
        body = await read(0 if request.method == "HEAD" else int(response_headers.get("content-length", 0)))
    else:  # the body ends when the connection closes
        response_headers["connection"], parts = "close", [data]
        while part := await stream.receive(request.seconds):
            parts.append(part)
        body = b"".join(parts)
    if version == "HTTP/1.0":
        response_headers["connection"] = "close"
    return Response(int(status), reason.strip(), response_headers, body)


async def _first(stream: Stream, request: Request) -> bytes:
    """Return the first bytes of the response. While waiting, probe the node to detect a hang."""
    until = time.monotonic() + request.seconds
    while True:
        try:
            data = await stream.receive(LIVENESS_INTERVAL if request.is_alive else request.seconds)
        except TimeoutError:
            if request.is_alive is None or time.monotonic() >= until or not await request.is_alive():
                raise
        else:
            if not data:
                raise ConnectionResetError("the connection was closed")
            return data


async def _more(stream: Stream, seconds: float) -> bytes:
    data = await stream.receive(seconds)
    if not data:
        raise ValueError("the response was truncated")
    return data


# ---- Blocking I/O ----


class Blocking(Pool):
    """A pool of blocking sockets. Tests can replace `sleep`."""

    def __init__(self, settings: Settings, sleep: Callable[[float], None] = time.sleep) -> None:
        super().__init__(settings)
        self._sleep = sleep

    async def pause(self, seconds: float) -> None:
        self._sleep(seconds)

    async def _resolve(self, node: Node, seconds: float) -> list[Any]:
        return socket.getaddrinfo(node.host, node.port, type=socket.SOCK_STREAM)

    async def _open(self, node: Node, address: Any, seconds: float) -> Stream:
        connection = socket.socket(*address[:3])
        try:
            connection.settimeout(seconds)
            connection.connect(address[4])
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if node.tls and self.settings.tls is not None:
                connection = self.settings.tls.wrap_socket(connection, server_hostname=node.host)
        except BaseException:
            connection.close()
            raise
        return _Socket(connection)


class _Socket:
    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self.close = connection.close

    async def send(self, data: bytes, seconds: float) -> None:
        self._connection.settimeout(seconds)
        self._connection.sendall(data)

    async def receive(self, seconds: float) -> bytes:
        self._connection.settimeout(seconds)
        return self._connection.recv(1 << 18)

    def is_closed(self) -> bool:
        """Return whether the node closed the connection. An idle connection is readable only at EOF."""
        return is_readable(self._connection)


def is_readable(source: int | socket.socket, seconds: float = 0.0) -> bool:
    """Return whether data or EOF arrives within the given time."""
    if not hasattr(select, "poll"):  # eventlet removes poll()
        return bool(select.select([source], [], [], seconds)[0])
    poll = select.poll()
    poll.register(source, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


# ---- Async I/O ----


class Streams(Pool):
    """A pool of asyncio streams for one event loop."""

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

    async def _resolve(self, node: Node, seconds: float) -> list[Any]:
        async with asyncio.timeout(seconds):
            return await asyncio.get_running_loop().getaddrinfo(node.host, node.port, type=socket.SOCK_STREAM)

    async def _open(self, node: Node, address: Any, seconds: float) -> Stream:
        tls: dict[str, Any] = {"ssl": self.settings.tls, "server_hostname": node.host} if node.tls else {}
        async with asyncio.timeout(seconds):
            return _Pair(*await asyncio.open_connection(address[4][0], node.port, family=address[0], **tls))


class _Pair:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    def close(self) -> None:
        self._writer.transport.abort()
        self._writer.close()  # otherwise, newer Python versions warn that the writer was not closed

    async def send(self, data: bytes, seconds: float) -> None:
        self._writer.write(data)
        async with asyncio.timeout(seconds):
            await self._writer.drain()

    async def receive(self, seconds: float) -> bytes:
        async with asyncio.timeout(seconds):
            return await self._reader.read(1 << 18)

    def is_closed(self) -> bool:
        return self._reader.at_eof() or self._writer.is_closing()
