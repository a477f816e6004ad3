#!/usr/bin/python3 -B
"""Measures an overload by requests of one size. "Request sizes" in ../results.md describes the method."""
import argparse
import asyncio
import contextlib
import random
import resource
import signal
import sys
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "latency"))
import floods
from nodes import BUILD, harness, print_table
from producers import Producers
import slow_disks
from surges import callers_of, metric, noise

JOB_BYTES_MAX = 100_000
UNEVEN_SYNC_MS_MAX, UNEVEN_PAUSE_S = 200, 0.5


def measure(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, str]:
    nodes, _ = floods.start(stack, options.program, options.bottleneck, ())
    harness.wait_for(lambda: metric(nodes, "payload_bytes_max"), "the cluster does not store arguments on disk")
    holders = [floods.Worker(stack, nodes, f"lease-{ms}", 10, 10, lease_ms=ms, args={"seconds": 3600}) for ms in (5000, 30000)]
    count = -(-options.size // JOB_BYTES_MAX)
    jobs = [{"worker": "import", "args": noise(options.size // count)} for _ in range(count)]
    is_uneven, outcomes = options.bottleneck == "uneven", []

    async def enqueue(post: Callable[..., Awaitable[dict]]) -> None:
        if is_uneven:  # These disks have no bandwidth limit, so callers without a pause would use up the CPU.
            await asyncio.sleep(random.uniform(0, 2 * UNEVEN_PAUSE_S))
        response = await post(f"/v1/jobs/enqueue?timeout_ms={floods.PACKAGE_TRIES_MS[0]}", jobs=jobs)
        outcomes.append(not any("status" in each for each in response.get("jobs", [response])))

    probes = Producers(nodes, 1, 100, pause_s=0.3)
    stack.callback(probes.stopped.set)
    probes.grow(3)
    callers_of(nodes, enqueue)(options.megabytes * 10**6 // options.size)
    end = time.monotonic() + options.seconds
    while time.monotonic() < end:
        if is_uneven:
            slow_disks.delay_syncs(nodes.directory, random.randint(0, UNEVEN_SYNC_MS_MAX))
        time.sleep(0.05)
    return {"goodput, MB/s": f"{sum(outcomes) * options.size / options.seconds / 10**6:.2f}",
            "failed calls": f"{outcomes.count(False)} of {len(outcomes)}",
            "stopped jobs with leases of 5 s and 30 s": ", ".join(str(min(10, holder.stopped())) for holder in holders),
            "slowest small enqueue": f"{max(probes.latencies()):.1f} s"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("bottleneck", choices=("disks", "uneven", "links"))
    parser.add_argument("size", type=int, help="the bytes of arguments in a request")
    parser.add_argument("--program", type=Path, default=BUILD / "kathikond", help="the kathikond to measure")
    parser.add_argument("--megabytes", type=int, default=6, help="the size of all callers' requests together")
    parser.add_argument("--seconds", type=int, default=floods.FLOOD_S, help="the duration of the load")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    floods.enter_private_network(options.inside)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinding stops the child processes.
    with contextlib.ExitStack() as stack:
        print_table([f"{options.bottleneck}, {options.size} bytes", "Result"], measure(stack, options).items())


if __name__ == "__main__":
    main()
