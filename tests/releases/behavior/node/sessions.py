"""A session table that is full of the pooled sessions that restarted nodes leave behind."""
import struct

from node import DAY_MS, Node, Results, new_id
from protocol import command, send

SESSIONS_MAX, PIPELINE = 65_536, 1024
SESSION_OPEN = 10


def open_pooled_session() -> bytes:
    body = bytes.fromhex(new_id()) + struct.pack("<IIHH", 0, DAY_MS, len(b"http"), 0) + b"http"
    return command(SESSION_OPEN, body)


def observe(node: Node) -> Results:
    node.enqueue("mail")
    job, = node.claim("mail")
    # As many HTTP requests would take minutes.
    send(node, ([open_pooled_session() for _ in range(PIPELINE)] for _ in range(SESSIONS_MAX // PIPELINE)))
    yield "full table", f"{node.metric('sessions')} sessions"
    yield "full table, start a worker", node.status("PUT", f"/v1/sessions/{new_id()}", name="worker")
    yield "full table, complete the job of the oldest session", node.report(job, "complete")
