"""Reads the claims and heartbeats on one connection of a worker, so that the checks know which leases reached the worker, and when."""
import json
import re
import struct
from collections import deque
from collections.abc import Iterator

from history import Exchange

FRAME = struct.Struct("<I4xQH6x")  # The payload size, the request id and the type. See rpc/README.md.
REQUEST, RESULT = 3, 4
COMMAND_HEADER_BYTES, CLAIM, HEARTBEAT = 8, 2, 8  # See raft_fsm/command/README.md.


def take_http_messages(buffer: bytearray) -> Iterator[tuple[bytes, bytes]]:
    """Removes each whole message from the buffer, and yields its first line and its body."""
    while (start := buffer.find(b"\r\n\r\n") + 4) >= 4:
        head = bytes(buffer[:start]).lower()
        length = re.search(rb"content-length: *(\d+)", head)
        if b"transfer-encoding: chunked" in head:
            end = buffer.find(b"\r\n0\r\n\r\n", start - 2) + 7
            body = b"".join(buffer[start:end].split(b"\r\n")[1::2])  # Compact JSON contains no line ending.
        else:
            end = start + (int(length[1]) if length else 0)
            body = bytes(buffer[start:end])
        if not start <= end <= len(buffer):
            return
        del buffer[:end]
        yield head.partition(b"\r\n")[0], body


def take_frames(buffer: bytearray) -> Iterator[tuple[int, int, bytes]]:
    """Removes each whole frame from the buffer, and yields its request id, type and payload."""
    while len(buffer) >= FRAME.size:
        size, id, kind = FRAME.unpack_from(buffer)
        payload = bytes(buffer[FRAME.size:FRAME.size + size])
        if len(payload) < size:
            return
        del buffer[:FRAME.size + size]
        yield id, kind, payload


def claim_in(line: bytes, body: bytes) -> dict | None:
    """Returns the claim that a request is or carries."""
    if b"/jobs/complete" in line:
        return json.loads(body).get("claim")
    return json.loads(body) if b"/jobs/claim" in line else None


def leases_in(body: bytes) -> list[dict] | None:
    """Returns the jobs in the response to a heartbeat, a claim or a carried claim. Returns None if the carried claim failed."""
    response = json.loads(body)
    return response.get("claim", response).get("jobs")


class HttpTap:
    def __init__(self) -> None:
        self.requests, self.responses, self.pending = bytearray(), bytearray(), deque()

    def see_request(self, data: bytes, now_ms: int) -> None:
        self.requests += data
        for line, body in take_http_messages(self.requests):
            if claim := claim_in(line, body):
                self.pending.append(Exchange(now_ms, claim["session"], int(claim["number"]), claim["count"], claim.get("prefetch", 0)))
            else:
                self.pending.append(Exchange(now_ms) if b"/heartbeat" in line else None)

    def see_response(self, data: bytes) -> Iterator[Exchange]:
        """Yields the successful exchanges that the data completes."""
        self.responses += data
        for line, body in take_http_messages(self.responses):
            if self.pending and (exchange := self.pending.popleft()) and b" 20" in line and (jobs := leases_in(body)) is not None:
                exchange.tokens = [int(job["token"]) for job in jobs]
                yield exchange


class FrameTap:
    """Does the same for the client protocol, in whose responses a lease token follows the id of its job."""

    def __init__(self, jobs: dict) -> None:
        self.requests, self.responses, self.pending, self.jobs = bytearray(), bytearray(), {}, jobs

    def see_request(self, data: bytes, now_ms: int) -> None:
        self.requests += data
        for id, kind, payload in take_frames(self.requests):
            if kind == REQUEST:
                command = int.from_bytes(payload[4:6], "little")
                self.pending[id] = Exchange(now_ms) if command == HEARTBEAT else None
                if command == CLAIM:
                    session, number, count = struct.unpack_from("<16sQH", payload, COMMAND_HEADER_BYTES)
                    self.pending[id] = Exchange(now_ms, session.hex(), number, count)

    def see_response(self, data: bytes) -> Iterator[Exchange]:
        self.responses += data
        for id, kind, payload in take_frames(self.responses):
            if kind == RESULT and (exchange := self.pending.pop(id, None)) and not any(payload[6:8]):
                leases = (struct.unpack_from("<16sQ", payload, at) for at in range(len(payload) - 23))
                exchange.tokens = [token for job, token in leases if job.hex() in self.jobs]
                yield exchange
