#!/usr/bin/python3 -B
"""Measures what a fleet of workers costs three nodes, and how it survives the leader's failure. See ../README.md."""
import argparse
import contextlib
import math
import resource
import signal
import statistics
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / directory) for directory in ("latency", ".")]
import http_cost
from fleet import WATCH_SECONDS_MAX, Figures, Fleet, program_of
from nodes import BUILD, ROOT, print_table, servers
from pages import write_between

PARTS = ("idle", "survival", "failover", "enqueue")
LABELS = {
    "served": "workers whose polls all succeed",
    "cpu": "node CPU per worker, µs/s",
    "memory": "node memory per worker, KiB",
    "generator_cpu": "load generator's CPU per worker, µs/s",
    "connects": "new connections per second",
    "waiting": "claims waiting on the new leader",
    "lost_sessions": "sessions lost",
    "unrenewed": f"sessions not renewed within {WATCH_SECONDS_MAX} s",
    "leases": "leases taken",
    "lost_leases": "leases lost",
    "direct": "busy workers that the leader invites",
    "completions": "jobs per second",
    "working": "busy workers that complete jobs again",
    "failover": "failover time, ms",
    "enqueue": "CPU of a lone enqueue, relative to no polls",
}
DIAGNOSTICS = ("generator_cpu", "connects")  # These figures are not in the table.


def measure_enqueue(program: Path, tls: bool, polls: int) -> float:
    load = replace(http_cost.LOADS["single"], tls=tls, rounds=100)
    with contextlib.ExitStack() as stack:
        alone, beside = (http_cost.Subject(stack, program, replace(load, long_polls=count)) for count in (0, polls))
        return statistics.median(sum(beside.measure()) / sum(alone.measure()) for _ in range(http_cost.TURNS))


def measure_failover(program: Path, tls: bool, options: argparse.Namespace) -> float:
    with contextlib.ExitStack() as stack:
        fleet = Fleet(stack, program, tls, dict(options.set), busy=options.busy)
        fleet.grow(min(options.workers))
        fleet.start_work()
        fleet.fail_leader(options.fault)
        return fleet.measure_failover()


def measure(program: Path, tls: bool, options: argparse.Namespace) -> Iterator[tuple[str, Figures]]:
    """Yields each situation with its figures."""
    fault = "leader killed" if options.fault == signal.SIGKILL else "leader silent"
    busy = f", {options.busy} busy" if options.busy else ""
    if {"idle", "survival"} & set(options.parts):
        with contextlib.ExitStack() as stack:
            fleet = Fleet(stack, program, tls, dict(options.set), busy=options.busy)
            for workers in sorted(options.workers):
                fleet.grow(workers)
                if "idle" in options.parts:
                    yield f"{workers:,} workers", fleet.measure_idle(options.seconds)
            if "survival" in options.parts:
                if options.busy:
                    yield f"{fleet.workers:,} workers{busy}", fleet.start_work()
                fleet.fail_leader(options.fault)
                yield f"{fleet.workers:,} workers{busy}, {fault}", fleet.measure_survival()
    if "failover" in options.parts:
        times = [measure_failover(program, tls, options) for _ in range(options.failovers)]
        yield f"{min(options.workers):,} workers{busy}, {fault}", {"failover": math.nan if any(map(math.isnan, times)) else statistics.median(times)}
    if "enqueue" in options.parts:
        yield f"{options.polls:,} polls", {"enqueue": measure_enqueue(program, tls, options.polls)}


def format_number(value: float) -> str:
    return "-" if math.isnan(value) else f"{value:,.{2 if 0 < value < 10 and value % 1 else 0}f}"


def compare(programs: list[Path], options: argparse.Namespace) -> tuple[list[str], list[list[str]]]:
    """Returns the header and the rows of the table, and logs each figure as soon as it is known."""
    header = ["Fleet", "Measurement"]
    rows: dict[tuple[str, str], list[float]] = {}
    for scheme in [options.only] if options.only else ["http", "https"]:
        header += [f"**{scheme.upper()}**", *([options.against, "Ratio"] if options.against else [])]
        for label, program in zip(("this build", options.against), programs):
            for situation, figures in measure(program, scheme == "https", options):
                print(f"{scheme}, {label}, {situation}:", *(f"{name}={format_number(value)}" for name, value in figures.items()), file=sys.stderr)
                for name, value in figures.items():
                    rows.setdefault((situation, name), []).append(value)
        for values in rows.values() if options.against else ():
            values.append(values[-2] / values[-1] if values[-1] else math.nan)
    return header, [[situation, LABELS[name], *map(format_number, values)] for (situation, name), values in rows.items() if name not in DIAGNOSTICS]


def sizes(text: str) -> set[int]:
    return set(map(int, text.split(",")))


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=PARTS, help=", ".join(PARTS))
    parser.add_argument("--workers", type=sizes, default="1000,3000,10000", help="the fleet sizes (default: %(default)s)")
    parser.add_argument("--busy", type=int, default=0, help="the workers that run jobs in survival and failover (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=4.5, help="the duration of an idle measurement (default: %(default)s)")
    parser.add_argument("--failovers", type=int, default=3, help="the number of timed failovers (default: %(default)s)")
    parser.add_argument("--polls", type=int, default=2500, help="the long polls beside the lone enqueue (default: %(default)s)")
    parser.add_argument("--only", choices=("http", "https"), help="measure only without or only with TLS")
    parser.add_argument("--silent", dest="fault", action="store_const", const=signal.SIGSTOP, default=signal.SIGKILL,
                        help="pause the leader instead of killing it")
    parser.add_argument("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting for the fleet's nodes")
    parser.add_argument("--against", metavar="RELEASE", help="also measure a release such as 0.5.0, or the kathikond at this path")
    parser.add_argument("--publish", action="store_true", help="write the table to tests/bench/results.md")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part {unknown.pop()}")
    if min(*options.workers, options.seconds, options.failovers, options.polls) <= 0:
        parser.error("all numbers must be greater than 0")
    if not 0 <= options.busy <= min(options.workers):
        parser.error("--busy must be from 0 to the size of the smallest fleet")
    if options.publish and options.against:
        parser.error("--publish cannot be combined with --against, because the pages show no earlier release")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinding stops the child processes.
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    programs = [BUILD / "kathikond"]
    if options.against:
        programs.append(program_of(options.against))
    table = compare(programs, options)
    print_table(*table)
    if options.publish:
        write_between(ROOT / "tests/bench/results.md", "fleet", print_table, *table)


try:
    main()
except (servers.Failure, OSError, subprocess.SubprocessError) as failure:
    sys.exit(f"bench-fleet: {failure}")
