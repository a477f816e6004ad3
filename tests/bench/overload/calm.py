"""Compares two programs without overload, on the real disk."""
import asyncio
import contextlib
import re
import statistics
import subprocess
import threading
import time

from nodes import harness
from producers import Producers
from slow_cluster import SlowCluster

# The callers, the jobs per request, and the bytes per job.
LOADS = {"3 callers, 1 × 100 B": (3, 1, 100), "12 callers, 1,000 × 100 B": (12, 1000, 100), "12 callers, 100 × 10 KB": (12, 100, 10_000)}


def add_distance(stack, nodes, round_trip_ms):
    """Routes the traffic between the nodes through delaying proxies."""
    proxies, loop = SlowCluster(stack, "peer", round_trip_ms / 1000), asyncio.new_event_loop()

    def proxy(port):
        return f"127.0.0.1:{loop.run_until_complete(proxies.link(port, 'peer'))}"

    members = ",".join(f"{node.id}={proxy(node.peer_port)}" for node in nodes)
    for node in nodes:
        node.settings.update(members=members, advertise_client=proxy(node.client_port))
    threading.Thread(target=loop.run_forever, daemon=True).start()


def measure(program, round_trip_ms):
    figures = {}
    with contextlib.ExitStack() as stack:
        nodes = harness.Cluster(3, program=program)
        if round_trip_ms:
            add_distance(stack, nodes, round_trip_ms)
        stack.enter_context(nodes)
        for name, (callers, jobs, size) in LOADS.items():
            producers, began = Producers(nodes, jobs, size), time.monotonic()
            producers.grow(callers)
            time.sleep(3 if round_trip_ms else 1.5)
            producers.finish()
            figures[f"{name}, rate"] = sum(call.is_ok for call in producers.calls) / (time.monotonic() - began)
            figures[f"{name}, p90 latency"] = statistics.quantiles(producers.latencies(), n=10)[-1]
    return figures


def pairs(programs, count, round_trip_ms):
    """Runs the two programs alternately, and returns the median and the range of each ratio between them."""
    runs = [{program: measure(program, round_trip_ms) for program in programs[::(-1) ** number]} for number in range(count)]
    ours, theirs = programs
    ratios = {name: [run[ours][name] / run[theirs][name] for run in runs] for name in runs[0][ours]}
    return {name: f"{statistics.median(each):.2f} ({min(each):.2f} to {max(each):.2f})" for name, each in ratios.items()}


def instructions(stack, program, _seconds):
    """Returns the instructions that a single node executes for one request, in all of its threads."""
    nodes, figures = harness.Cluster(1, io_uring="no"), {}
    node, dumps = nodes[0], nodes.directory / "callgrind"
    node.program, node.environment = nodes.directory / "counted", {"PROGRAM": program, "DUMPS": dumps}
    node.program.write_text('#!/bin/sh\nexec valgrind -q --tool=callgrind --callgrind-out-file="$DUMPS" "$PROGRAM" "$@"\n')
    node.program.chmod(0o755)
    stack.enter_context(nodes)
    for number, (jobs, requests) in enumerate([(1, 500), (100, 100)], 1):
        subprocess.run(["callgrind_control", "--zero", str(node.process.pid)], check=True, capture_output=True)
        for _ in range(requests):
            node.call("POST", "/v1/jobs/enqueue", {"jobs": [{"worker": "import", "args": "x" * 100}] * jobs})
        subprocess.run(["callgrind_control", "--dump", str(node.process.pid)], check=True, capture_output=True)
        total = int(re.search(r"(?m)^totals: (\d+)", dumps.with_suffix(f".{number}").read_text())[1])
        figures[f"enqueue of {jobs} × 100 B"] = f"{total // requests:,}"
    return figures
