#!/usr/bin/python3 -B
"""Tests the whole product: all features, through real clients, under faults. See ../README.md."""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[2] / "integration" / name) for name in ("harness", "workers")]

import checks
import worker_checks
from run import Run


def run_seed(seed, is_fleet_only):
    """Runs one seed in this process, and returns whether it passed."""
    os.setsid()  # Linux can divide the CPU by session. Each agent has a session, so the agents could starve the nodes and the proxy.
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    run, is_whole = Run(seed, Path.cwd()), True
    for step in run.play_fleet if is_fleet_only else run.play, run.read_cluster, run.read_journals:
        try:
            step()
        except Exception:
            is_whole = False
            print(f"VIOLATION: the run cannot continue\n{traceback.format_exc(-3)}")
    found = checks.violations(run.history, checks.ALL + worker_checks.ALL if is_whole else checks.ALWAYS)
    for name, messages in found.items():
        print(f"VIOLATION of {name} ({len(messages)}):", *messages[:3], sep="\n    ")
    run.log(f"{len(run.history.jobs)} jobs, {len(run.history.events)} events, {len(run.history.runs)} handler calls")
    if found or not is_whole:
        Path("history.json").write_text(json.dumps(run.history, default=vars))
    return is_whole and not found


def isolate(seed, is_verbose, is_fleet_only):
    """Runs one seed in private namespaces, whose ports, mounts and processes disappear with it. Returns whether it passed."""
    print(f"seed {seed}\n", end="", flush=True)
    directory = tempfile.mkdtemp(prefix=f"kathikon-product-{seed}-")
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", *(["--map-root-user"] if os.getuid() else [])]
    # The shell is process 1 of the namespace, and reaps the orphans of killed agents.
    command = [*unshare, "sh", "-c", '"$@"; exit', "sh", sys.executable, "-B", __file__, "--inside", directory, str(seed)]
    command += ["--fleet-only"] * is_fleet_only
    result = subprocess.run(command, stdout=None if is_verbose else subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode == 0:
        shutil.rmtree(directory)
    else:
        print(f"{result.stdout or ''}FAILED: {sys.argv[0]} {seed} (its files are in {directory})", flush=True)
    return result.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, metavar="SEED", help="default: a fresh seed")
    parser.add_argument("--count", type=int, default=1, help="run this many consecutive seeds, starting at each SEED")
    parser.add_argument("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="run this many seeds at once")
    parser.add_argument("--fleet-only", action="store_true", help="run only the first phase, in which workers fail")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        os.chdir(options.inside)
        return run_seed(*options.seeds, options.fleet_only)
    seeds = [first + n for first in options.seeds or [int.from_bytes(os.urandom(4))] for n in range(options.count)]
    with ThreadPoolExecutor(options.jobs) as pool:
        passed = sum(pool.map(lambda seed: isolate(seed, len(seeds) == 1, options.fleet_only), seeds))
    print(f"{passed} of {len(seeds)} seeds passed")
    return passed == len(seeds)


if __name__ == "__main__":
    sys.exit(not main())
