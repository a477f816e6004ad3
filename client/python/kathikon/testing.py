"""Test helpers for applications: record enqueued jobs, or start a real node.

    with recorded() as jobs:            # needs no server
        sign_up("ada@example.org")
    assert jobs[0].args == {"to": "ada@example.org"}
    jobs.run()                          # runs the jobs inline; exceptions propagate to the test

    with node():                        # starts kathikond in a temporary directory
        assert send_mail.enqueue("ada@example.org").outcome == "new"
"""
from __future__ import annotations

import asyncio
import inspect
import json
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

from .attempt import Attempt, running
from .client import Client, default
from .http1 import Pool
from .job import Job, Made, NewJob
from .secret import Secret
from .settings import parse_url
from .task import tasks
from .transport import Transport, all_transports, to_json


class Recorded(list[NewJob[Any]]):
    """The recorded jobs, in enqueue order. Their arguments have been through JSON, as a worker would receive them.

    `calls` lists all other requests, such as batches, schedules and cancellations, as (method, path, body) tuples.
    """

    def __init__(self) -> None:
        super().__init__()
        self.calls: list[tuple[str, str, Any]] = []

    def take(self, job: NewJob[Any]) -> None:
        body = json.loads(to_json(job.body()))
        self.append(NewJob(job.worker, body["args"], job.options, job.id))

    def run(self) -> None:
        """Run the recorded jobs inline, including any jobs that they enqueue. Exceptions propagate to the caller."""
        for job in self:
            facts = {"id": job.id, "worker": job.worker, "queue": job.options.queue or "default", "attempt": 1, "max_attempts": 1,
                     "tags": list(job.options.tags or ()), "args": job.args, "meta": job.options.meta}
            token = running.set(Attempt(facts, lambda percent, note: None))
            try:
                value = tasks[job.worker].function(**job.args)
                if inspect.iscoroutine(value):
                    asyncio.run(value)
            finally:
                running.reset(token)


@contextmanager
def recorded() -> Iterator[Recorded]:
    """Record all clients' requests instead of sending them, and yield a `Recorded` list.

    A call that needs a real response, such as waiting for a result, raises RuntimeError.
    """
    jobs = Recorded()

    async def enqueue(client: Client, pool: Pool, job: NewJob[Any]) -> Job[Any]:
        jobs.take(job)
        return Job(job.id, "available", "new", client)

    def enqueue_many(client: Client, many: Iterable[NewJob[Any]]) -> Made:
        before = len(jobs)
        for job in many:
            jobs.take(job)
        return Made(len(jobs) - before, 0, {})

    async def ask(transport: Transport, pool: Pool, method: str, path: str, body: Any = None, **more: Any) -> Any:
        if method == "GET" or path in ("/v1/jobs", "/v1/jobs/claim"):
            raise RuntimeError(f"{method} {path} needs a real response, which recorded() cannot provide; use node()")
        jobs.calls.append((method, path, None if body is None else json.loads(to_json(body))))
        return {}

    with (mock.patch.object(Client, "_enqueue", enqueue), mock.patch.object(Client, "enqueue_many", enqueue_many),
          mock.patch.object(Transport, "ask", ask)):
        yield jobs


@contextmanager
def node(program: str | None = None, settings: str = "", timeout: float = 30.0) -> Iterator[str]:
    """Start a single-node cluster on a free port and yield its URL.

    Inside the block, tasks and all clients created without a `url` use this node. The node and its directory are
    removed when the block ends, or if this process is killed.

    program: the path of kathikond. The default is $KATHIKOND, then kathikond on the PATH.
    settings: extra lines for the node's configuration file.
    timeout: seconds to wait for startup before raising TimeoutError. Raises RuntimeError if the node exits first.
    """
    directory = Path(tempfile.mkdtemp(prefix="kathikon-node-"))
    (directory / "conf").write_text(f"election_timeout = 100\n{settings}\n")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("KATHIKON_")}
    environment["PATH"] = os.environ.get("PATH", "") + ":/usr/local/sbin:/usr/sbin"
    program = program or os.environ.get("KATHIKOND") or "kathikond"
    addresses = ["--listen_client", "127.0.0.1:0", "--listen_http", "127.0.0.1:0"]
    with open(directory / "log", "wb") as log:
        process = subprocess.Popen(
            [program, "--config", directory / "conf", "--data", directory / "data", *addresses],
            stdin=subprocess.DEVNULL, stderr=log, env=environment,
        )
    # This guard kills the node when its stdin closes, which happens however this process exits.
    guard = subprocess.Popen(
        ["/bin/sh", "-c", 'cat >/dev/null; kill -KILL "$0" 2>/dev/null; rm -rf -- "$1"', str(process.pid), directory],
        stdin=subprocess.PIPE,
        start_new_session=True,
    )
    try:
        url = f"http://127.0.0.1:{_port(process, directory / 'log', time.monotonic() + timeout)}"
        with mock.patch.dict(os.environ, KATHIKON_URL=url), ExitStack() as patches:
            for transport in all_transports():
                if not transport.settings.named:
                    there = replace(transport.settings, nodes=parse_url(url), secret=Secret())
                    patches.enter_context(mock.patch.object(transport, "settings", there))
            default.cache_clear()
            yield url
    finally:
        default.cache_clear()
        guard.communicate()
        process.wait()


def _port(process: subprocess.Popen[bytes], log: Path, until: float) -> int:
    while True:
        output = log.read_text()
        port = re.search(r" event=ready .*http_port=(\d+)", output)
        if port is not None and "event=leader_ready" in output:
            return int(port[1])
        if process.poll() is not None:
            raise RuntimeError(f"kathikond exited: {output.strip().rpartition(chr(10))[2]}")
        if time.monotonic() >= until:
            raise TimeoutError("timed out waiting for kathikond to start")
        time.sleep(0.01)
