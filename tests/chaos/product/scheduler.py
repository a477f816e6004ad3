"""Measures how long the machine holds processes up, so that the checks can treat a starved process like a frozen one."""
import contextlib
import os
import threading
from collections import Counter
from collections.abc import Callable

from waiting import spawn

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


class Meter:
    """Appends to History.delays until it is stopped. `roots` returns the current process of each worker."""

    def __init__(self, samples: list, now_ms: Callable[[], int], roots: Callable[[], dict[str, int]]) -> None:
        self.samples, self.now_ms, self.roots = samples, now_ms, roots
        self.threads, self.stopped = Counter(), threading.Event()
        self.task = spawn(self._sample)

    def stop(self) -> None:
        self.stopped.set()
        self.task.result()

    def _growth_ms(self, pid: int) -> float:
        """Returns how long the threads of a process have used or waited for a CPU since the last sample."""
        growth = 0
        with contextlib.suppress(OSError):
            for thread in os.listdir(f"/proc/{pid}/task"):
                total = sum(map(int, read_proc(f"{pid}/task/{thread}/schedstat").split()[:2]))
                growth += max(0, total - self.threads[thread])
                self.threads[thread] = total
        return growth / 1e6

    def _sample(self) -> None:
        totals, before = Counter(), self.now_ms()
        # Without the kernel's statistics there are no samples, and the checks assume that any delay is possible.
        while read_proc("self/schedstat") and not self.stopped.wait(INTERVAL_MS / 1000):
            now, parent_of = self.now_ms(), parents()
            paused = max(0, now - before - INTERVAL_MS)  # The statistics omit a pause of the whole machine or container.
            growth = {pid: self._growth_ms(pid) for pid in parent_of}
            for name, root in self.roots().items():
                totals[name] += paused + sum(growth.pop(pid, 0) for pid in family(root, parent_of))
            totals["cluster"] += paused + sum(growth.values())
            self.samples.append([now, dict(totals)])
            before = now
