#!/usr/bin/python3
"""Compares the time and the node's peak memory for cancelling a whole queue over HTTP, as a package does, with those of another node.

Usage: tests/bench/bulk_cancel.py OLD_KATHIKOND [JOBS [ROUNDS]]

The programs alternate, and each ratio is the median of the rounds. The last row is a script that resends its body until `done` is 0.
"""
import json
import re
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/harness"))
from harness import BUILD, Cluster

OLD, JOBS, ROUNDS = Path(sys.argv[1]), int((sys.argv[2:] or [1000000])[0]), int((sys.argv[3:] or [3])[0])
STATES = ["scheduled", "retryable", "available", "executing"]
LATER = {"schedule_in_ms": 3600000}
AVAILABLE_RATIO_MAX = 1.5
ROWS = {"Available": ({}, {}), "Scheduled": (LATER, {}), "Scheduled, with a text filter": (LATER, {"text": "tenant-7"}),
        "Scheduled, resent with `state`": (LATER, {"state": "scheduled"})}


def cancel(node, where, resends):
    done, body = 0, {"where": where}
    for _ in range(JOBS):
        step = node.call("POST", "/v1/jobs/cancel", body)
        done += step["done"]
        if not step["done" if resends else "more"]:
            break
        body = body if resends else {"next": step["next"]}
    return done


def measure(program, options, where):
    """Returns the seconds that the cancel took, and the node's peak memory."""
    lines = "".join(json.dumps({"worker": "w", "args": f"tenant-{tenant}", **options}) + "\n" for tenant in range(10)) * 1000
    states = {} if "state" in where else {"states": STATES}
    with Cluster(1, program=program) as [node]:
        for _ in range(JOBS // 10000):
            assert node.request("POST", "/v1/jobs", lines, {"Content-Type": "application/x-ndjson"})[0] == 200
        began = time.monotonic()
        done = cancel(node, {"queue": "default", **where, **states}, "state" in where)
        seconds = time.monotonic() - began
        assert done == JOBS // (10 if "text" in where else 1), f"{done} jobs were cancelled"
        return seconds, int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[1])


print(f"\n| {JOBS:,} jobs | Time, relative to the old node | Peak memory, relative to the old node |\n|---|---|---|")
times = {}
for name, row in ROWS.items():
    pairs = [(measure(OLD, *row), measure(BUILD / "kathikond", *row)) for _ in range(ROUNDS)]
    times[name], memory = (statistics.median(new[column] / old[column] for old, new in pairs) for column in (0, 1))
    print(f"| {name} | {times[name]:.2f} | {memory:.2f} |", flush=True)
if times["Available"] > AVAILABLE_RATIO_MAX:
    sys.exit(f"Cancelling the available jobs takes over {AVAILABLE_RATIO_MAX} times as long as with the old node.")
