#!/usr/bin/python3 -B
"""Runs bench_cluster on this build and on earlier releases in turn, and prints the ratios of this build to each release."""
import argparse
import json
import os
import statistics
import subprocess
import time
from pathlib import Path

from latency.nodes import BUILD, ROOT, print_table

Results = dict[tuple[str, int], dict[str, float]]  # By phase and run.


def measure(directory: Path, options: argparse.Namespace) -> Results:
    command = [BUILD / "tests/bench/cluster/bench_cluster", "--seconds", "1", "--runs", str(options.runs), *options.phases.split(",")]
    output = subprocess.check_output(command, env={**os.environ, "KTH_BUILD": str(directory)})
    return {(line["phase"], line["run"]): line for line in map(json.loads, output.splitlines()) if "jobs_per_s" in line}


def summarize(ratios: list[float]) -> str:
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})" if ratios else "-"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("releases", nargs="+", metavar="RELEASE")
    parser.add_argument("--phases", default="conc64,batch100", help="default: %(default)s")
    parser.add_argument("--runs", type=int, default=1, help="the runs on each cluster (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=150, help="start no round after this time (default: %(default)s)")
    options = parser.parse_args()
    releases = {name: Path(subprocess.check_output([ROOT / "tests/bench/build_release.sh", name], text=True).strip()) for name in options.releases}
    order, until = [BUILD, *releases.values()], time.monotonic() + options.seconds
    rounds: list[dict[Path, Results]] = []
    while not rounds or time.monotonic() < until:
        rounds.append({directory: measure(directory, options) for directory in order})
        order.append(order.pop(0))
    rows = []
    for name, directory in releases.items():
        for phase, run in rounds[0][BUILD]:
            pairs = [(results[BUILD][phase, run], results[directory][phase, run]) for results in rounds]
            ratios = ([ours[key] / theirs[key] for ours, theirs in pairs if theirs[key]] for key in ("jobs_per_s", "srv_us_per_job", "bytes_per_job"))
            rows.append([name, phase, str(run), *map(summarize, ratios)])
    print_table(["Release", "Phase", "Run", f"Rate (median and range of {len(rounds)})", "Node CPU per job", "Disk bytes per job"], rows)


main()
