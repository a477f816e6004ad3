"""The body of test_overload_order.sh. Usage: overload_order.py RELEASED_PROGRAMS DIRECTORY"""
import base64
import json
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import slow_disks
from harness import BUILD, ELECTION_MS, ENVIRONMENT, HANG_S, Cluster, wait_for

RELEASED, DIRECTORY = map(Path, sys.argv[1:])
SIZES = [600] * 1000 + [10] * 1003  # These jobs form a heavy, a light and a small command.


def noise(size):
    return base64.b64encode(os.urandom(size)).decode()[:size]


def cli(program, node, *words, stdin=""):
    subprocess.run([program / "kathikon", "--nodes", node.client, "--yes", *words], input=stdin, text=True, env=ENVIRONMENT,
                   stdout=subprocess.DEVNULL, check=True, timeout=HANG_S)


def send_ndjson(node, lines):
    status, result = node.request("POST", "/v1/jobs", lines, {"Content-Type": "application/x-ndjson"})
    assert status == 200, result


def send_with_cli(node, lines):
    cli(RELEASED, node, "enqueue", "--jsonl", "-", stdin=lines)


def check_order(leader, name, senders):
    """Runs the (function, node) pairs of `senders` concurrently, and checks that the jobs of each are claimed in order."""
    queues = [f"{name}-{send.__name__}-{node.id}" for send, node in senders]
    texts = ["".join(json.dumps({"worker": "w", "queue": queue, "args": [n, noise(size)]}) + "\n" for n, size in enumerate(SIZES))
             for queue in queues]
    slow_disks.limit(DIRECTORY, 2)
    with ThreadPoolExecutor(len(senders) + 3) as pool:
        tasks = []
        if leader.program.parent == BUILD:
            flood = {"worker": "w", "queue": "flood", "args": noise(1_000_000)}
            tasks += [pool.submit(leader.call, "POST", "/v1/jobs", flood) for _ in range(3)]
            wait_for(lambda: all(task.done() for task in tasks) or re.search("held_bytes [1-9]", leader.call("GET", "/metrics")))
        tasks += [pool.submit(send, node, text) for (send, node), text in zip(senders, texts)]
        tasks[0].result()
        slow_disks.limit(DIRECTORY, 0)
        for task in tasks:
            task.result()
    for queue in queues:
        claimed = []
        while jobs := leader.call("POST", "/v1/jobs/claim", {"queues": [queue], "count": 1000, "wait_ms": 0, "lease_ms": 3_600_000})["jobs"]:
            claimed += [job["args"][0] for job in jobs]
        assert claimed == list(range(len(SIZES))), f"{queue} has {len(claimed)} jobs, and starts with {claimed[:5]}"


def upgrade(node):
    node.kill(signal.SIGTERM)
    node.program = BUILD / "kathikond"
    node.start()


def make_leader(node):
    wait_for(lambda: node.request("POST", "/v1/cluster/transfer", {"node": node.id}) and nodes.leader() is node, "the transfer fails")


nodes = Cluster(3, DIRECTORY, program=RELEASED / "kathikond", segment_size="8M", election_timeout=2000 + ELECTION_MS)
slow_disks.preload(nodes)
with nodes:
    old = nodes.leader()
    first, second = (node for node in nodes if node is not old)
    upgrade(first)
    upgrade(second)
    check_order(old, "old-leader", [(send_ndjson, first)])
    first.call("POST", "/v1/jobs", {"worker": "w"})  # The old leader would reject the unordered flag.
    make_leader(first)
    check_order(first, "mixed", [(send_ndjson, old), (send_ndjson, second), (send_with_cli, old)])
    upgrade(old)
    wait_for(lambda: re.search("level_possible [7-9]", first.call("GET", "/metrics")), "the cluster cannot be upgraded")
    cli(BUILD, first, "cluster", "upgrade")
    check_order(first, "upgraded", [(send_ndjson, first), (send_ndjson, second)])
