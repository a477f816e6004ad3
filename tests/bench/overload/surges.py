#!/usr/bin/python3 -B
"""Measures surges other than bulk enqueues, on slow disks. "Other surges" in ../results.md describes the method."""
import argparse
import asyncio
import base64
import contextlib
import json
import os
import re
import resource
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "latency"))
import floods
from nodes import BUILD, harness, print_table, request
from producers import Producers
import slow_disks

ENQUEUED, FAILED = "jobs_enqueued_total", "attempts_failed_total"
GAUGES = "admission_held_bytes", "member_lag_seconds", "disk_wait_seconds"


def noise(size):
    return base64.b64encode(os.urandom(size)).decode()[:size]


def metric(nodes, name):
    """Returns the highest value on any running node."""
    pages = "".join(node.call("GET", "/metrics") for node in running_nodes(nodes))
    return max(map(float, re.findall(rf"(?m)^kathikon_{name}\b\S* (\S+)", pages)), default=0)


def cli(stack, nodes, *words):
    command = [BUILD / "kathikon", "--yes", "--nodes", ",".join(node.client for node in nodes), *words]
    process = stack.enter_context(subprocess.Popen(command, env=harness.ENVIRONMENT, stdout=subprocess.DEVNULL))
    stack.callback(process.kill)
    return process


def running_nodes(nodes):
    running = harness.Cluster(0, nodes.directory)
    running.extend(node for node in nodes if node.process.poll() is None)
    return running


def callers_of(nodes, step):
    """Returns a function that sets the number of callers, which repeat step(post). Thousands of threads would use up the CPU."""
    loop, callers = asyncio.new_event_loop(), []
    threading.Thread(target=loop.run_forever, daemon=True).start()

    async def call(node):
        reader, writer = await asyncio.open_connection("127.0.0.1", node.http_port)

        async def post(path, **body):
            writer.write(request("POST", path, body))
            head = await reader.readuntil(b"\r\n\r\n")
            return json.loads(await reader.readexactly(int(re.search(rb"Content-Length: (\d+)", head)[1])))
        while True:  # The nodes' exit ends the loop.
            await step(post)

    def grow(count):
        callers.extend(asyncio.run_coroutine_threadsafe(call(nodes[number % 3]), loop) for number in range(len(callers), count))
    return grow


# Each surge returns two functions. The first sets the number of callers, and the second counts the work done so far.

def small(_stack, nodes, options):
    return callers_of(nodes, lambda post: post("/v1/jobs", worker="import", args=noise(options.size))), lambda: metric(nodes, ENQUEUED)


def relays(stack, nodes, options):
    spools, running = [nodes.directory / f"spool-{number}" for number in range(10 * options.callers)], []
    for spool in spools:
        spool.mkdir(0o700)
        for number in range(40):
            jobs = ({"id": os.urandom(16).hex(), "worker": "import", "args": noise(options.size)} for _ in range(100))
            (spool / f"{time.time_ns() // 10**6}-{number:016x}.jobs").write_text("".join(json.dumps(job) + "\n" for job in jobs))

    def grow(count):
        running.extend(cli(stack, nodes, "relay", "--spool", spool) for spool in spools[len(running):count])
    return grow, lambda: metric(nodes, ENQUEUED)


def retry(stack, nodes, options):
    for tag, thousands in ("first", 10), ("rest", 100):
        for _ in range(thousands):
            nodes[0].call("POST", "/v1/jobs/enqueue", {"jobs": [{"worker": "charge", "tags": [tag]}] * 1000})
    if cli(stack, nodes, "cancel", "--tag", "rest", "--state", "available").wait():
        raise harness.Failure("the jobs were not cancelled")

    async def fail_jobs(post):
        for job in (await post("/v1/jobs/claim", queues=["default"], count=3, wait_ms=1000)).get("jobs", []):
            await post(f"/v1/jobs/{job['id']}/fail", token=job["token"], reason=noise(options.size))
    grow_workers = callers_of(nodes, fail_jobs)

    def grow(count):
        if count > options.callers:
            cli(stack, nodes, "retry", "--tag", "rest", "--state", "cancelled")
        grow_workers(count)
    return grow, lambda: metric(nodes, FAILED)


def follower(stack, nodes, options):
    absent = nodes[nodes.leader().id % 3]
    absent.kill()
    floods.age(running_nodes(nodes))
    bulk = Producers(nodes, 300, options.size, floods.PACKAGE_TRIES_MS)
    stack.callback(bulk.stopped.set)

    def grow(count):
        if count > options.callers:
            absent.launch()
        bulk.grow(count)
    return grow, lambda: bulk.jobs * sum(call.is_ok for call in bulk.calls)


# The function, the callers that saturate the disks, and the disks' MB/s.
SURGES = {"small": (small, 240, 4), "relays": (relays, 4, 12), "retry": (retry, 120, 4), "follower": (follower, 4, 12)}


def watch(nodes, done, seconds):
    """Returns the work per second, and the samples of each gauge."""
    began, before, samples = time.monotonic(), done(), {name: [] for name in GAUGES}
    while time.monotonic() < began + seconds:
        time.sleep(1)
        for name in GAUGES:
            with contextlib.suppress(ConnectionError):  # A node is starting.
                samples[name].append(metric(nodes, name))
    return (done() - before) / (time.monotonic() - began), samples


def measure(stack, options):
    prepare, callers, mb_per_s = SURGES[options.surge]
    options.callers = options.callers or callers
    nodes, _ = floods.start(stack, options.program, None, ())
    harness.wait_for(lambda: metric(nodes, "payload_bytes_max"), "the cluster does not store arguments on disk")
    grow, done = prepare(stack, nodes, options)
    serving = running_nodes(nodes)
    holders = [floods.Worker(stack, serving, f"lease-{ms}", 20, 10, lease_ms=ms, args={"seconds": 3600}) for ms in (5000, 30000)]
    slow_disks.limit(nodes.directory, mb_per_s)
    grow(options.callers)
    time.sleep(2)
    few, _ = watch(nodes, done, 6)
    probes = Producers(serving, 1, 100, pause_s=0.3)
    stack.callback(probes.stopped.set)
    probes.grow(3)
    grow(10 * options.callers)
    many, samples = watch(nodes, done, options.seconds)
    return {"goodput before and during the surge, per second": f"{few:.0f}, {many:.0f}",
            "stopped jobs, of 20": str(sum(min(10, holder.stopped()) for holder in holders)),
            "repeated runs": str(sum(holder.started() - 10 for holder in holders)),
            "slowest small enqueue": f"{max(probes.latencies()):.1f} s",
            "ready nodes": str(sum(node.is_ready() for node in nodes)),
            "term": f"{metric(nodes, 'term'):.0f}",
            **{name: " ".join(f"{value:.2g}" for value in values) for name, values in samples.items()}}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("surge", choices=SURGES)
    parser.add_argument("--program", type=Path, default=BUILD / "kathikond", help="the kathikond to measure")
    parser.add_argument("--callers", type=int, help="the callers before the surge, which has ten times as many")
    parser.add_argument("--size", type=int, default=3000, help="the bytes of a job's arguments or error (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=floods.FLOOD_S, help="the duration of the surge (default: %(default)s)")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinding stops the child processes.
    with contextlib.ExitStack() as stack:
        print_table([options.surge, "Result"], measure(stack, options).items())


if __name__ == "__main__":
    main()
