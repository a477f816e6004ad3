#!/usr/bin/python3
"""Runs rows.json with a worker of each runtime, and the other rows with each package. See README.md."""
import argparse
import asyncio
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from busy_run import BusyRun, MovingRun
from call_run import CallRun
from leader_run import LeaderRun
from management_run import ManagementRun
from nodes import AT_ONCE, BUILD, HERE, ROOT, cluster, environment, held_level
from pool_run import ClustersRun, PoolRun
from producer_run import ProducerRun
from settings_run import SettingsRun
from tester_run import TesterRun
from token_run import TokenRun
from worker_run import HOUR, HOW, ON_CLIENT_PORT, RUNTIMES, BacklogRun, FullRun, GrowingBatchRun, LateTasksRun, Run

PRODUCERS = {path.stem: path for path in (HERE / "producers").iterdir() if path.suffix in HOW}
TESTERS = {path.stem: path for path in (HERE / "testers").iterdir() if path.suffix in HOW}
# The arguments that select another kind of I/O in a producer. Only Debian's Python has the libraries for green threads.
VARIANTS = {"python": ["asyncio"] if os.environ.get("KTH_PYTHON") else ["asyncio", "eventlet", "gevent"]}
RAMP_SECONDS = 0.5  # between the starts of the first rows, whose interpreters would otherwise all load at once


def compile_c(path, program):
    """With the library of this build, and its compiler."""
    compiler = [word for word in (BUILD / "flags").read_text().split() if not word.startswith("-") or "-fsanitize" in word]
    includes = [f"-I{ROOT / 'client/include'}", f"-I{BUILD.parent / 'include'}"]
    libraries = [BUILD / "libkathikon.a", "-lxxhash", "-llz4", "-luv", "-lgnutls", "-lpthread"]
    words = [*compiler, "-std=c11", "-D_GNU_SOURCE", "-Wall", *includes, path, *libraries, "-o", program]
    subprocess.run(words, check=True)


def compile_go(path, program):
    """With the package of this tree, and no network."""
    settings = subprocess.check_output(ROOT / "tests/support/go-settings", text=True).splitlines()
    subprocess.run(["env", *settings, "go", "build", "-o", program, path], check=True, cwd=ROOT / "client/go")


def compile_elixir(path, program):
    """The package and the handlers or the producer; the program is a script that starts them."""
    module = {"producers": "Producer", "testers": "Tester"}.get(path.parent.name, "Handlers")
    libraries = subprocess.check_output([ROOT / "tests/support/compile-elixir", ROOT / "client/elixir"], text=True).strip()
    modules = program.with_name(f"{program.name}.ebin")
    subprocess.run(["elixirc", "-o", modules, path], check=True, env=environment(ERL_LIBS=libraries))
    program.write_text(f"#!/bin/sh\nERL_LIBS='{libraries}' exec elixir -pa '{modules}' -e '{module}.main()'\n")
    program.chmod(0o755)


def producer_command(variant, folder):
    runtime, *arguments = variant.split()
    path = PRODUCERS[runtime]
    return [*HOW[path.suffix], path if HOW[path.suffix] else folder / f"{runtime}-producer", *arguments]


def variants(runtime, row):
    return [runtime, *(f"{runtime} {variant}" for variant in VARIANTS.get(runtime, []) if row.get("variants"))]


async def judge(node, runtime, row, folder):
    """Runs one row. Returns the runtime, the row's name, the failure message (empty if the row passed) and the seconds taken."""
    began = time.monotonic()
    if "token_file" in row:
        run = TokenRun(node, runtime, row, folder, producer_command(runtime, folder))
    elif "settings" in row and "steps" in row:
        run = SettingsRun(node, runtime, row, folder, producer_command(runtime, folder))
    elif "leader" in row:
        run = LeaderRun(node, runtime, row, folder, producer_command(runtime, folder))
    elif "calls" in row:
        run = CallRun(node, runtime, row, folder, producer_command(runtime, folder))
    elif "steps" in row:
        run = (ManagementRun if any(step[0] == "call" for step in row["steps"]) else ProducerRun)(node, runtime, row, folder, producer_command(runtime, folder))
    elif "helper" in row:
        path = TESTERS[runtime]
        run = TesterRun(runtime, row, folder, [*HOW[path.suffix], path if HOW[path.suffix] else folder / f"{runtime}-tester"])
    elif "pools" in row:
        run = (ClustersRun if "second" in row else PoolRun)(node, runtime, row, folder)
    elif "busy" in row:
        run = (MovingRun if "moves" in row else BusyRun)(node, runtime, row, folder)
    elif "declares_late" in row:
        run = LateTasksRun(node, runtime, row, folder)
    elif "adds" in row:
        run = GrowingBatchRun(node, runtime, row, folder)
    else:
        run = (BacklogRun if "backlog" in row else FullRun if "full" in row else Run)(node, runtime, row, folder)
    try:
        fault = await run.play()
    except Exception as error:  # of the rig, or a node that is gone: a row that cannot be judged has not passed
        fault = f"{type(error).__name__}: {error}"
    return runtime, row["name"], fault, time.monotonic() - began


def kind_of(row):
    """Returns `paced` for a row whose client must reach a real call rate, and otherwise `waiting` or `working`."""
    return "paced" if "leader" in row or "moves" in row else "waiting" if row.get("waits") else "working"


async def count_failures(node, runs, folder, lanes):
    """Judges pairs of a runtime and a row, `lanes` at a time. The longest rows start first."""
    mixed = random.Random(0).sample(runs, len(runs))  # Neighboring rows are alike, so the costly ones would all run together.
    pending = iter(sorted(mixed, key=lambda run: -run[1].get("waits", 0)))

    async def lane(number):
        await asyncio.sleep(number * RAMP_SECONDS)
        failures = 0
        for run in pending:
            runtime, name, fault, took = await judge(node, *run, folder)
            failures += bool(fault)
            print(f"{'FAILED' if fault else 'ok':8}{runtime:17}{name:28}{took:5.1f} s  {fault}", flush=True)
        return failures

    return sum(await asyncio.gather(*map(lane, range(min(lanes, len(runs))))))


def chosen_rows(names):
    rows = [row for file in ("producer_rows.json", "management_rows.json", "tester_rows.json", "rows.json") for row in json.loads((HERE / file).read_text())]
    rows += [{"pools": True, "only": list(PRODUCERS), **row} for row in json.loads((HERE / "pool_rows.json").read_text())]
    rows += [{"calls": True, **row} for row in json.loads((HERE / "call_rows.json").read_text())]
    rows += [{"leader": True, "level": 11, "waits": True, **row} for row in json.loads((HERE / "leader_rows.json").read_text())]
    rows += [{"busy": True, "only": list(PRODUCERS), "jobs": [], "backlog": [], "lease_ms": HOUR * 1000, **row}
             for row in json.loads((HERE / "busy_rows.json").read_text())]
    unknown = set(names) - {row["name"] for row in rows}
    if unknown:
        sys.exit(f"no such row: {', '.join(sorted(unknown))}; there are: {', '.join(row['name'] for row in rows)}")
    return [row for row in rows if not names or row["name"] in names]


def concerns(runtime, row):
    if runtime == "javascript" and HOW[".mjs"][0] in row.get("except", {}):
        return False
    if runtime in row.get("except", {}) or runtime not in row.get("only", [runtime]):
        return False
    if "steps" in row:
        return runtime in PRODUCERS
    if "helper" in row:
        return runtime in TESTERS
    return "http" not in row if runtime in ON_CLIENT_PORT else "raw" not in row


async def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help="the names of rows; all without one")
    parser.add_argument("--runtime", action="append", choices=list(RUNTIMES), help="only this one; may be repeated")
    parser.add_argument("--keep", action="store_true", help="keep the logs of all workers, and say where")
    parser.add_argument("--level", type=int, help="hold the clusters at this feature level, and omit the tester rows, which start their own nodes")
    chosen = parser.parse_args()
    held_level.set(chosen.level)
    rows = [row for row in chosen_rows(chosen.rows) if not chosen.level or ("helper" not in row and row.get("level", 0) <= chosen.level)]
    folder = Path(tempfile.mkdtemp(prefix="kathikon-workers-"))
    for name in chosen.runtime or RUNTIMES:
        if compiles := {".c": compile_c, ".ex": compile_elixir, ".go": compile_go}.get(RUNTIMES[name].suffix):
            if any("steps" not in row and "helper" not in row for row in rows):
                compiles(RUNTIMES[name], folder / name)
            if any("steps" in row and concerns(name, row) for row in rows):
                compiles(PRODUCERS[name], folder / f"{name}-producer")
            if any("helper" in row and concerns(name, row) for row in rows):
                compiles(TESTERS[name], folder / f"{name}-tester")
    bad = 0
    try:
        async with cluster(1, folder) as [node]:
            runs = [(variant, row) for row in rows for runtime in chosen.runtime or RUNTIMES if concerns(runtime, row)
                    for variant in variants(runtime, row)]

            def run_all(kind, lanes):
                return count_failures(node, [run for run in runs if kind_of(run[1]) == kind], folder, lanes)

            bad = sum(await asyncio.gather(run_all("waiting", AT_ONCE), run_all("working", AT_ONCE)))
            bad += await run_all("paced", AT_ONCE // 2)  # Beside the other rows, a client may be too slow to count as busy.
    finally:
        if chosen.keep or bad:
            print(f"kept: {folder}")
        else:
            shutil.rmtree(folder)
    sys.exit(bad > 0)


if __name__ == "__main__":
    asyncio.run(main())
