"""A TCP proxy in front of every client and HTTP port. It loses responses, and starts a fault while a request is in flight.

The nodes advertise the proxy's ports, so the requests that a follower forwards to the leader pass through it too.
"""
import contextlib
import random
import socket
import threading
import time
from collections.abc import Callable

from history import History
from taps import FrameTap, HttpTap
from waiting import spawn

CLI_HELLO = b"libkathikon "  # The client name that distinguishes the CLI's connections from a follower's.
LINGER_S = 1.5


class Trigger:
    """Calls `action` once, right after `count` matching pieces of requests have been passed to the nodes."""

    def __init__(self, matches, count, action):
        self.matches, self.count, self.action = matches, count, action
        self.once, self.fired = threading.Lock(), threading.Event()

    def see(self, data):
        self.count -= self.matches(data)
        if self.count <= 0:
            self.fire()

    def fire(self):
        if self.once.acquire(blocking=False):
            try:
                self.action()
            finally:
                self.fired.set()


class Link:
    """The connections of one worker, which the proxy records and disturbs."""

    def __init__(self, history: History, now_ms: Callable[[], int]) -> None:
        self.history, self.now_ms = history, now_ms
        # A fault's function delays a piece of traffic by blocking, and drops the piece and its connection by returning False.
        self.passes: Callable[[bool], bool] = lambda is_request: True

    def carry(self, tap: FrameTap | HttpTap, data: bytes, target: socket.socket, is_request: bool) -> None:
        arrived = self.now_ms()
        exchanges = [] if is_request else list(tap.see_response(data))
        for exchange in exchanges:
            exchange.answered_ms = arrived
            self.history.exchanges.append(exchange)
        if not self.passes(is_request):
            raise ConnectionAbortedError
        now = self.now_ms()
        if is_request:
            tap.see_request(data, now)
        for exchange in exchanges:
            exchange.delivered_ms = now
        target.sendall(data)
        if is_request and now - arrived > 2000 * LINGER_S:
            time.sleep(LINGER_S)  # The worker has given up, but a stalled proxy would not notice that at once.


class Network:
    def __init__(self, routes):
        """`routes` maps each port of the proxy to a port of a node."""
        self.trigger = None
        self.loss = 0  # The probability that a response is cut off together with its connection.
        self.cli_link = None  # The CLI follows the advertised addresses, so its link cannot have separate ports.
        self.listen(routes)

    def listen(self, routes, link=None):
        for port, target in routes.items():
            spawn(self._accept, socket.create_server(("127.0.0.1", port)), target, link)

    def _accept(self, listener, target, link):
        while True:
            spawn(self._serve, listener.accept()[0], target, link)

    def _serve(self, client, target, link):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target)) as node:
            tap = link and HttpTap()
            if (cli_link := self.cli_link) and CLI_HELLO in client.recv(1024, socket.MSG_PEEK):
                link, tap = cli_link, FrameTap(cli_link.history.jobs)
            responses = spawn(self._copy, node, client, False, link, tap)
            self._copy(client, node, True, link, tap)
            responses.result()

    def _copy(self, source, target, is_request, link, tap):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if link:
                    link.carry(tap, data, target, is_request)
                    continue
                if not is_request and random.random() < self.loss:
                    target.sendall(data[:random.choice([0, len(data) // 2])])
                    break
                target.sendall(data)
                if is_request and self.trigger:
                    self.trigger.see(data)
        for end in source, target:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
