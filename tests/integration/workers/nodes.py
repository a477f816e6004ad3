"""The nodes, the environment and the time limits that all rows share."""
import asyncio
import contextlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "harness"))
import harness

HERE = Path(__file__).resolve().parent
ROOT, BUILD, FACTOR, ELECTION_MS, reserve_port = harness.ROOT, harness.BUILD, harness.FACTOR, harness.ELECTION_MS, harness.reserve_port
AT_ONCE = 12  # rows; they mostly wait
PATIENCE = 40  # seconds, times FACTOR: a step that takes longer hangs
LONG = 5 * FACTOR  # seconds: longer than a lease, and than a process needs to start
held_level: ContextVar[int | None] = ContextVar("held_level", default=None)  # of every cluster; None is the newest level


def environment(**more):
    kept = {**harness.ENVIRONMENT, "LONG": str(LONG), "KATHIKON_TIMEOUT": f"{30 * FACTOR}s"}
    return {**kept, "PYTHONPATH": str(ROOT / "client/python"), "PYTHONDONTWRITEBYTECODE": "1", **{k: str(v) for k, v in more.items()}}


async def within(seconds, condition):
    """What the condition gives once that is true, or its last value."""
    until, pause = time.monotonic() + seconds * FACTOR, 0.1
    while not (value := await condition()) and time.monotonic() < until:
        await asyncio.sleep(pause)
        pause = min(pause * 1.2, 0.1 * FACTOR)  # Long waits leave the processor to the programs under test.
    return value


class Node:
    """The asynchronous client of a running node."""

    def __init__(self, server):
        self.server, self.port, self.http = server, server.client_port, server.http_port
        self.threads = ThreadPoolExecutor(AT_ONCE)

    async def call(self, method, path, body=None):
        return await asyncio.get_running_loop().run_in_executor(self.threads, self.server.call, method, path, body or None) or {}


@contextlib.asynccontextmanager
async def cluster(size, folder, **settings):
    """Starts a cluster without blocking the other rows, and yields its nodes with the leader first."""
    if level := held_level.get():
        settings["environment"] = {"KATHIKON_HOLD_LEVEL": level}
    with contextlib.ExitStack() as stack:
        servers = await asyncio.to_thread(stack.enter_context, harness.Cluster(size, folder, new_session=True, **settings))
        leader = await asyncio.to_thread(servers.leader)
        nodes = [Node(server) for server in sorted(servers, key=lambda server: server is not leader)]
        status = await nodes[0].call("GET", "/v1/cluster")
        if status["level"] != (wanted := level or status["level_known"]):
            raise AssertionError(f"the cluster is at feature level {status['level']} instead of {wanted}")
        yield nodes
