"""A session table that is full of the pooled sessions that restarted nodes leave behind."""
import ctypes
import socket
import struct
from typing import BinaryIO

from node import DAY_MS, HANG_S, Node, Results, new_id

SESSIONS_MAX, PIPELINE = 65_536, 1024
HELLO, REQUEST, SESSION_OPEN = 1, 3, 10
checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
checksum.argtypes, checksum.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint32


def exchange(stream: BinaryIO, kind: int, payloads: list[bytes]) -> None:
    """Pipelines frames of the client protocol, because as many HTTP requests would take minutes."""
    for number, payload in enumerate(payloads, 1):
        frame = struct.pack("<QH6x", number, kind) + payload
        stream.write(struct.pack("<II", len(payload), checksum(frame, len(frame))) + frame)
    stream.flush()
    for _ in payloads:
        stream.read(*struct.unpack("<I20x", stream.read(24)))


def open_pooled_session() -> bytes:
    body = bytes.fromhex(new_id()) + struct.pack("<IIHH", 0, DAY_MS, len(b"http"), 0) + b"http"
    return struct.pack("<IHBx", len(body), SESSION_OPEN, 1) + body


def observe(node: Node) -> Results:
    node.enqueue("mail")
    job, = node.claim("mail")
    with socket.create_connection(("127.0.0.1", node.server.client_port), HANG_S) as connection, connection.makefile("rwb") as stream:
        exchange(stream, HELLO, [b"KHTK" + struct.pack("<4H", 1, 1, 0, 0)])
        for _ in range(SESSIONS_MAX // PIPELINE):
            exchange(stream, REQUEST, [open_pooled_session() for _ in range(PIPELINE)])
    yield "full table", f"{node.metric('sessions')} sessions"
    yield "full table, start a worker", node.status("PUT", f"/v1/sessions/{new_id()}", name="worker")
    yield "full table, complete the job of the oldest session", node.report(job, "complete")
