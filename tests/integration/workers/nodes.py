"""The nodes, the environment and the time limits that all rows share."""
import asyncio
import contextlib
import http.client
import json
import os
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
BUILD = Path(os.environ.get("KTH_BUILD") or ROOT / "build/release").resolve()
FACTOR = int(os.environ.get("KTH_TIME_FACTOR") or 1)
AT_ONCE = 12  # rows; they mostly wait
PATIENCE = 40  # seconds, times FACTOR: a step that takes longer hangs
LONG = 5 * FACTOR  # seconds: longer than a lease, and than a process needs to start
ELECTION_MS = 250 + 250 * FACTOR  # a busy machine must not cause elections


def environment(**more):
    kept = {name: value for name, value in os.environ.items() if not name.startswith("KATHIKON_")}
    kept.update(LONG=str(LONG), KATHIKON_TIMEOUT=f"{30 * FACTOR}s")
    return {**kept, "PYTHONPATH": str(ROOT / "client/python"), "PYTHONDONTWRITEBYTECODE": "1", **{k: str(v) for k, v in more.items()}}


async def within(seconds, condition):
    """What the condition gives once that is true, or its last value."""
    until = time.monotonic() + seconds * FACTOR
    while not (value := await condition()) and time.monotonic() < until:
        await asyncio.sleep(0.1)
    return value


def free_port():
    """One on which nobody listens, nor on that 80 above: rigs of several trees run side by side."""
    for port in range(18000 + os.getpid() % 1000, 19900):
        with socket.socket() as client, socket.socket() as http_, contextlib.suppress(OSError):
            client.bind(("127.0.0.1", port))
            http_.bind(("127.0.0.1", port + 80))
            return port
    sys.exit("no port is free")


class Node:
    def __init__(self, port, folder, *settings, http_port=None):
        self.port, self.http = port, http_port or port + 80
        words = [BUILD / "kathikond", "--data", folder / "node", "--listen_client", f"127.0.0.1:{port}",
                 "--listen_http", f"127.0.0.1:{self.http}", *settings]
        with open(folder / "node.log", "wb") as log:
            self.process = subprocess.Popen(words, stderr=log, env=environment())
        self.threads = ThreadPoolExecutor(AT_ONCE)

    def _call(self, method, path, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=PATIENCE * FACTOR)
        try:
            connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"} if body else {})
            answer = connection.getresponse()
            text = answer.read()
        finally:
            connection.close()
        if answer.status >= 400:
            raise OSError(f"{method} {path}: {answer.status} {text[:300]!r}")
        return json.loads(text) if text else {}

    async def call(self, method, path, body=None):
        return await asyncio.get_running_loop().run_in_executor(self.threads, self._call, method, path, body)

    async def leader(self):
        return (await self.call("GET", "/v1/cluster"))["groups"][0]["leader"]

    async def is_ready(self):
        try:
            return await self.call("GET", "/v1/sessions") is not None
        except OSError:
            return False


def reserve_port():
    """Returns a bound socket. A node can still listen on its port, but the kernel does not assign that port to anyone else."""
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    return reserved


@contextlib.asynccontextmanager
async def one_node(folder, *settings):
    """Starts a cluster of one node, and yields the node."""
    with reserve_port() as client, reserve_port() as http_:
        node = Node(client.getsockname()[1], folder, *settings, http_port=http_.getsockname()[1])
        try:
            if not await within(PATIENCE, node.is_ready):
                raise AssertionError("the node does not start")
            yield node
        finally:
            node.process.kill()
            node.process.wait()


@contextlib.asynccontextmanager
async def three_nodes(folder):
    """Starts a cluster, and yields its nodes in the order of their ids."""
    reservations = [reserve_port() for _ in range(9)]
    ports = [reserved.getsockname()[1] for reserved in reservations]
    members = " ".join(f"{number + 1}=127.0.0.1:{ports[number]}" for number in range(3))
    nodes = []
    try:
        for number in range(3):
            (folder / str(number)).mkdir()
            nodes.append(Node(ports[3 + number], folder / str(number), "--node_id", str(number + 1), "--members", members,
                              "--election_timeout", str(ELECTION_MS), http_port=ports[6 + number]))
        for node in nodes:
            if not await within(PATIENCE, node.is_ready):
                raise AssertionError("the cluster does not start")
        yield nodes
    finally:
        for node in nodes:
            node.process.kill()
            node.process.wait()
        for reserved in reservations:
            reserved.close()
