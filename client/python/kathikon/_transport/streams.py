"""Connections to a node, as blocking sockets and as asyncio transports.

Each async method can be called again after a TimeoutError, and then continues. Addresses are in getaddrinfo() format, and durations in seconds.
"""
from __future__ import annotations

import asyncio
import errno
import os
import select
import selectors
import socket
import ssl
from collections import deque
from collections.abc import Callable
from typing import Any, TypeVar, cast

from .._base.tls import check_server_name

R = TypeVar("R")


class BlockingStream:
    """A stream whose methods block instead of suspending."""

    def __init__(self, address: Any, tls: ssl.SSLContext | None, host: str) -> None:
        self._socket = socket.socket(*address[:3])
        self.address, self._tls, self._host = address, tls, host
        self._connect_code: int | None = None
        self._unsent = memoryview(b"")

    async def connect(self, seconds: float) -> None:
        if self._connect_code is None:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._socket.setblocking(False)
            self._connect_code = self._socket.connect_ex(self.address[4])
        if self._connect_code in (errno.EINPROGRESS, errno.EWOULDBLOCK):
            with selectors.DefaultSelector() as selector:
                selector.register(self._socket, selectors.EVENT_WRITE)
                if not selector.select(seconds):
                    raise TimeoutError("timed out")
            self._connect_code = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if self._connect_code:
            kind = ConnectionRefusedError if self._connect_code == errno.ECONNREFUSED else ConnectionError  # never a TimeoutError
            raise kind(self._connect_code, os.strerror(self._connect_code))
        if self._tls is not None:
            if not isinstance(self._socket, ssl.SSLSocket):
                self._socket.settimeout(seconds)  # eventlet's TLS socket would stay non-blocking
                self._socket = self._tls.wrap_socket(self._socket, server_hostname=self._host, do_handshake_on_connect=False)
            self._socket.settimeout(seconds)
            _with_timeout_error(self._socket.do_handshake)
            if not self._tls.check_hostname:
                check_server_name(self._socket.getpeercert(), self._host)

    def write(self, data: bytes) -> None:
        self._unsent = memoryview(data)

    async def flush(self, seconds: float) -> None:
        self._set_timeout(seconds)
        while self._unsent:
            self._unsent = self._unsent[_with_timeout_error(self._socket.send, self._unsent):]
        self._unsent = memoryview(b"")  # an empty slice would keep the request in memory

    async def receive(self, seconds: float) -> bytes:
        self._set_timeout(seconds)
        return _with_timeout_error(self._socket.recv, 1 << 16)

    def is_closed(self) -> bool:
        """Return whether the node closed the connection. An idle connection is readable only at EOF."""
        return is_readable(self._socket)

    def close(self) -> None:
        self._socket.close()

    def _set_timeout(self, seconds: float) -> None:
        if self._socket.gettimeout() != seconds:  # settimeout() is a system call
            self._socket.settimeout(seconds)


def _with_timeout_error(call: Callable[..., R], *arguments: Any) -> R:
    """Return the result of a socket call. A timeout raises TimeoutError, even on the TLS sockets of older eventlet versions."""
    try:
        return call(*arguments)
    except ssl.SSLError as error:
        if error.args == ("timed out",):
            raise TimeoutError("timed out") from None
        raise


def is_readable(source: int | socket.socket, seconds: float = 0.0) -> bool:
    """Return whether data or EOF arrives within the given time."""
    if not hasattr(select, "poll"):  # eventlet removes poll()
        return bool(select.select([source], [], [], seconds)[0])
    poll = select.poll()
    poll.register(source, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


class AsyncSignal:
    """Wakes one waiting coroutine. A signal that is set while no coroutine waits ends the next wait."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiter: asyncio.Future[None] | None = None

    def set(self) -> None:
        self._is_set = True
        self._wake()

    async def wait(self, seconds: float) -> bool:
        """Return whether the signal was set in time, and clear it."""
        if not self._is_set:
            loop = asyncio.get_running_loop()
            self._waiter, timer = loop.create_future(), loop.call_later(seconds, self._wake)
            try:
                await self._waiter
            finally:
                timer.cancel()
        was_set, self._is_set = self._is_set, False
        return was_set

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)


class AsyncStream(asyncio.Protocol):
    """A stream on the running event loop."""

    def __init__(self, address: Any, tls: ssl.SSLContext | None, host: str) -> None:
        self.address, self._tls, self._host = address, tls, host
        self._transport: asyncio.Transport | None = None
        self._received: deque[bytes] = deque()
        self._changed = AsyncSignal()
        self._is_paused = self._is_lost = False
        self._connecting = asyncio.ensure_future(asyncio.get_running_loop().create_connection(
            lambda: self, address[4][0], address[4][1], family=address[0], ssl=tls, server_hostname=host if tls else None))

    async def connect(self, seconds: float) -> None:
        await asyncio.wait([self._connecting], timeout=seconds)
        if not self._connecting.done():
            raise TimeoutError("timed out")
        try:
            transport, _ = self._connecting.result()
        except TimeoutError as error:  # the kernel has given up, so the caller must not keep waiting
            raise ConnectionError(str(error)) from None
        if self._tls is not None and not self._tls.check_hostname:
            check_server_name(transport.get_extra_info("peercert"), self._host)

    def write(self, data: bytes) -> None:
        assert self._transport is not None
        self._transport.write(data)

    async def flush(self, seconds: float) -> None:
        while self._is_paused and not self._is_lost and not self._received:
            await self._wait(seconds)

    async def receive(self, seconds: float) -> bytes:
        while not self._received and not self._is_lost:
            await self._wait(seconds)
        return self._received.popleft() if self._received else b""

    def is_closed(self) -> bool:
        return self._is_lost or bool(self._received)

    def close(self) -> None:
        if not self._connecting.cancel() and not self._connecting.cancelled():
            self._connecting.exception()  # otherwise asyncio logs a failure that no caller was waiting for
        if self._transport is not None:
            self._transport.abort()

    async def _wait(self, seconds: float) -> None:
        if not await self._changed.wait(seconds):
            raise TimeoutError("timed out")

    # ---- Called by the event loop ----

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._received.append(data)
        self._changed.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._is_lost = True
        self._changed.set()

    def pause_writing(self) -> None:
        self._is_paused = True

    def resume_writing(self) -> None:
        self._is_paused = False
        self._changed.set()


Stream = BlockingStream | AsyncStream
