#!/usr/bin/python3
"""Runs rows.json with a worker of each runtime, and the other rows with each package. See README.md."""
import argparse
import asyncio
import contextlib
import json
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from management_run import ManagementRun
from nodes import AT_ONCE, BUILD, FACTOR, HERE, PATIENCE, ROOT, Node, environment, free_port, reserve_port, three_nodes, within
from producer_run import ProducerRun
from proxy import Proxy
from tester_run import TesterRun

HOW = {  # what runs a runtime's file
    ".py": [os.environ.get("KTH_PYTHON") or "/usr/bin/python3", "-B"],
    ".rb": ["ruby"],
    ".mjs": (os.environ.get("KTH_JAVASCRIPT") or "node").split(),
    ".sh": ["sh"],
    ".c": [],
    ".ex": [],
    ".go": [],
}
LATE = "claimed, released, "  # on a machine that stands still for as long as a lease, a job goes back first: that counts no attempt
ON_CLIENT_PORT = ("work", "libkathikon")  # they speak the client protocol, all others HTTP
CONCURRENCY = 2  # of a worker, unless its row sets another
LEASE = 4 * FACTOR  # seconds
HOUR = 3600  # seconds: a grace time or backoff that no row outlasts
YEAR_MS = 365 * 24 * HOUR * 1000
RUNTIMES = {path.stem: path for path in sorted((HERE / "runtimes").iterdir()) if path.suffix in HOW}
PRODUCERS = {path.stem: path for path in (HERE / "producers").iterdir() if path.suffix in HOW}
TESTERS = {path.stem: path for path in (HERE / "testers").iterdir() if path.suffix in HOW}
# The arguments that select another kind of I/O in a producer. Only Debian's Python has the libraries for green threads.
VARIANTS = {"python": ["asyncio"] if os.environ.get("KTH_PYTHON") else ["asyncio", "eventlet", "gevent"]}


def lives(pid):
    """Whether it runs; what has ended and waits for its parent does not."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def is_runnable(pid):
    """Returns whether any thread of the process or of its descendants is running or waiting for a processor."""
    for task in Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(OSError):
            if ") R " in (task / "stat").read_text() or any(map(is_runnable, (task / "children").read_text().split())):
                return True
    return False


def has_signal(pid):
    """Whether a signal was sent to the process and has not been delivered yet."""
    return lives(pid) and not re.search(r"(?m)^ShdPnd:\s+0+$", Path(f"/proc/{pid}/status").read_text())


def story(job):
    """Returns a job's history after its enqueue, such as "claimed, failed: time limit". A permanent failure is "discarded"."""
    reasons = {error["attempt"]: error["reason"] for error in job["errors"]}
    attempt = 0
    words = []
    for item in job["history"]:
        attempt += item["event"] == "claimed"
        if item["event"] in ("enqueued", "due"):
            continue
        if item["event"] in ("released", "snoozed"):
            attempt -= 1
        word = "discarded" if item["to"] == "discarded" else item["event"]
        words.append(f"{word}: {reasons.get(attempt)}" if item["event"] == "failed" else word)
    if max(job.get("scheduled_at_ms", 0), job.get("available_at_ms", 0)) > job["inserted_at_ms"] + 2 * YEAR_MS:
        words.append("waits for years")
    return ", ".join(words)


class Run:
    """One row with one runtime: a queue, a proxy and a worker of its own."""

    def __init__(self, node, runtime, row, folder):
        self.node, self.runtime, self.row = node, runtime, row
        self.queue = re.sub("[^a-z0-9]+", "-", f"{runtime} {row['name']}".lower())
        self.folder = folder / self.queue
        self.folder.mkdir()
        self.started = self.folder / "started"  # a handler writes the id of what runs into it
        self.jobs = []  # (name, id)
        self.batch = {}  # the field that makes a new job a member of the row's batch
        self.terminal = os.openpty() if row.get("terminal") else ()

    async def enqueue(self, name):
        queue = f"{self.queue}-2" if name == "second" else self.queue
        job = {"worker": name, "queue": queue, "args_text": self.row.get("args_text", "{}"), "max_attempts": 2,
               "lease_ms": self.row.get("lease_ms", LEASE * 1000), **self.batch}
        return (await self.node.call("POST", "/v1/jobs", job))["id"]

    async def add(self, name):
        """Enqueues a job whose history is judged."""
        self.jobs.append((name, await self.enqueue(name)))

    async def prepare(self):
        """Configures the queue, and enqueues the jobs that wait when the worker starts."""
        backoff_ms = self.row.get("backoff_ms", HOUR * 1000)
        await self.node.call("PATCH", f"/v1/queues/{self.queue}", {"backoff": "fixed", "backoff_base_ms": backoff_ms})
        if self.row.get("batch"):
            self.batch = {"batch": (await self.node.call("POST", "/v1/batches", {"note": self.queue}))["id"]}
        for name in self.row["jobs"]:
            await self.add(name)
        if self.batch:
            await self.node.call("POST", f"/v1/batches/{self.batch['batch']}/close")

    async def leaves_a_job(self):
        """Whether a new job stays unclaimed for longer than any pause between two claims."""
        id = await self.enqueue("ok")
        await asyncio.sleep(3)
        return story(await self.node.call("GET", f"/v1/jobs/{id}")) == ""

    def start(self, proxy):
        path = RUNTIMES[self.runtime]
        command = [*HOW[path.suffix], path if HOW[path.suffix] else self.folder.parent / path.stem]
        ports = {"http": [proxy.http], "client": [proxy.client]}
        if self.row.get("hung"):
            ports = {name: [proxy.hung, *some] for name, some in ports.items()}
        env = environment(
            KATHIKON=BUILD / "kathikon",
            PATH=f"{BUILD}:{os.environ['PATH']}",  # libkathikon starts the CLI.
            KATHIKON_URL=",".join(f"http://{proxy.host}:{port}" for port in ports["http"]),
            KATHIKON_NODES=",".join(f"{proxy.host}:{port}" for port in ports["client"]),
            QUEUE=self.queue, STARTED=self.started, LOG=self.folder / "log", GRACE=self.row.get("grace", HOUR),
            **{"CONCURRENCY": CONCURRENCY, **self.row.get("env", {})},
            **({"EMBEDDED": 1} if self.row.get("embedded") else {}),
        )
        if self.runtime not in ON_CLIENT_PORT:
            del env["KATHIKON_NODES"]
        if self.row.get("nohup"):
            command = ["nohup", *command]
        stdin = self.terminal[1] if self.terminal else subprocess.DEVNULL
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen(command, stdin=stdin, stdout=log, stderr=log, env=env, start_new_session=True)

    async def session(self, worker):
        rows = (await self.node.call("GET", "/v1/sessions?limit=1000"))["sessions"]
        return next((f"/v1/sessions/{row['id']}" for row in rows if row["pid"] == worker.pid), None)

    async def step(self, step, worker, proxy):
        if isinstance(step, (int, float)):
            await asyncio.sleep(step)
        elif step.startswith("SIG"):
            worker.send_signal(signal.Signals[step])

            async def is_delivered():  # two pending signals would count as one
                return not has_signal(worker.pid)

            await within(PATIENCE, is_delivered)
        elif step.startswith("job "):
            await self.add(step[4:])
        elif step == "misbehave":
            proxy.misbehave()

            async def has_refused():
                return proxy.in_place > 0

            if not await within(PATIENCE, has_refused):
                raise AssertionError("the worker sends no request")
        elif step == "go":
            self.started.with_suffix(".go").touch()
        elif step == "hook ends":

            async def has_hook_ended():
                return re.search(b"hook (committed|rolled back)", (self.folder / "log").read_bytes())

            await within(PATIENCE, has_hook_ended)
        elif step == "no claims":
            if not await within(PATIENCE, self.leaves_a_job):
                raise AssertionError("the worker goes on claiming")
        elif step == "others end":

            async def have_ended():
                return not await self.fault_of_jobs(self.jobs[1:])

            if not await within(PATIENCE, have_ended):
                raise AssertionError(await self.fault_of_jobs(self.jobs[1:]))
        elif step == "lease expires":

            async def has_expired():
                return (await self.node.call("GET", f"/v1/jobs/{self.jobs[0][1]}"))["state"] != "executing"

            if not await within(PATIENCE, has_expired):
                raise AssertionError("the lease is still being renewed")
        elif step == "watchdog sleeps":
            samples = []

            async def stays_asleep():
                samples.append(is_runnable(worker.pid))
                return samples[-3:] == [False] * 3

            if not await within(PATIENCE, stays_asleep):
                raise AssertionError("the watchdog never sleeps")
        elif step == "cancel":
            await self.node.call("POST", f"/v1/jobs/{self.jobs[0][1]}/cancel", {"request": True})
        elif step == "forget":
            await self.node.call("DELETE", await self.session(worker))
        else:  # quiet, stop
            await self.node.call("POST", f"{await self.session(worker)}/{step}")

    async def fault_of_jobs(self, jobs):
        """Describes the first job whose history differs from what the row wants. Returns "" if there is none."""
        for name, id in jobs:
            job = await self.node.call("GET", f"/v1/jobs/{id}")
            want = self.row.get("want", {}).get(name, "claimed, completed")
            if not re.fullmatch(f"({LATE}){{0,2}}({want})", story(job), re.DOTALL):
                return f"{name}: {story(job) or 'nothing happened'}"
        return ""

    async def fault_of_batch(self):
        """Returns "" if the row has no batch, or once the queue has one batch that succeeded with the wanted number of members."""
        if "members" not in self.row:
            return ""
        jobs = (await self.node.call("GET", f"/v1/jobs?queue={self.queue}&state=completed"))["jobs"]
        batches = [job["batch"] for job in jobs if job.get("batch")]
        if len(batches) != self.row["members"] or len(set(batches)) != 1:
            return f"{len(batches)} completed members in {len(set(batches))} batches"
        state = (await self.node.call("GET", f"/v1/batches/{batches[0]}"))["state"]
        return "" if state == "succeeded" else f"the batch is {state}"

    async def fault_of_rest(self, proxy, worker):
        if proxy.in_place > self.row.get("requests", 1e9):
            return f"{proxy.in_place} requests"
        if self.row.get("refused") and proxy.in_place == 0:
            return "the proxy refused no request"
        if "exit" in self.row:
            wanted = None if self.row["exit"] == "none" else self.row["exit"]

            async def ended():
                return worker.poll() is not None

            if wanted is not None:
                await within(PATIENCE, ended)
            if worker.poll() != wanted:
                return "the worker lives" if worker.poll() is None else f"the worker ended with {worker.poll()}"
        for text in self.row.get("log", []):
            if text.encode() not in (self.folder / "log").read_bytes():
                return f"the worker's output lacks {text!r}"
        if "log_once" in self.row and (count := (self.folder / "log").read_bytes().count(self.row["log_once"].encode())) != 1:
            return f"the worker's output has {self.row['log_once']!r} {count} times"
        if "program" in self.row:
            if not self.started.exists():
                return "the program was never started"
            pid = int(self.started.read_text())

            async def dead():
                return not lives(pid)

            if not await within(PATIENCE, dead):
                os.kill(pid, signal.SIGKILL)
                return "the program lives"
        return ""

    async def play(self):
        async def has_started():
            return self.started.exists() and self.started.read_text() != ""

        fault = ""

        async def is_good():
            nonlocal fault
            fault = await self.fault_of_jobs(self.jobs) or await self.fault_of_batch()
            return not fault or proxy.audit.fault

        async with Proxy(self.node.http, self.node.port, self.row.get("http", []), self.row.get("raw"), self.row.get("trickle")) as proxy:
            await self.prepare()
            worker = self.start(proxy)
            try:
                if "then" in self.row and not await within(PATIENCE, has_started):
                    return "no handler has begun"
                for step in self.row.get("then", []):
                    await self.step(step, worker, proxy)
                await within(PATIENCE, is_good)
                return proxy.audit.fault or fault or await self.fault_of_rest(proxy, worker)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(worker.pid, signal.SIGKILL)
                worker.wait()
                for descriptor in self.terminal:
                    os.close(descriptor)


class BacklogRun(Run):
    """A row with hundreds of jobs, which are judged by their counts instead of their histories."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.first_leader = None

    async def prepare(self):
        await self.node.call("PATCH", f"/v1/queues/{self.queue}", {"backoff": "fixed", "backoff_base_ms": HOUR * 1000})
        for group in self.row["backlog"]:
            job = {"worker": group["name"], "queue": self.queue, "args_text": "{}", "max_attempts": group.get("max_attempts", 2),
                   "lease_ms": self.row.get("lease_ms", LEASE * 1000)}
            await self.node.call("POST", "/v1/jobs/enqueue", {"jobs": [job] * group["count"]})

    async def fault_of_counts(self, limits):
        """Describes the states that have more jobs than their limit allows. A state that is not listed must have no jobs."""
        counts = (await self.node.call("GET", f"/v1/queues/{self.queue}"))["counts"]
        return ", ".join(f"{count} jobs are {state}" for state, count in counts.items()
                         if state != "completed" and count > limits.get(state, 0))

    async def fault_of_jobs(self, jobs):
        return await self.fault_of_counts(self.row.get("at_most", {}))

    async def fault_of_rest(self, proxy, worker):
        if "sees" in self.row and self.row["sees"] not in proxy.seen:
            return f"the proxy saw no {self.row['sees']}"
        if len(proxy.early_leases) > self.row.get("holds_at_most", math.inf):
            return f"the worker claimed {len(proxy.early_leases)} jobs before it could complete one"
        return await super().fault_of_rest(proxy, worker)

    async def step(self, step, worker, proxy):
        if step == "unstarted go back":

            async def holds_only_running_jobs():
                return not await self.fault_of_counts({"available": math.inf, "executing": CONCURRENCY})

            if not await within(PATIENCE, holds_only_running_jobs):
                raise AssertionError("the worker keeps jobs that it cannot start")
        elif step == "jobs are prefetched":

            async def has_prefetched():
                return "prefetched jobs" in proxy.seen

            if not await within(PATIENCE, has_prefetched):
                raise AssertionError("the worker does not prefetch")
        elif step == "rules are spent":

            async def are_spent():
                return not any(rule.get("times") for rule in proxy.rules)

            if not await within(PATIENCE, are_spent):
                raise AssertionError("the worker sends too few requests")
        elif step == "one claim waits":

            async def polls_alone():
                return proxy.audit.lone_polls >= 2

            if not await within(PATIENCE, polls_alone):
                raise AssertionError("the idle worker keeps several claims open")
        elif step == "kill leader":
            self.first_leader.process.kill()
        else:
            await super().step(step, worker, proxy)

    async def play(self):
        if "kill leader" not in self.row.get("then", []):
            return await super().play()
        async with three_nodes(self.folder) as nodes:
            self.first_leader = nodes[await within(PATIENCE, nodes[0].leader) - 1]
            self.node = next(node for node in nodes if node is not self.first_leader)
            return await super().play()


class FullRun(Run):
    """A row on a separate node that is at its memory limit."""

    async def prepare(self):
        await super().prepare()
        for size in (200_000, 4000, 0):  # smaller jobs fill the space that larger jobs leave
            for _ in range(100):
                jobs = [{"worker": "ballast", "args_text": os.urandom(size // 2).hex()} for _ in range(10)]
                if (await self.node.call("POST", "/v1/jobs/enqueue", {"jobs": jobs}))["jobs"][-1].get("status") == 507:
                    break
            else:
                raise AssertionError("the node does not fill up")

    async def fault_of_jobs(self, jobs):
        """Judges by counts, because a full node soon removes completed jobs."""
        counts = (await self.node.call("GET", f"/v1/queues/{self.queue}"))["counts"]
        return ", ".join(f"{count} jobs are {state}" for state, count in counts.items() if count and state != "completed")

    async def play(self):
        async def has_limit():
            return "event=state_max" in (self.folder / "node.log").read_text()

        with reserve_port() as client, reserve_port() as http_:
            self.node = Node(client.getsockname()[1], self.folder, "--state_max", "16M", "--payload_max", "0", http_port=http_.getsockname()[1])
            try:
                return await super().play() if await within(PATIENCE, has_limit) else "the node does not start"
            finally:
                self.node.process.kill()
                self.node.process.wait()


def compile_c(path, program):
    """With the library of this build, and its compiler."""
    compiler = [word for word in (BUILD / "flags").read_text().split() if not word.startswith("-") or "-fsanitize" in word]
    includes = [f"-I{ROOT / 'client/include'}", f"-I{BUILD.parent / 'include'}"]
    libraries = [BUILD / "libkathikon.a", "-lxxhash", "-llz4", "-luv", "-lgnutls", "-lpthread"]
    words = [*compiler, "-std=c11", "-D_GNU_SOURCE", "-Wall", *includes, path, *libraries, "-o", program]
    subprocess.run(words, check=True)


def compile_go(path, program):
    """With the package of this tree, and no network."""
    env = environment(GOCACHE=BUILD.parent / "go", GOFLAGS="-mod=mod", GOPROXY="off", GOTOOLCHAIN="local", GOWORK="off")
    subprocess.run(["go", "build", "-o", program, path], check=True, cwd=ROOT / "client/go", env=env)


def compile_elixir(path, program):
    """The package and the handlers or the producer; the program is a script that starts them."""
    build, module = program.parent / "elixir.build", {"producers": "Producer", "testers": "Tester"}.get(path.parent.name, "Handlers")
    env = environment(MIX_BUILD_PATH=build, MIX_HOME=build, ERL_LIBS=build / "lib")
    subprocess.run(["mix", "compile"], check=True, cwd=ROOT / "client/elixir", env=env, stdout=subprocess.DEVNULL)
    subprocess.run(["elixirc", "-o", build / "lib/kathikon/ebin", path], check=True, env=env)
    program.write_text(f"#!/bin/sh\nERL_LIBS='{build}/lib' exec elixir -e '{module}.main()'\n")
    program.chmod(0o755)


def producer_command(variant, folder):
    runtime, *arguments = variant.split()
    path = PRODUCERS[runtime]
    return [*HOW[path.suffix], path if HOW[path.suffix] else folder / f"{runtime}-producer", *arguments]


def variants(runtime, row):
    return [runtime, *(f"{runtime} {variant}" for variant in VARIANTS.get(runtime, []) if row.get("variants"))]


async def judge(node, runtime, row, folder, gate):
    """Runs one row. Returns the runtime, the row's name, the failure message (empty if the row passed) and the seconds taken."""
    async with contextlib.nullcontext() if row.get("waits") else gate:
        began = time.monotonic()
        if "steps" in row:
            run = (ManagementRun if any(step[0] == "call" for step in row["steps"]) else ProducerRun)(node, runtime, row, folder, producer_command(runtime, folder))
        elif "helper" in row:
            path = TESTERS[runtime]
            run = TesterRun(runtime, row, folder, [*HOW[path.suffix], path if HOW[path.suffix] else folder / f"{runtime}-tester"])
        else:
            run = (BacklogRun if "backlog" in row else FullRun if "full" in row else Run)(node, runtime, row, folder)
        try:
            fault = await run.play()
        except Exception as error:  # of the rig, or a node that is gone: a row that cannot be judged has not passed
            fault = f"{type(error).__name__}: {error}"
        return runtime, row["name"], fault, time.monotonic() - began


def chosen_rows(names):
    rows = [row for file in ("producer_rows.json", "management_rows.json", "tester_rows.json", "rows.json") for row in json.loads((HERE / file).read_text())]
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
    parser.add_argument("--port", type=int, help="of the node that is started; the one 80 above has HTTP")
    parser.add_argument("--keep", action="store_true", help="keep the logs of all workers, and say where")
    chosen = parser.parse_args()
    rows = chosen_rows(chosen.rows)
    folder = Path(tempfile.mkdtemp(prefix="kathikon-workers-"))
    for name in chosen.runtime or RUNTIMES:
        if compiles := {".c": compile_c, ".ex": compile_elixir, ".go": compile_go}.get(RUNTIMES[name].suffix):
            if any("steps" not in row and "helper" not in row for row in rows):
                compiles(RUNTIMES[name], folder / name)
            if any("steps" in row and concerns(name, row) for row in rows):
                compiles(PRODUCERS[name], folder / f"{name}-producer")
            if any("helper" in row and concerns(name, row) for row in rows):
                compiles(TESTERS[name], folder / f"{name}-tester")
    node = Node(chosen.port or free_port(), folder)
    bad = 0
    try:
        if not await within(20, node.is_ready):
            sys.exit(f"the node does not serve: {(folder / 'node.log').read_text()[-600:]}")
        gate = asyncio.Semaphore(AT_ONCE)
        runs = [judge(node, variant, row, folder, gate)
                for row in rows for runtime in chosen.runtime or RUNTIMES if concerns(runtime, row) for variant in variants(runtime, row)]
        for run in asyncio.as_completed(runs):
            runtime, name, fault, took = await run
            word = "FAILED" if fault else "ok"
            bad += bool(fault)
            print(f"{word:8}{runtime:17}{name:28}{took:5.1f} s  {fault}", flush=True)
    finally:
        node.process.kill()
        node.process.wait()
        if chosen.keep or bad:
            print(f"kept: {folder}")
        else:
            shutil.rmtree(folder)
    sys.exit(bad > 0)


if __name__ == "__main__":
    asyncio.run(main())
