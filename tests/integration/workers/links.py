"""The faulty network of the producer rows: links in front of real nodes, and a DNS server. README.md lists the faults."""
import asyncio
import contextlib
import re
import socket
import struct
from collections import Counter

from nodes import FACTOR
from proxy import HOSTS, IN_PLACE, Proxy, refusal

REFUSALS = {"no leader": refusal(503, "urn:kathikon:unavailable", "no leader"), "full": IN_PLACE["memory"]}
FAR_SECONDS = 0.8  # the response time of a distant node's readiness check
# The response times of probes in rows about the leader. They dwarf a loaded machine's noise, and make every link near enough for a busy
# client, but not twice as near as its home.
HOME_SECONDS, AWAY_SECONDS = 0.3, 0.45
PIECES = 20  # of a slow upload
TIMEOUT_MAX_MS = 600_000  # the longest timeout that a node accepts
SMALL_BYTES = 4096  # A smaller body is delayed as a whole, because its pieces would fall below the minimum upload rate.


def with_invitation(response: bytes, invites: bool) -> bytes:
    response = re.sub(rb"(?i)\r\nkathikon-direct:[^\r]*", b"", response)
    return response.replace(b"\r\n", b"\r\nKathikon-Direct: true\r\n", 1) if invites else response


class Link:
    """One IP address that leads to a node. Each enqueue request appends (link, connection) to `requests`."""

    def __init__(self, node, requests, upload_seconds):
        self.node, self.requests, self.upload_seconds = node, requests, upload_seconds
        self.host = str(next(HOSTS))
        self.fault = None
        self.seen = Counter()
        self.before = {}  # by a text in a request's body: a coroutine function to await once, before forwarding the request
        self.responses = {}  # by a text in a request's body: the response that replaces the node's
        self.connections = set()  # a task for each connection
        self.readers = set()  # of the open connections
        self.connections_max = 0  # the most that were open at once
        self.forgotten = set()
        self.uploads = set()  # the readers of the slow uploads, which block health checks
        self.probe_seconds = 0  # the delay of a probe or health check
        self.invites = None  # whether responses have the header Kathikon-Direct; None leaves that to the node
        self.replays, self.replay = False, None  # whether the first response to a request with a body answers all later ones
        self.server = None

    def be_home(self):
        self.probe_seconds = HOME_SECONDS

    def be_away(self):
        self.probe_seconds = AWAY_SECONDS

    async def listen(self, port):
        self.server = await asyncio.start_server(self._accept, self.host, port)

    def close(self):
        self.server.close()
        self.apply("disconnects")

    def apply(self, fault):
        if fault == "disconnects":
            for task in self.connections:
                task.cancel()
        elif fault == "forgets connections":
            self.forgotten.update(self.connections)
        else:
            self.fault = fault

    def _accept(self, reader, writer):
        serving = asyncio.ensure_future(self._serve(reader, writer))
        serving.add_done_callback(lambda _: self.readers.discard(reader))
        self.connections.add(serving)
        self.readers.add(reader)
        self.connections_max = max(self.connections_max, sum(not one.at_eof() and not one.exception() for one in self.readers))

    async def _serve(self, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, OSError):
            while response := await self._respond(reader, *await Proxy.message(reader)):
                writer.write(response)

    async def _respond(self, client, head, body):
        """Returns the response, or None to close the connection."""
        self.seen["health checks"] += head.startswith(b"GET /healthz")
        self.seen["access tokens"] += b"Bearer " in head
        self.seen["long polls"] += b"wait_ms=" in head
        self.seen["probes"] += head.startswith(b"GET /readyz")
        self.seen["claims"] += head.startswith(b"POST /v1/jobs/claim")
        self.seen["completions"] += bool(re.match(rb"POST /v1/jobs/(\w+/)?complete", head))
        if head.startswith(b"GET /readyz") and self.fault == "far":
            await asyncio.sleep(FAR_SECONDS)
        if self.probe_seconds and not body:
            await asyncio.sleep(self.probe_seconds)
        if body:
            self.requests.append((self, asyncio.current_task()))
        is_congested = not body and not all(upload.at_eof() for upload in self.uploads)
        if body and self.fault == "slow":
            self.uploads.add(client)
        if self.fault == "silent" or is_congested or asyncio.current_task() in self.forgotten:
            await asyncio.Future()
        if body and self.fault in REFUSALS:
            return REFUSALS[self.fault]
        for text, response in self.responses.items():
            if text in body:
                return response
        if self.fault == "short runs" and body:
            head = head.replace(b"?", b"?run_ms=0&", 1)
        if head.startswith(b"GET /v1/jobs?"):
            self.seen[f"page {re.findall(rb'(?:state|cursor)=[a-z0-9]+', head)}"] += 1
        for text in [text for text in self.before if text in body]:
            await self.before.pop(text)()
        response = (body and self.replay) or await self._forward(head, body)
        if body and self.replays and response.startswith(b"HTTP/1.1 20"):
            self.replay = response
        if self.invites is not None:
            response = with_invitation(response, self.invites)
        self.uploads.discard(client)
        self.seen["failed logins"] += response.startswith(b"HTTP/1.1 401")
        self.seen["rejections"] += response.startswith(b"HTTP/1.1 421")
        if body and self.fault in ("loses a response", "dies after a request"):
            if self.fault == "dies after a request":
                self.close()
            self.fault = None
            return None
        return response

    async def _forward(self, head, body):
        if 0 < len(body) < SMALL_BYTES and self.fault == "slow":
            await asyncio.sleep(self.upload_seconds)
        elif self.fault == "slow":
            # A client with several nodes allows a fixed time for the commit, and the row has no time for a second upload.
            head = re.sub(rb"(?<=timeout_ms=)\d+", lambda ms: b"%d" % min(int(ms[0]) * FACTOR, TIMEOUT_MAX_MS), head)
        reader, writer = await asyncio.open_connection("127.0.0.1", self.node.http)
        with contextlib.closing(writer):
            writer.write(re.sub(rb"(?im)^host:[^\r]*", b"Host: 127.0.0.1", head))  # The node accepts only its own address.
            if len(body) >= SMALL_BYTES and self.fault == "slow":
                began = asyncio.get_running_loop().time()
                for piece in range(PIECES):
                    await asyncio.sleep(began + (piece + 1) * self.upload_seconds / PIECES - asyncio.get_running_loop().time())
                    writer.write(body[len(body) * piece // PIECES:len(body) * (piece + 1) // PIECES])
            else:
                writer.write(body)
            return b"".join(await Proxy.message(reader))


class NameServer(asyncio.DatagramProtocol):
    """Gives every name the same answer: a list of IPv4 addresses, "fails" or "hangs"."""

    def __init__(self, answer):
        self.answer = answer
        self.waiting = []
        self.transport = None

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, query, sender):
        self.waiting.append((query, sender))
        self.set(self.answer)

    def set(self, answer):
        self.answer = answer
        while self.waiting and answer != "hangs":
            query, sender = self.waiting.pop()
            question = query[12:query.index(0, 12) + 5]
            hosts = answer if answer != "fails" and question.endswith(b"\0\1\0\1") else []  # type A, class IN
            head = query[:2] + struct.pack(">5H", 0x8182 if answer == "fails" else 0x8180, 1, len(hosts), 0, 0)
            records = (struct.pack(">3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(host) for host in hosts)
            self.transport.sendto(head + question + b"".join(records), sender)
