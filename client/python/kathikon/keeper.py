"""The watchdog process. It renews leases even while a handler holds the GIL, and reports a crashed or hung worker.

The worker sends this file's source to a new interpreter, so the file may import only the standard library. Sending the
source also keeps the package's name off the command line, so `pkill -f kathikon` does not kill the watchdog.

The two processes exchange JSON lines. Each line from the worker holds its full state: {"session", "number", "who",
"headers", "every", "ends", "groups", "limits"}. The worker replies to every line from the watchdog, so a missing reply
means that the worker is blocked. Durations are in seconds.
"""
from __future__ import annotations

import contextlib
import http.client
import json
import os
import queue
import selectors
import signal
import socket
import ssl
import sys
import threading
import time
from typing import Any

POLL_INTERVAL = 0.5  # interval between checks that the worker is alive
RESPONSE_TIMEOUT_MIN, RESPONSE_TIMEOUT_MAX = 1.0, 4.0  # within these bounds, the timeout is the heartbeat interval
HEDGE_DELAY = 0.5  # how long to wait for a node before also trying the next node
PENDING_MAX = 4  # maximum unfinished requests per node; a DNS lookup has no timeout
KILL_ROUNDS_MAX = 100  # how many times to look for process groups that started while a session was being killed
LOOKUP_PATIENCE = 0.1  # how long to wait for a DNS lookup before using the last known addresses
BLOCKED_WARN = 5.0  # warn when the worker has been blocked for this long
BLOCKED_MAX = 600.0  # fail all jobs when the worker has been blocked for this long
CRASH_REPORT_TIMEOUT = 60.0  # how long to retry the crash report; by then the session has expired anyway

Response = tuple[int, dict[str, Any]]  # the status and the body
Address = tuple[Any, ...]  # one result of getaddrinfo()


class Host:
    """The addresses of a node's host. After the first lookup, DNS is used only when a request has failed."""

    def __init__(self, name: str, port: int) -> None:
        self.name, self.port = name, port
        self.addresses: list[Address] = []  # in the order in which to try them
        self.is_confirmed = False  # whether the first address served the latest request
        self.lookup: threading.Thread | None = None

    def connect(self, seconds: float) -> tuple[Address, socket.socket]:
        """Return an address and a connection to it. Each address that is tried goes last, unless it is then confirmed."""
        if not self.addresses:
            self.look_up()
        elif not self.is_confirmed:
            self.refresh()
        self.is_confirmed = False
        *others, last = self.addresses
        for address in others:
            with contextlib.suppress(OSError):
                return address, self.open(address, seconds)
        return last, self.open(last, seconds)

    def confirm(self, address: Address) -> None:
        """Record that the address has served a request, so that the next request starts there."""
        self.addresses = sorted(self.addresses, key=lambda other: other != address)
        self.is_confirmed = True

    def open(self, address: Address, seconds: float) -> socket.socket:
        self.addresses = sorted(self.addresses, key=lambda other: other == address)
        family, kind, protocol, _, target = address
        connection = socket.socket(family, kind, protocol)
        try:
            connection.settimeout(seconds)
            connection.connect(target)
        except OSError:
            connection.close()
            raise
        return connection

    def look_up(self) -> None:
        """Replace the addresses. Those that were known keep their order, after the new ones."""
        found = socket.getaddrinfo(self.name, self.port, 0, socket.SOCK_STREAM)
        known = self.addresses
        self.addresses = sorted(found, key=lambda address: known.index(address) if address in known else -1)

    def refresh(self) -> None:
        """Repeat the lookup in a thread. If the lookup fails or is slow, the known addresses stay in use."""
        def run() -> None:
            with contextlib.suppress(OSError):
                self.look_up()

        with contextlib.suppress(RuntimeError):  # the interpreter is exiting, or has no thread to spare
            if self.lookup is None or not self.lookup.is_alive():
                self.lookup = threading.Thread(target=run, name="kathikon lookup", daemon=True)
                self.lookup.start()
            self.lookup.join(LOOKUP_PATIENCE)


class Keeper:
    """The watchdog. `parent` is the worker's pid, or 0 if the watchdog runs as a thread of the worker. `ask` is the
    poll interval for control requests.
    """

    def __init__(self, read: int, write: int, parent: int, nodes: list[list[Any]], tls: list[str | None], ask: float) -> None:
        self.read, self.write, self.parent, self.nodes, self.tls, self.ask = read, write, parent, nodes, tls, ask
        self.worker: dict[str, Any] = {}
        self.out = b""
        self.awaiting_since: float | None = None  # when the message that awaits a reply was sent
        self.warned = False
        self.pending: list[list[Any]] = []  # the node of each unfinished request
        self.hosts: dict[tuple[str, int], Host] = {}
        self.last_context: ssl.SSLContext | None = None
        self.sent_at = self.polled_at = 0.0
        self.wish: str | None = None  # the session's latest control request

    def run(self) -> None:
        if self.parent:
            # systemd signals every process of a service, but the watchdog must keep running until the worker exits.
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                signal.signal(number, signal.SIG_IGN)
        os.set_blocking(self.write, False)
        self.send(ready=True)
        buffer = b""
        with selectors.DefaultSelector() as pipe:
            pipe.register(self.read, selectors.EVENT_READ)
            while not self.parent or os.getppid() == self.parent:  # do not rely on EOF: a fork may hold the pipe open
                if pipe.select(0.01 if self.out else min(POLL_INTERVAL, max(0.0, self.due() - time.monotonic()))):
                    data = os.read(self.read, 1 << 16)
                    if not data:
                        break
                    *lines, buffer = (buffer + data).split(b"\n")
                    if lines:
                        self.receive(json.loads(lines[-1]))
                self.flush()
                if time.monotonic() < self.due():
                    continue
                if self.is_stopped():
                    time.sleep(POLL_INTERVAL)  # the heartbeat stays overdue, so select() does not wait
                else:
                    self.heartbeat()
        self.report_exit()

    def receive(self, worker: dict[str, Any]) -> None:
        if worker.get("session") != self.worker.get("session"):
            self.sent_at = self.polled_at = time.monotonic()
            self.wish = None
        self.worker, self.awaiting_since, self.warned = worker, None, False

    def send(self, **fields: Any) -> None:
        if self.awaiting_since is None:
            self.awaiting_since = time.monotonic()
            self.out += json.dumps(fields).encode() + b"\n"
            self.flush()

    def flush(self) -> None:
        try:
            while self.out:
                self.out = self.out[os.write(self.write, self.out):]
        except BlockingIOError:
            pass
        except BrokenPipeError:
            self.out = b""

    def due(self) -> float:
        return self.sent_at + min(float(self.worker["every"]), self.ask) if self.worker.get("session") else float("inf")

    def is_stopped(self) -> bool:
        """Return whether SIGSTOP or a debugger has suspended the worker. Its leases should then be left to expire."""
        try:
            with open(f"/proc/{self.parent}/stat", "rb") as stat:
                return stat.read().rpartition(b")")[2].split()[0] in (b"T", b"t")
        except OSError:
            return False

    # ---- Requests to the cluster ----

    def heartbeat(self) -> None:
        self.sent_at = now = time.monotonic()
        session = self.worker["session"]
        try:
            # After a stop request, a poll could reopen the session that the worker has just closed.
            if now >= self.polled_at + self.ask and self.wish != "stop":
                status, content = self.call("PUT", f"/v1/sessions/{session}", self.worker["who"])
                self.polled_at, self.wish = now, content.get("wish")
                if status == 200 and content["number"] != self.worker["number"]:
                    return self.send(over=session)
            status, content = self.call("POST", f"/v1/sessions/{session}/heartbeat")
            if status in (404, 409):
                return self.send(over=session)
            if status != 200:
                raise ConnectionError(content.get("detail") or content.get("title"))
            if self.awaiting_since is not None:
                self.handle_blocked(now - self.awaiting_since, content["jobs"])
            self.send(at=now, jobs=content["jobs"], wish=self.wish)
        except ConnectionError as error:
            self.sent_at = now - max(0.0, self.worker["every"] - 1)  # retry in one second
            self.send(trouble=str(error))

    def handle_blocked(self, blocked_for: float, jobs: list[dict[str, Any]]) -> None:
        """Enforce time limits for a blocked worker, and warn or fail its jobs if it stays blocked."""
        if blocked_for >= BLOCKED_WARN and not self.warned:
            self.warned = True
            print(f"kathikon: a handler has blocked the worker for {blocked_for:.0f} s; consider process=True", file=sys.stderr, flush=True)
        late = {token for token, at in self.worker["limits"] if time.monotonic() >= at + 1}
        self.fail([job for job in jobs if job["token"] in late], "time limit")
        if blocked_for >= BLOCKED_MAX:
            self.fail(jobs, "the worker hangs")

    def report_exit(self) -> None:
        for leader in self.worker.get("groups", []):
            end_session(leader)
        until = time.monotonic() + CRASH_REPORT_TIMEOUT
        while self.worker.get("session") and time.monotonic() < until:
            try:
                status, content = self.call("POST", f"/v1/sessions/{self.worker['session']}/heartbeat")
                if status == 200 and not self.worker["ends"]:
                    self.fail(content["jobs"], "the worker's process ended")
                self.call("DELETE", f"/v1/sessions/{self.worker['session']}")
                return
            except ConnectionError:
                time.sleep(POLL_INTERVAL)

    def fail(self, jobs: list[dict[str, Any]], reason: str) -> None:
        for first in range(0, len(jobs), 1000):
            rows = [{"id": job["id"], "token": job["token"], "reason": reason} for job in jobs[first:first + 1000]]
            self.call("POST", "/v1/jobs/fail", {"jobs": rows})

    def call(self, method: str, path: str, body: Any = None) -> Response:
        """Try each node once, starting with the last that responded. Return (status, body) or raise ConnectionError.

        The request is idempotent, so it also goes to the next node whenever a response is slow.
        """
        results: queue.SimpleQueue[tuple[list[Any], Response | str]] = queue.SimpleQueue()
        seconds = max(RESPONSE_TIMEOUT_MIN, min(RESPONSE_TIMEOUT_MAX, self.worker["every"]))
        untried, awaited, trouble = list(self.nodes), 0, "timed out"

        def attempt(node: list[Any]) -> None:
            try:
                results.put((node, self.request(node, seconds, method, path, body)))
            except (OSError, http.client.HTTPException, ValueError) as error:
                results.put((node, str(error) or type(error).__name__))
            finally:
                self.pending.remove(node)

        while untried or awaited:
            if untried:
                node = untried.pop(0)
                if self.pending.count(node) >= PENDING_MAX:
                    continue
                awaited += 1
                self.pending.append(node)
                try:
                    threading.Thread(target=attempt, args=(node,), name="kathikon heartbeat", daemon=True).start()
                except RuntimeError:  # the interpreter is exiting, or has no thread to spare
                    attempt(node)
            try:
                node, result = results.get(timeout=HEDGE_DELAY if untried else 2 * seconds)  # to connect, and to respond
            except queue.Empty:
                if untried:
                    continue
                break
            awaited -= 1
            if not isinstance(result, str):
                self.nodes.sort(key=lambda other: other is not node)
                return result
            trouble = result
        raise ConnectionError(trouble)

    def request(self, node: list[Any], seconds: float, method: str, path: str, body: Any) -> Response:
        """Send a request to one node, and return its response. Raises an error if another node should be tried."""
        (name, port, tls), headers = node, self.worker["headers"]
        host = self.hosts.setdefault((name, port), Host(name, port))
        context = self.context() if tls else None
        connection = http.client.HTTPSConnection(name, port, timeout=seconds, context=context) if context else (
            http.client.HTTPConnection(name, port, timeout=seconds))
        with contextlib.closing(connection):
            address, connection.sock = host.connect(seconds)
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if context:
                connection.sock = context.wrap_socket(connection.sock, server_hostname=name)
            if not tls and "Authorization" in headers:
                probe_plain_http(connection)
            connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json", **headers})
            response = connection.getresponse()
            content = response.read()
        if response.status < 500 and response.status != 421 and is_from_node(response):
            host.confirm(address)
            return response.status, json.loads(content)
        raise ConnectionError(f"HTTP status {response.status}")

    def context(self) -> ssl.SSLContext:
        """Return a TLS context with the same rules as tls.py. While a file is unusable, return the previous context."""
        authority, certificate, key = self.tls
        try:
            context = ssl.create_default_context(cafile=authority)
            context.check_hostname = authority is None
            if certificate:
                context.load_cert_chain(certificate, key)
            self.last_context = context
        except OSError:
            if self.last_context is None:
                raise
        return self.last_context


def is_from_node(response: http.client.HTTPResponse) -> bool:
    """Return whether the response came from a node rather than a proxy."""
    return response.headers.get_content_type() == f"application/{'problem+' if response.status >= 300 else ''}json"


def probe_plain_http(connection: http.client.HTTPConnection) -> None:
    """Check with an anonymous request that the port uses plain HTTP, before the access token is sent without TLS.
    Raises ConnectionError unless a node responds.
    """
    with contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/v1")
        response = connection.getresponse()
        response.read()
        if is_from_node(response):
            return
    raise ConnectionError(f"{connection.host}:{connection.port} did not respond as a node over plain HTTP, so the access token was not sent; "
                          "if it uses TLS, specify https://")


def process_groups(session: int) -> set[int]:
    """Return the process groups of a session, or an empty set on a system without /proc."""
    groups = set()
    for name in filter(str.isdigit, os.listdir("/proc") if os.path.isdir("/proc") else []):
        with contextlib.suppress(OSError, ValueError), open(f"/proc/{name}/stat", "rb") as stat:
            group, its_session = map(int, stat.read().rpartition(b")")[2].split()[2:4])
            if its_session == session:
                groups.add(group)
    return groups


def end_session(leader: int) -> None:
    """Kill every process group in a leader's session. A group is killed atomically, so no member escapes by forking."""
    groups = {leader}
    killed: set[int] = set()
    for _ in range(KILL_ROUNDS_MAX):
        for group in groups:
            with contextlib.suppress(OSError):  # the group has already exited
                os.killpg(group, signal.SIGKILL)
        killed |= groups
        groups = process_groups(leader) - killed
        if not groups:
            return
