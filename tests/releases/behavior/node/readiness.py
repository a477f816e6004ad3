"""Whether the probe for rolling restarts lets one of three voters stop."""
import contextlib
import time
from pathlib import Path

import harness
from node import SETTINGS, Node, Results, wait_for


def probe(node: Node) -> int | None:
    """Returns the probe's status, or None while a voter is slow."""
    status, text = node.request("GET", "/readyz?spare=true")
    return status if "3 of 3 voters" in str(text) else None


def observe(node: Node) -> Results:
    with contextlib.ExitStack() as stack:
        for node_id, flags in ((2, ""), (3, ""), (4, "--standby")):
            member = stack.enter_context(harness.Node(Path("members"), node_id, program=node.server.program, join="yes", **SETTINGS).running())
            node.cli(f"cluster add {node_id} {member.peer} {flags}", check=True)
        member.kill()
        yield "three voters, a standby is down", wait_for(lambda: probe(node))
        node.cli("cluster role 4 voter --no-wait --yes", check=True)
        time.sleep(31)  # The probe waits 30 seconds for a joining node.
        yield "three voters, a joining node stays down", wait_for(lambda: probe(node))
