"""Runs one row of pool_rows.json: a worker with several pools, and the features that its pools share."""
import asyncio
import contextlib
import os
import subprocess
from collections import Counter
from pathlib import Path

from nodes import PATIENCE, cluster, within
from proxy import Proxy
from worker_run import HOUR, LEASE, Run


def programs(pid):
    """Yields the executable of the process, and then those of its descendants."""
    with contextlib.suppress(OSError):
        yield os.readlink(f"/proc/{pid}/exe")
    for task in Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(OSError):
            for child in (task / "children").read_text().split():
                yield from programs(child)


async def expect(what, wanted, read):
    """Waits until the coroutine function `read` returns the wanted value."""
    async def matches():
        return await read() == wanted

    if not await within(PATIENCE, matches):
        raise AssertionError(f"{what}: {await read()} instead of {wanted}")


class PoolRun(Run):
    """A row whose two queues are in one cluster."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.health = self.folder / "health"
        self.env.setdefault("QUEUES", "discovered")
        if self.row.get("health"):
            self.env["HEALTH_FILE"] = self.health
            self.health.touch()  # as a killed worker leaves it

    async def prepare(self):
        node, queue = self.place("second")
        await node.call("PATCH", f"/v1/queues/{queue}", {"backoff": "fixed", "backoff_base_ms": HOUR * 1000})
        await super().prepare()

    def start(self, proxy: Proxy) -> subprocess.Popen[bytes]:
        if self.row.get("second_client"):
            self.env["SECOND_URL"] = f"http://{proxy.host}:{proxy.http}"
        if self.row.get("alias"):
            self.env["SECOND_URL"] = f"http://127.0.0.1:{self.node.http}"
        return super().start(proxy)

    async def counts(self, state):
        return [(await node.call("GET", f"/v1/queues/{queue}"))["counts"][state] for node, queue in map(self.place, ("ok", "second"))]

    async def health_state(self):
        try:
            return "fresh" if self.health.stat().st_mtime else "stale"
        except FileNotFoundError:
            return "missing"

    async def step(self, step, worker, proxy):
        async def watchdogs():
            own, *others = programs(worker.pid)
            return others.count(own)

        async def is_rejection_logged():
            lines = (self.folder / "log").read_text().splitlines()
            return any("the cluster rejected this worker" in line and f"{proxy.host}:{proxy.http}" in line for line in lines)

        match step:
            case ["start", name]:
                self.started.unlink(missing_ok=True)
                await self.add(name)
                await expect(f"{name} has started", True, self.has_started)
            case [state, *counts]:
                await expect(f"{state} jobs", counts, lambda: self.counts(state))
            case "one watchdog":
                await expect("watchdog processes", 1, watchdogs)
            case "a lease passes":
                await asyncio.sleep(LEASE)
            case "rejection is logged":
                await expect("the rejection is logged", True, is_rejection_logged)
            case "no session":
                if await self.session(worker):
                    raise AssertionError("the worker has recreated its session")
            case "one job waits":
                if (states := sorted([(await self.record(*job))["state"] for job in self.jobs])) != ["available", "executing"]:
                    raise AssertionError(f"the jobs are {states}")
            case "healthy":
                await expect("the health file", "fresh", self.health_state)
            case "touched":
                os.utime(self.health, (0, 0))
                await expect("the health file", "fresh", self.health_state)
            case "stalled":
                await super().step("logs the worker is stalled", worker, proxy)
                await super().step("no claims", worker, proxy)
                os.utime(self.health, (0, 0))
                await super().step("no claims", worker, proxy)  # this takes longer than the interval between touches
                await expect("the health file", "stale", self.health_state)
            case "no health file":
                await expect("the health file", "missing", self.health_state)
            case _:
                await super().step(step, worker, proxy)

    async def fault_of_rest(self, proxy, worker):
        if fault := await super().fault_of_rest(proxy, worker):
            return fault
        if "processes" in self.row:
            jobs = Counter([(await self.record(*job))["result"] for job in self.jobs])
            if list(jobs.values()) != self.row["processes"]:
                return f"the jobs per process are {dict(jobs)}"
        return ""


class ClustersRun(PoolRun):
    """A row whose second queue is in a separate cluster, behind a separate proxy."""

    second = second_proxy = None

    def place(self, name):
        node, queue = super().place(name)
        return self.second if name.startswith("second") or name.endswith("@2") else node, queue

    async def step(self, step, worker, proxy):
        await super().step(step, worker, self.second_proxy if self.row["second"] else proxy)

    async def fault_of_rest(self, proxy, worker):
        if "cross" in self.row["jobs"] and "lease header" in self.second_proxy.seen:
            return "the second cluster got a lease of the first"
        return self.second_proxy.audit.fault or await super().fault_of_rest(proxy, worker)

    async def play(self):
        async with (cluster(1, self.folder, segment_size="8M") as [self.second],
                    Proxy(self.second.http, self.second.port, self.row["second"], None, False) as self.second_proxy):
            self.env["SECOND_URL"] = f"http://{self.second_proxy.host}:{self.second_proxy.http}"
            return await super().play()
