"""Whether the probe for rolling restarts lets one of three voters stop."""
import contextlib
import subprocess
import time

from node import ENVIRONMENT, Node, Results, free_ports, wait_for


def probe(node: Node) -> int | None:
    """Returns the probe's status, or None while a voter is slow."""
    status, text = node.request("GET", "/readyz?spare=true")
    return status if "3 of 3 voters" in str(text) else None


def observe(node: Node) -> Results:
    ports = [first + offset for first in free_ports for offset in range(3)]
    with contextlib.ExitStack() as stack:
        for node_id, flags in ((2, ""), (3, ""), (4, "--standby")):
            client, peer = (f"127.0.0.1:{ports.pop()}" for _ in range(2))
            process = stack.enter_context(subprocess.Popen(
                [node.programs / "kathikond", f"--node_id={node_id}", f"--data=member-{node_id}", "--segment_size=8M", "--log_level=error",
                 f"--listen_client={client}", f"--listen_peer={peer}", "--join=yes"], env=ENVIRONMENT))
            stack.callback(process.kill)
            node.cli(f"cluster add {node_id} {peer} {flags}", check=True)
        process.kill()
        process.wait()
        yield "three voters, a standby is down", wait_for(lambda: probe(node))
        node.cli("cluster role 4 voter --no-wait --yes", check=True)
        time.sleep(31)  # The probe waits 30 seconds for a joining node.
        yield "three voters, a joining node stays down", wait_for(lambda: probe(node))
