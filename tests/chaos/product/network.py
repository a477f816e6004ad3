"""A TCP proxy in front of every client and HTTP port. It loses responses, and starts a fault while a request is in flight.

The nodes advertise the proxy's ports, so the requests that a follower forwards to the leader pass through it too.
"""
import contextlib
import random
import socket
import threading

from waiting import spawn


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


class Network:
    def __init__(self, routes):
        """`routes` maps each port of the proxy to a port of a node."""
        self.trigger = None
        self.loss = 0  # The probability that a response is cut off together with its connection.
        for port, target in routes.items():
            spawn(self._accept, socket.create_server(("127.0.0.1", port)), target)

    def _accept(self, listener, target):
        while True:
            spawn(self._serve, listener.accept()[0], target)

    def _serve(self, client, target):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target)) as node:
            responses = spawn(self._copy, node, client, False)
            self._copy(client, node, True)
            responses.result()

    def _copy(self, source, target, is_request):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if not is_request and random.random() < self.loss:
                    target.sendall(data[:random.choice([0, len(data) // 2])])
                    break
                target.sendall(data)
                if is_request and self.trigger:
                    self.trigger.see(data)
        for end in source, target:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
