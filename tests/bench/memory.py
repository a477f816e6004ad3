#!/usr/bin/python3 -B
"""Measures the peak memory of three nodes that are filled to state_max. "Memory at the limit" in results.md describes the method.

Usage: tests/bench/memory.py ARGUMENT_BYTES SETTING=VALUE...
"""
import base64
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
from harness import BUILD, ENVIRONMENT, HANG_S, Cluster, Failure, Node, wait_for

JOBS_MAX, REQUEST_JOBS, CLAIM_JOBS = 20_000_000, 5000, 500


def report(phase: str, nodes: list[Node]) -> None:
    peaks = [re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[0] for node in nodes]
    print(f"{phase}: {max(map(int, peaks)) >> 10:,} MiB", flush=True)


def fill(leader: Node, argument_bytes: int) -> None:
    """Enqueues jobs with random arguments until the cluster is full."""
    texts = (base64.b64encode(os.urandom(argument_bytes)).decode()[2:argument_bytes] for _ in range(REQUEST_JOBS))  # Quotes add 2 bytes.
    body = "".join(json.dumps({"worker": "mail.send", "args": text}) + "\n" for text in texts)
    for _ in range(JOBS_MAX // REQUEST_JOBS):
        status, result = leader.request("POST", "/v1/jobs", body, {"Content-Type": "application/x-ndjson"})
        if status != 200:
            break
    if "urn:kathikon:memory" not in str(result):
        raise Failure(f"the fill did not reach state_max: {status} {result!s:.500}")


def work(leader: Node) -> None:
    jobs = leader.call("POST", "/v1/jobs/claim", {"queues": ["default"], "count": CLAIM_JOBS})["jobs"]
    leader.call("POST", "/v1/jobs/complete", {"jobs": [{"id": job["id"], "token": job["token"]} for job in jobs]})


def snapshot(leader: Node) -> None:
    """Takes a snapshot while a worker completes jobs, so that the node must copy the pages that change."""
    work(leader)
    command = [BUILD / "kathikon", "--nodes", leader.client, "--timeout", f"{HANG_S}s", "cluster", "snapshot"]
    with ThreadPoolExecutor(1) as thread:
        task = thread.submit(subprocess.run, command, env=ENVIRONMENT, stdout=sys.stderr, check=True, timeout=HANG_S)
        while not task.done():
            work(leader)
        task.result()


def main(argument_bytes: str, *settings: str) -> None:
    # Without a kept log, the stopped follower needs a snapshot. The long election timeout keeps the leader on a busy machine.
    with Cluster(3, log_keep=0, election_timeout=10_000, **dict(setting.split("=") for setting in settings)) as nodes:
        leader = nodes.leader()
        follower = nodes[leader.id % 3]
        fill(leader, int(argument_bytes))
        state = leader.call("GET", "/v1/cluster")
        print(f"{state['enqueued']:,} jobs take {state['state_bytes'] >> 20:,} MiB of state_max", flush=True)
        report("fill", nodes)
        follower.kill()
        snapshot(leader)
        fill(leader, int(argument_bytes))
        snapshot(leader)
        installed = follower.log.read_text().count("event=snapshot_installed")
        follower.launch()
        wait_for(lambda: follower.log.read_text().count("event=snapshot_installed") > installed, "the follower has no new snapshot")
        follower.wait_ready()
        report("snapshots and a transfer", [node for node in nodes if node is not follower])
        report("restart and installation of a snapshot", [follower])


main(*sys.argv[1:])
