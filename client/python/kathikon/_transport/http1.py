"""A minimal HTTP/1.1 client, for blocking and async callers.

Both kinds of caller share the same coroutines. On a blocking stream the coroutines never suspend, so `now()` can run
them without an event loop. Durations are in seconds.
"""
from __future__ import annotations

import json
import re
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from typing import Any, NamedTuple, TypeVar

from .._base.settings import HTTP_PORT_OFFSET, Node
from .silence import Watch
from .streams import Stream

R = TypeVar("R")
HEAD_MAX = 1 << 16
USED_HEADER = re.compile(r"\n((?i:connection|content-length|content-type|kathikon-cluster|kathikon-direct|retry-after|transfer-encoding)):(.*)")
# Matches a response from a node's binary client port, which starts with a length field of at most 1,024 (see
# rpc/README.md).
FRAME = re.compile(rb"(?s).[\0-\4]\0\0")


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
    seconds: float  # timeout for each step
    upload: float = 0.0  # for a large request, the timeout until the response starts
    watch: Watch | None = None


class Response(NamedTuple):
    status: int
    reason: str
    headers: dict[str, str]  # only those that match USED_HEADER, with lowercase names
    body: bytes
    address: Any = None  # the address that responded, if the pool has abandoned it, in getaddrinfo() format

    def kind(self) -> str:
        return self.headers.get("content-type", "").partition(";")[0].strip().lower()

    def is_json(self) -> bool:
        """Return whether the content type is the API's JSON, as opposed to a proxy's error page."""
        return self.kind() == ("application/json" if self.status < 300 else "application/problem+json")

    def content(self) -> Any:
        return json.loads(self.body.decode("utf-8", "surrogatepass")) if self.kind().endswith("json") else self.body.decode("utf-8", "replace")

    def invites(self) -> bool:
        """Return whether the node is the leader, and has capacity for busy clients."""
        return self.headers.get("kathikon-direct") == "true"

    def is_unserved(self) -> bool:
        """Return whether the status is 503 or 504, for the whole request or for a row of a bulk request."""
        if self.status != 207 or not self.is_json():
            return self.status in (503, 504)
        return any(row.get("status") in (503, 504) for row in self.content().get("jobs", ()))


def now(work: Coroutine[Any, Any, R]) -> R:
    """Run a coroutine that never suspends, without an event loop, and return its result."""
    try:
        work.send(None)
    except StopIteration as end:
        result: R = end.value
        return result
    raise RuntimeError("this coroutine requires an event loop")


async def exchange(stream: Stream, node: Node, request: Request) -> Response:
    """Send a request and return its response. Raises OSError or ValueError if there is no complete response."""
    headers = {"Host": str(node), "Accept-Encoding": "identity", "Content-Length": str(len(request.body)), **request.headers}
    lines = [f"{request.method} {request.target} HTTP/1.1", *[f"{name}: {value}" for name, value in headers.items()]]
    stream.write("\r\n".join([*lines, "\r\n"]).encode("latin-1") + request.body)
    upload_until = time.monotonic() + request.upload
    await watched(stream.flush, max(request.seconds, request.upload), request.watch)  # buffers may still hold most of the request
    data = await watched(stream.receive, max(request.seconds, upload_until - time.monotonic()), request.watch)
    if not data:
        raise ConnectionResetError("the connection was closed")
    if FRAME.match(data):
        usual = node.port + HTTP_PORT_OFFSET
        raise WrongPort(f"{node} is a node's client port; use its HTTP port ({usual} by default)")

    async def until(end: bytes) -> bytes:
        nonlocal data
        while end not in data:
            if len(data) > HEAD_MAX:
                raise ValueError("the response is not valid HTTP")
            data += await _more(stream, request)
        found, _, data = data.partition(end)
        return found

    async def read(size: int) -> bytes:
        nonlocal data
        parts, have = [data], len(data)
        while have < size:
            parts.append(await _more(stream, request))
            have += len(parts[-1])
        whole = b"".join(parts)
        data = whole[size:]
        return whole[:size]

    head = (await until(b"\r\n\r\n")).decode("latin-1")
    first = head.partition("\r\n")[0]
    version, status, reason = f"{first}  ".split(" ", 2)
    if not version.startswith("HTTP/1."):
        raise ValueError("the response is not valid HTTP")
    response_headers = {name.lower(): value.strip() for name, value in USED_HEADER.findall(head)}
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


async def watched(step: Callable[[float], Awaitable[R]], seconds: float, watch: Watch | None) -> R:
    """Run an I/O step with a timeout. Interrupt the step whenever `watch` needs to check for a silent node."""
    if watch is None:
        return await step(seconds)
    until = time.monotonic() + seconds
    while True:
        try:
            return await step(min(seconds, watch.interval))
        except TimeoutError:
            seconds = until - time.monotonic()
            if seconds <= 0:
                raise
        watch.check()


async def _more(stream: Stream, request: Request) -> bytes:
    data = await watched(stream.receive, request.seconds, request.watch)
    if not data:
        raise ValueError("the response was truncated")
    return data
