#!/usr/bin/python3 -B
"""Measures what three nodes with default settings cost when idle, and the bytes that they write per job. Needs root.

Each node has its own ext4 on a loop device in memory, whose counters include the file system's journal."""
import argparse
import contextlib
import http.client
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from nodes import ROOT, harness, print_table, servers

WORKERS = 10
SECTOR_BYTES = 512


def mount_disk(stack: contextlib.ExitStack, node: harness.Node) -> Path:
    """Moves the node's data to a new file system, and returns the file with its device's counters."""
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-", dir="/dev/shm")))
    image, disk = directory / "image", directory / "disk"
    disk.mkdir()
    subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", "-N", "4096", image, "10G"],
                   stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["mount", "-o", "loop", image, disk], check=True)
    stack.callback(subprocess.run, ["umount", disk], check=True)
    node.settings["data"] = disk / "data"
    device = disk.stat().st_dev
    return Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")


def enqueue(leader: harness.Node, rate: int, seconds: int) -> None:
    """Enqueues single jobs at random times, and returns after `seconds`."""
    begin = time.monotonic()
    with contextlib.closing(http.client.HTTPConnection(leader.http, timeout=60)) as connection:
        for due in sorted(random.uniform(0, seconds) for _ in range(rate * seconds)):
            time.sleep(max(0, begin + due - time.monotonic()))
            connection.request("POST", "/v1/jobs", servers.JOB, {"Content-Type": "application/json"})
            connection.getresponse().read()
    time.sleep(max(0, begin + seconds - time.monotonic()))


def measure(leader: harness.Node, counters: Path, rate: int, seconds: int) -> list[str]:
    """Returns the cells for the leader's CPU time, its writes per hour, and its writes per completed job."""
    def sample() -> tuple[float, ...]:
        return (time.monotonic(), servers.cpu_us(leader.process.pid), SECTOR_BYTES * int(counters.read_text().split()[6]),
                leader.call("GET", "/v1/cluster")["completed_total"])

    before = sample()
    enqueue(leader, rate, seconds)
    took, cpu_us, written, jobs = (new - old for old, new in zip(before, sample()))
    if jobs < 0.9 * rate * took:
        raise servers.Failure(f"only {jobs} jobs were completed in {took:.0f} s, at a planned rate of {rate} per second")
    return [f"{cpu_us / took / 1e4:.1f}%", f"{written / took * 3600 / 1e6:,.0f} MB", f"{written / jobs / 1000:.0f} kB" if rate else "-"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=40, help="the duration of the warm-up and of each row (default: 40)")
    seconds = parser.parse_args().seconds
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinding unmounts the disks.
    with contextlib.ExitStack() as stack:
        nodes = harness.Cluster(3, new_session=True)
        counters = {node.id: mount_disk(stack, node) for node in nodes}
        leader = stack.enter_context(nodes).leader()
        time.sleep(seconds)
        rows = [["No clients", *measure(leader, counters[leader.id], 0, seconds)]]
        command = [sys.executable, "-B", ROOT / "tests/bench/languages/drivers/python.py", "kathikon", "work", 4, 0]
        environment = {"KATHIKON_URL": ",".join(node.url for node in nodes), "PYTHONPATH": str(ROOT / "client/python")}
        for _ in range(WORKERS):
            stack.enter_context(servers.process(command, env=environment))
            time.sleep(seconds / 2 / WORKERS)  # Simultaneous heartbeats would share their writes.
        for name, rate in ((f"{WORKERS} idle workers", 0), ("10 jobs/s", 10), ("100 jobs/s", 100)):
            rows.append([name, *measure(leader, counters[leader.id], rate, seconds)])
    print_table(["Load", "Share of a core", "Written per hour", "Written per job"], rows)


if __name__ == "__main__":
    main()
