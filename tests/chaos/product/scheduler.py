"""Measures how long the machine holds processes up, so that the checks can treat a starved process like a frozen one.

As a program, it prints samples until it is killed. A thread would slow the proxy down, by competing for the interpreter lock.
"""
import contextlib
import json
import os
import time
from collections import Counter
from pathlib import Path

INTERVAL_MS = 400


def read_proc(path: str) -> str:
    """Returns a file in /proc, or an empty string if its process has exited."""
    with contextlib.suppress(OSError), open(f"/proc/{path}", "rb", buffering=0) as file:
        return file.read(4096).decode()
    return ""


def status_of(pid: int) -> list[str]:
    """Returns the state of a process, the id of its parent, and more."""
    return read_proc(f"{pid}/stat").rpartition(")")[2].split()


def parents() -> dict[int, int]:
    """Returns the parent of each process in the run's private namespace."""
    return {pid: int(status[1]) for pid in map(int, filter(str.isdigit, os.listdir("/proc"))) if (status := status_of(pid))}


def family(root: int, parent_of: dict[int, int]) -> list[int]:
    """Returns a process, followed by its descendants."""
    return [root, *(pid for child, parent in parent_of.items() if parent == root for pid in family(child, parent_of))]


def growth_ms(pid: int, totals: Counter) -> float:
    """Returns how long the threads of a process have used or waited for a CPU since the last sample, and updates their totals."""
    growth = 0
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            total = sum(map(int, read_proc(f"{pid}/task/{thread}/schedstat").split()[:2]))
            growth += max(0, total - totals[thread])
            totals[thread] = total
    return growth / 1e6


def print_samples() -> None:
    """Prints the time, and the growth of the test's process and of the family of each of its other children."""
    totals, test = Counter(), os.getppid()
    while read_proc("self/schedstat"):  # Without the kernel's statistics, the checks assume that any delay is possible.
        now_ms, parent_of = int(time.time() * 1000), parents()
        growth = [[root, sum(growth_ms(pid, totals) for pid in family(root, parent_of))]
                  for root, parent in parent_of.items() if parent == test and root != os.getpid()]
        print(json.dumps([now_ms, [*growth, [test, growth_ms(test, totals)]]]), flush=True)
        time.sleep(INTERVAL_MS / 1000)


def read_samples(path: Path, workers: dict[int, str], clock_step_ms: int) -> list:
    """Returns the samples as History.delays. `workers` has the name of each process that was a worker."""
    samples, totals, before = [], dict.fromkeys(["cluster", *workers.values()], 0), None
    for now_ms, growth in map(json.loads, path.read_text().split("\n")[:-1]):
        paused = max(0, now_ms - (before or now_ms) - INTERVAL_MS)  # The statistics omit a pause of the whole machine or container.
        totals, before = {name: total + paused for name, total in totals.items()}, now_ms
        for pid, ms in growth:
            totals[workers.get(pid, "cluster")] += ms
        samples.append([now_ms + clock_step_ms, totals])
    return samples


if __name__ == "__main__":
    print_samples()
