"""What becomes of a large enqueue that times out behind others, while the cluster cannot store them."""
import json
import signal
import statistics
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path

import harness
from node import HANG_S, SETTINGS, Node, Results, new_id, noise, started

PATIENT = {"election_timeout": 60_000, "heartbeat": 100}  # The leader must not step down while its only follower is frozen.


def observe(node: Node) -> Results:
    job = {"worker": "task", "args": noise(900_000)}
    with ExitStack() as stack:
        leader = stack.enter_context(started(node.programs, **PATIENT))
        follower = harness.Node(Path("follower"), 2, program=node.server.program, join="yes", **SETTINGS, **PATIENT)
        stack.enter_context(follower.running())
        leader.cli(f"cluster add 2 {follower.peer}", check=True)
        follower.process.send_signal(signal.SIGSTOP)
        stack.callback(follower.kill)
        for _ in range(4):
            producer = stack.enter_context(closing(HTTPConnection(leader.server.http, timeout=HANG_S)))
            producer.request("POST", "/v1/jobs?timeout_ms=600000", json.dumps(job), {"Content-Type": "application/json"})
        # A single try can get either status, because it may overtake the producers, or the node may stall until its deadline.
        statuses = [leader.status("POST", "/v1/jobs?timeout_ms=2000", id=new_id(), **job) for _ in range(7)]
        yield "a large enqueue times out", statistics.mode(statuses)
        leader.server.kill()
