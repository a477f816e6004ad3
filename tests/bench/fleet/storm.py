#!/usr/bin/python3 -B
"""Measures how a fleet recovers when many workers connect at once, on slowed nodes. See ../README.md."""
import argparse
import contextlib
import http.client
import itertools
import math
import resource
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "latency"))
from fleet import RECOVERED, Fleet, program_of
from nodes import BUILD, harness, print_table, servers
from real_workers import RealWorkers

CONNECTIONS_PER_GIB, SMALL_PORT_FILES, SPARE_SOCKETS = 4096, 8192, 16384  # See node/system/connection_limits.c.
CLIENT_PORT_FILES = RESERVED_FILES = 256  # Beyond these, a node with few files allows one HTTP connection for every two.
PROBE_PERIOD, PROBE_TIMEOUT, PROBE_FAILURES = 10, 10, 6  # The shipped liveness probe.
READINESS_TIMEOUT = 5
HEADER = ["Storm", "Nodes", "Served again", "Leases lost", "Connections per worker", f"Probes over {READINESS_TIMEOUT} s", "Liveness failures in a row"]


@dataclass(frozen=True)
class Storm:
    cold_start: str = ""  # If set, all workers start within a second, and have these surveys; see load_main.c.
    fault: signal.Signals | None = None  # The leader gets this signal. After SIGTERM, it starts again.
    fault_second: int = 0


STORMS = {
    "kill": Storm(fault=signal.SIGKILL),
    "restart": Storm(fault=signal.SIGTERM),
    "cold-light": Storm(cold_start="light"),
    "cold": Storm(cold_start="starting"),
    "shutdown": Storm(cold_start="starting", fault=signal.SIGTERM, fault_second=5),
}


def time_probe(fleet: Fleet, port: int) -> float:
    began = time.monotonic()
    with contextlib.closing(fleet.connect(port)) as connection, contextlib.suppress(OSError, http.client.HTTPException):
        connection.timeout = PROBE_TIMEOUT
        connection.request("GET", "/healthz")
        if connection.getresponse().status == 200:
            return time.monotonic() - began
    return math.inf


def failures_in_a_row(probes: list[float]) -> int:
    """Takes one duration per second, and returns the longest run of failures that a liveness probe could have seen."""
    failures = [seconds > PROBE_TIMEOUT for seconds in probes]
    return max(sum(run) for start in range(PROBE_PERIOD) for _, run in itertools.groupby(failures[start::PROBE_PERIOD]))


def inject(storm: Storm, node: harness.Node) -> None:
    time.sleep(storm.fault_second)
    code = node.kill(storm.fault) if storm.fault else 0
    if storm.fault == signal.SIGTERM:
        if code != 0:
            raise servers.Failure(f"a graceful shutdown ended with exit code {code}")
        time.sleep(2)
        node.launch()


def watch(fleet: Fleet, storm: Storm, seconds: int) -> tuple[list[float], list[list[float]]]:
    """Returns the served share of the fleet for each second, and the duration of each follower's probe in that second."""
    served, began = [], time.monotonic()
    probes = {port: [] for port in fleet.ports if port != fleet.ports[fleet.leader]}
    with ThreadPoolExecutor(64) as threads:
        fault = threads.submit(inject, storm, fleet.nodes[fleet.leader])
        for second in range(1, seconds + 1):
            for port, results in probes.items():
                results.append(threads.submit(time_probe, fleet, port))
            time.sleep(max(0, began + second - time.monotonic()))
            served.append(fleet.counters()["served"] / fleet.workers)
        fault.result()
    return served, [[probe.result() for probe in results] for results in probes.values()]


def measure(stack: contextlib.ExitStack, program: Path, storm: Storm, options: argparse.Namespace) -> tuple[list[str], bool]:
    """Returns the figures of one storm, and whether the storm repeated a job or would have restarted a node."""
    switch = Path(stack.enter_context(tempfile.TemporaryDirectory()), "slow")
    environment = {"LD_PRELOAD": BUILD / "tests/bench/fleet/slow_http.so", "SLOW_SCALE": options.scale, "SLOW_SWITCH": switch,
                   "SLOW_FILES": RESERVED_FILES + CLIENT_PORT_FILES + 2 * options.gib * CONNECTIONS_PER_GIB // options.scale,
                   "SLOW_FILES_WITH_SPARE": RESERVED_FILES + CLIENT_PORT_FILES + SMALL_PORT_FILES + SPARE_SOCKETS // options.scale}
    fleet = Fleet(stack, program, not options.plain, {"environment": environment, "connections_max": CLIENT_PORT_FILES}, options.certificates)
    witness, workers = fleet.nodes[fleet.leader - 1], options.workers // options.scale
    real = RealWorkers(fleet, options.real) if options.real else None
    if not storm.cold_start:
        fleet.grow(workers)
        servers.wait_for("the fleet to be served", lambda: fleet.counters()["served"] == workers)
    switch.touch()
    time.sleep(2)
    connects = fleet.counters()["connects"]
    if storm.cold_start:
        fleet.add(workers, 1, storm.cold_start)
    served, probes = watch(fleet, storm, options.seconds)
    print("percent served:", *(round(100 * share) for share in served), file=sys.stderr)
    counters = fleet.counters()
    lost = fleet.stop_and_count_expired_leases(witness)
    repeated = real.finish(witness) if real else 0
    recovery = 1 + max((second for second, share in enumerate(served, 1) if share < RECOVERED), default=0)
    in_a_row = max(map(failures_in_a_row, probes))
    late = [seconds > READINESS_TIMEOUT for seconds in itertools.chain(*probes)]
    return [f"{recovery} s" if recovery <= options.seconds else f"{served[-1]:.0%} after {options.seconds} s",
            f"{lost} of {counters['leases']}" + (f"; real: {repeated} of {len(real.jobs)}" if real else ""),
            f"{(counters['connects'] - connects) / workers:.0f}", f"{sum(late)} of {len(late)}",
            str(in_a_row)], lost + repeated > 0 or in_a_row >= PROBE_FAILURES


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("storms", nargs="*", default=list(STORMS), help="the storms to run")
    parser.add_argument("--workers", type=int, default=8000, help="the size of the imitated fleet")
    parser.add_argument("--scale", type=int, default=20, help="the number of workers that one simulated worker stands for")
    parser.add_argument("--gib", type=int, default=4, choices=range(1, 9), help="the imitated memory of a node, which limits its connections")
    parser.add_argument("--seconds", type=int, default=60, help="how long to watch each storm")
    parser.add_argument("--real", type=int, default=0, help="the number of real workers of each package")
    security = parser.add_mutually_exclusive_group()
    security.add_argument("--plain", action="store_true", help="do not use TLS")
    security.add_argument("--certificates", action="store_true", help="require client certificates")
    parser.add_argument("--against", metavar="RELEASE", help="also measure a release such as 0.6.0, or the kathikond at this path")
    options = parser.parse_args()
    if unknown := set(options.storms) - set(STORMS):
        parser.error(f"unknown storm {unknown.pop()}")
    if not 8 <= options.scale <= options.workers or options.seconds <= 0 or options.real < 0:
        parser.error("all numbers must be positive, and --scale must be from 8 to --workers")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinding stops the child processes.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    programs = {"this build": BUILD / "kathikond", **({options.against: program_of(options.against)} if options.against else {})}
    rows, harmful = [], []
    for name, (label, program) in itertools.product(options.storms, programs.items()):
        with contextlib.ExitStack() as stack:
            figures, is_harmful = measure(stack, program, STORMS[name], options)
        rows.append([name, label, *figures])
        if is_harmful and label != options.against:
            harmful.append(name)
    print_table(HEADER, rows)
    if harmful:
        raise servers.Failure(f"these storms lost a lease or failed the liveness probe: {', '.join(harmful)}")


try:
    main()
except (servers.Failure, OSError, subprocess.SubprocessError) as failure:
    sys.exit(f"bench-storm: {failure}")
