"""The body of test_overload_order.sh."""
import base64
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import slow_disks
from harness import ELECTION_MS, Cluster, Node, wait_for

SIZES = [600] * 1000 + [10] * 1003  # These jobs form a heavy, a light and a small command.


def noise(size: int) -> str:
    return base64.b64encode(os.urandom(size)).decode()[:size]


def upload(node: Node, lines: str) -> None:
    status, result = node.request("POST", "/v1/jobs", lines, {"Content-Type": "application/x-ndjson"})
    assert status == 200, result


def check_order(nodes: Cluster) -> None:
    """Uploads jobs through the overloaded leader and a follower at once, and checks that each upload's jobs are claimed in order."""
    leader = nodes.leader()
    entry_nodes = {"leader": leader, "follower": next(node for node in nodes if node is not leader)}
    texts = {queue: "".join(json.dumps({"worker": "w", "queue": queue, "args": [n, noise(size)]}) + "\n" for n, size in enumerate(SIZES))
             for queue in entry_nodes}
    flood = {"worker": "w", "queue": "flood", "args": noise(1_000_000)}
    slow_disks.limit(nodes.directory, 2)
    with ThreadPoolExecutor(len(entry_nodes) + 3) as pool:
        floods = [pool.submit(leader.call, "POST", "/v1/jobs", flood) for _ in range(3)]
        wait_for(lambda: all(task.done() for task in floods) or re.search("held_bytes [1-9]", leader.call("GET", "/metrics")))
        uploads = [pool.submit(upload, node, texts[queue]) for queue, node in entry_nodes.items()]
        floods[0].result()
        slow_disks.limit(nodes.directory, 0)
        for task in floods + uploads:
            task.result()
    for queue in entry_nodes:
        claimed = []
        while jobs := leader.call("POST", "/v1/jobs/claim", {"queues": [queue], "count": 1000, "wait_ms": 0, "lease_ms": 3_600_000})["jobs"]:
            claimed += [job["args"][0] for job in jobs]
        assert claimed == list(range(len(SIZES))), f"{queue} has {len(claimed)} jobs, and starts with {claimed[:5]}"


cluster = Cluster(3, segment_size="8M", election_timeout=2000 + ELECTION_MS)
slow_disks.preload(cluster)
with cluster:
    check_order(cluster)
