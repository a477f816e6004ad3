#!/usr/bin/python3
"""Measures how much 1,000 schedules that run every second delay the enqueues of another client, on three nodes.

Rounds with and without the schedules alternate. Every run enqueues a job. Each latency counts from the time when its request was due.
"""
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
from harness import Cluster, Node

SCHEDULES, ROUNDS, SECONDS, RATE = 1000, 5, 6, 200


def cpu_seconds(node: Node) -> float:
    """Returns the CPU time of the node's event loop."""
    return int(Path(f"/proc/{node.process.pid}/schedstat").read_text().split()[0]) / 1e9


def measure(leader: Node, count: int) -> tuple[float, ...]:
    schedules = {str(number): {"cron": "@every 1s", "job": {"worker": "poll", "queue": "polls"}} for number in range(count)}
    leader.call("POST", "/v1/declare", {"prefix": "bench.", "schedules": schedules, "queues": {"polls": {"max_attempts": 1}}})
    time.sleep(1.5 - time.time() % 1)
    before = leader.call("GET", "/v1/queues/polls")["counts"]["available"]
    began, cpu, latencies_ms = time.monotonic(), cpu_seconds(leader), []
    for number in range(SECONDS * RATE):
        due = began + number / RATE
        time.sleep(max(0, due - time.monotonic()))
        leader.call("POST", "/v1/jobs", {"worker": "other"})
        latencies_ms.append((time.monotonic() - due) * 1000)
    elapsed, percentiles = time.monotonic() - began, statistics.quantiles(latencies_ms, n=100)
    runs = leader.call("GET", "/v1/queues/polls")["counts"]["available"] - before
    return runs / elapsed, percentiles[49], percentiles[98], (cpu_seconds(leader) - cpu) / elapsed


def main() -> None:
    with Cluster(3) as nodes:
        rounds = [{count: measure(nodes.leader(), count) for count in (0, SCHEDULES)} for _ in range(ROUNDS)]
    for count in (0, SCHEDULES):
        runs, median, p99, cpu = map(statistics.median, zip(*(pair[count] for pair in rounds), strict=True))
        print(f"{count} schedules: {runs:.0f} runs/s, median {median:.1f} ms, p99 {p99:.1f} ms, leader's event loop {cpu:.1%} of a core")


main()
