"""What becomes of a large enqueue that times out behind others, while the cluster cannot store them."""
import json
import signal
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path

import harness
from node import HANG_S, SETTINGS, Node, Results, new_id, noise, started

TRIES_MAX = 40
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
        # A held request also gets 504 if a busy node reports its timeout late, which can happen in most tries. A request that is
        # not held gets 503 only if the node stalls for the whole timeout. So the lowest status that repeats counts.
        statuses = []
        while len(statuses) < TRIES_MAX and statuses.count("503 timeout") < 2:
            statuses.append(leader.status("POST", "/v1/jobs?timeout_ms=2000", id=new_id(), **job))
        yield "a large enqueue times out", min(status for status in statuses if statuses.count(status) > 1)
        leader.server.kill()
