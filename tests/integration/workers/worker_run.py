"""Runs one row of rows.json with a worker."""
import asyncio
import contextlib
import json
import math
import os
import re
import signal
import subprocess
from pathlib import Path

from holds import Holds
from nodes import BUILD, ELECTION_MS, FACTOR, HERE, PATIENCE, cluster, environment, within
from proxy import Proxy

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
OVERDUE_SECONDS = 30  # for which a job keeps its lease after its time limit
HOUR = 3600  # seconds: a grace time or backoff that no row outlasts
YEAR_MS = 365 * 24 * HOUR * 1000
BULK_JOBS = 1000  # in one request
RUNTIMES = {path.stem: path for path in sorted((HERE / "runtimes").iterdir()) if path.suffix in HOW}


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
        if word == "snoozed" and item["to"] == "retryable":
            word = f"throttled: {job.get('progress', {}).get('note')}"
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
        self.lease_ms = row.get("lease_ms", round(row.get("leases", 1) * LEASE * 1000))
        self.env = {"CONCURRENCY": CONCURRENCY, **row.get("env", {})}
        if row.get("short_session"):
            self.env["KATHIKON_SESSION_TTL_MS"] = LEASE * 1000
        self.terminal = os.openpty() if row.get("terminal") else ()

    def place(self, name):
        """Returns the node and the queue of a job."""
        number = name.partition("@")[2] or ("2" if name.startswith("second") else "")
        return self.node, f"{self.queue}-{number}" if number else self.queue

    async def record(self, name, id):
        return await self.place(name)[0].call("GET", f"/v1/jobs/{id}")

    async def has_started(self):
        return self.started.exists() and self.started.read_text() != ""

    async def enqueue(self, name, **more):
        node, queue = self.place(name)
        args = self.row.get("args_text", {})
        job = {"worker": name.partition("@")[0], "queue": queue, "args_text": args if isinstance(args, str) else args.get(name, "{}"),
               "max_attempts": self.row.get("max_attempts", 2), "lease_ms": self.lease_ms, **self.batch, **more}
        if "group" in self.row:
            job["group"] = self.row["group"]
        if self.row.get("scheduled"):
            await node.call("PUT", f"/v1/schedules/{queue}", {"cron": "@yearly", "job": job})
            return (await node.call("POST", f"/v1/schedules/{queue}/run"))["id"]
        return (await node.call("POST", "/v1/jobs", job))["id"]

    async def add(self, name, **more):
        """Enqueues a job whose history is judged."""
        self.jobs.append((name, await self.enqueue(name, **more)))

    async def prepare(self):
        """Configures the queue, and enqueues the jobs that wait when the worker starts."""
        backoff_ms = self.row.get("backoff_ms", HOUR * 1000)
        await self.node.call("PATCH", f"/v1/queues/{self.queue}", {"backoff": "fixed", "backoff_base_ms": backoff_ms})
        if self.row.get("batch"):
            self.batch = {"batch": (await self.node.call("POST", "/v1/batches", {"note": self.queue}))["id"]}
        for name in self.row["jobs"]:
            is_dependent = self.row.get("after") and name == self.row["jobs"][-1]
            await self.add(name, **{"after": [id for _, id in self.jobs]} if is_dependent else {})
        if self.batch:
            await self.node.call("POST", f"/v1/batches/{self.batch['batch']}/close")

    async def leaves_a_job(self):
        """Whether a new job stays unclaimed for longer than any pause between two claims."""
        id = await self.enqueue("ok")
        await asyncio.sleep(3)
        return story(await self.node.call("GET", f"/v1/jobs/{id}")) == ""

    def urls(self, proxy: Proxy) -> list[str]:
        return [f"http://{proxy.host}:{port}" for port in self.ports(proxy, proxy.http)]

    def ports(self, proxy: Proxy, working: int) -> list[int]:
        return [proxy.hung, working] if self.row.get("hung") else [working]

    def start(self, proxy):
        path = RUNTIMES[self.runtime]
        command = [*HOW[path.suffix], path if HOW[path.suffix] else self.folder.parent / path.stem]
        env = environment(
            KATHIKON=BUILD / "kathikon",
            PATH=f"{BUILD}:{os.environ['PATH']}",  # libkathikon starts the CLI.
            KATHIKON_URL=",".join(self.urls(proxy)),
            KATHIKON_NODES=",".join(f"{proxy.host}:{port}" for port in self.ports(proxy, proxy.client)),
            QUEUE=self.queue, STARTED=self.started, LOG=self.folder / "log", GRACE=self.row.get("grace", HOUR),
            **self.env,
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
        elif step.startswith("logs "):

            async def has_logged() -> bool:
                return step[5:].encode() in (self.folder / "log").read_bytes()

            if not await within(PATIENCE, has_logged):
                raise AssertionError(f"the worker's output lacks {step[5:]!r}")
        elif step == "a session passes":
            await asyncio.sleep(LEASE + 2)
            sessions = (await self.node.call("GET", "/v1/sessions?limit=1000"))["sessions"]
            if (lifetimes := {row["ttl_ms"] for row in sessions if row["pid"] == worker.pid}) != {LEASE * 1000}:
                raise AssertionError(f"the worker's sessions have the lifetimes {sorted(lifetimes)}")
        elif step == "session expires":
            async def has_lost_its_worker():
                return (await self.node.call("GET", f"/v1/jobs/{self.jobs[0][1]}/cause")).get("cause") == "lost_worker"

            if not await within(PATIENCE, has_lost_its_worker):
                raise AssertionError("the job does not report a lost worker")
        elif step == "recover":
            proxy.recover()
        elif step == "heartbeats pass":
            wanted = proxy.heartbeats + 3

            async def have_passed() -> bool:
                return proxy.heartbeats >= wanted

            if not await within(PATIENCE, have_passed):
                raise AssertionError("the worker's heartbeats do not reach the node")
        elif step == "heartbeats overtake":

            async def have_overtaken() -> bool:
                return not proxy.holds.missing()

            if not await within(PATIENCE, have_overtaken):
                raise AssertionError(f"heartbeats wait for these requests: {proxy.holds.missing()}")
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
                return (await self.record(*self.jobs[0]))["state"] != "executing"

            if not await within(PATIENCE, has_expired):
                raise AssertionError("the lease is still being renewed")
        elif step == "stays executing":
            await asyncio.sleep(min(LEASE, OVERDUE_SECONDS / 2) + 1)
            if (job := await self.record(*self.jobs[0]))["state"] != "executing":
                raise AssertionError(f"the job has not kept its lease: {story(job)}")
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
            job = await self.record(name, id)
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

    async def fault_of_data(self) -> str:
        """Describes the first result or checkpoint that differs from what the row wants. Returns "" if there is none."""
        for name, id in self.jobs:
            if pattern := self.row.get("results", {}).get(name):
                job = await self.record(name, id)
                result = json.dumps(next((job[key] for key in ("result", "result_text", "result_base64") if key in job), None), sort_keys=True)
                if not re.fullmatch(pattern, result):
                    return f"{name}: the result is {result[:300]}"
        if "saved" in self.row:
            checkpoint = (await self.node.call("GET", f"/v1/jobs/{self.jobs[0][1]}/checkpoint")).get("checkpoint")
            if sorted(checkpoint or {}) != self.row["saved"]:
                return f"the checkpoint is {checkpoint}"
        return ""

    async def fault_of_rest(self, proxy, worker):
        if proxy.in_place > self.row.get("requests", 1e9):
            return f"{proxy.in_place} requests"
        if self.row.get("refused") and proxy.in_place == 0:
            return "the proxy refused no request"
        if "sees" in self.row and self.row["sees"] not in proxy.seen:
            return f"the proxy saw no {self.row['sees']}"
        never = self.row.get("never", [])
        for event in proxy.seen.intersection([never] if isinstance(never, str) else never):
            return f"the proxy saw a {event}"
        if "exit" in self.row:
            wanted = None if self.row["exit"] == "none" else self.row["exit"]

            async def ended():
                return worker.poll() is not None

            if wanted is not None:
                await within(PATIENCE, ended)
            if worker.poll() != wanted and not (wanted == "failure" and worker.poll()):
                return "the worker lives" if worker.poll() is None else f"the worker ended with {worker.poll()}"
        if not re.search(self.row.get("log_matches", "").encode(), (self.folder / "log").read_bytes()):
            return f"the worker's output does not match {self.row['log_matches']!r}"
        for text in self.row.get("log", []):
            if text.encode() not in (self.folder / "log").read_bytes():
                return f"the worker's output lacks {text!r}"
        if "log_once" in self.row and (count := (self.folder / "log").read_bytes().count(self.row["log_once"].encode())) != 1:
            return f"the worker's output has {self.row['log_once']!r} {count} times"

        async def has_counts():  # a handler can outlive its job's outcome
            return all((self.folder / "log").read_bytes().count(text.encode()) >= least for text, least in self.row.get("log_counts", {}).items())

        await within(PATIENCE, has_counts)
        for text, wanted in self.row.get("log_counts", {}).items():
            if (count := (self.folder / "log").read_bytes().count(text.encode())) != wanted:
                return f"the worker's output has {text!r} {count} times"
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
        fault = ""

        async def is_good():
            nonlocal fault
            fault = await self.fault_of_jobs(self.jobs) or await self.fault_of_batch()
            return not fault or proxy.audit.fault

        async with Proxy(self.node.http, self.node.port, self.row.get("http", []), self.row.get("raw"), self.row.get("trickle")) as proxy:
            proxy.holds = Holds(self.row.get("held", {}))
            await self.prepare()
            worker = self.start(proxy)
            try:
                if "then" in self.row and self.row.get("jobs") != [] and not await within(PATIENCE, self.has_started):
                    return "no handler has begun"
                for step in self.row.get("then", []):
                    await self.step(step, worker, proxy)
                await within(PATIENCE, is_good)
                return proxy.audit.fault or fault or await self.fault_of_rest(proxy, worker) or await self.fault_of_data()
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
                   "lease_ms": self.lease_ms}
            await self.node.call("POST", "/v1/jobs/enqueue", {"jobs": [job] * group["count"]})

    async def fault_of_counts(self, limits):
        """Describes the states that have more jobs than their limit allows. A state that is not listed must have no jobs."""
        counts = (await self.node.call("GET", f"/v1/queues/{self.queue}"))["counts"]
        return ", ".join(f"{count} jobs are {state}" for state, count in counts.items()
                         if state != "completed" and count > limits.get(state, 0))

    async def fault_of_jobs(self, jobs):
        return await self.fault_of_counts(self.row.get("at_most", {}))

    async def fault_of_rest(self, proxy, worker):
        if len(proxy.early_leases) > self.row.get("holds_at_most", math.inf):
            return f"the worker claimed {len(proxy.early_leases)} jobs before it could complete one"
        if proxy.audit.requested_max > self.env["CONCURRENCY"] + self.env.get("PREFETCH", 0):  # These jobs could start after a pause.
            return f"the open claims requested {proxy.audit.requested_max} jobs together"
        return await super().fault_of_rest(proxy, worker)

    async def step(self, step, worker, proxy):
        if step == "unstarted go back":

            async def holds_only_running_jobs():
                return not await self.fault_of_counts({"available": math.inf, "executing": CONCURRENCY})

            if not await within(PATIENCE, holds_only_running_jobs):
                raise AssertionError("the worker keeps jobs that it cannot start")
        elif step == "slots fill":

            async def are_full() -> bool:
                return (await self.node.call("GET", f"/v1/queues/{self.queue}"))["counts"]["executing"] == self.env["CONCURRENCY"]

            if not await within(PATIENCE, are_full):
                raise AssertionError("the number of running jobs differs from the concurrency")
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
            self.first_leader.server.process.kill()
        else:
            await super().step(step, worker, proxy)

    async def play(self):
        if "kill leader" not in self.row.get("then", []):
            return await super().play()
        async with cluster(3, self.folder, election_timeout=ELECTION_MS) as [self.first_leader, self.node, _]:
            return await super().play()


class GrowingBatchRun(Run):
    """A row whose jobs add members to their own batch."""

    async def insertion_times(self) -> set[int]:
        """Returns the times of the log entries that added the members. All commands of an entry have the same time."""
        path, cursor, times = f"/v1/jobs?queue={self.queue}-2&state=available&limit={BULK_JOBS}", "", set()
        while True:
            page = await self.node.call("GET", path + cursor)
            times.update(job["inserted_at_ms"] for job in page["jobs"])
            if not page["cursor"]:
                return times
            cursor = f"&cursor={page['cursor']}"

    async def fault_of_rest(self, proxy: Proxy, worker: subprocess.Popen[bytes]) -> str:
        added, entries = self.row["adds"], len(await self.insertion_times())
        requests = len(proxy.enqueues) if self.row.get("singly") else math.ceil(added / BULK_JOBS)
        spare = requests if self.row.get("singly") else 0  # The node may read the commands of a shared request in two parts.
        if len(proxy.enqueues) != requests or entries > requests + spare:
            return f"{added} members took {len(proxy.enqueues)} requests and {entries} log entries"
        batch = await self.node.call("GET", f"/v1/batches/{self.batch['batch']}")
        waiting = (await self.node.call("GET", f"/v1/queues/{self.queue}-2"))["counts"]["available"]
        if (batch["members"], batch["completed"], waiting) != (added + len(self.jobs), len(self.jobs), added):
            return f"{waiting} jobs are waiting, and the batch is {batch}"
        return await super().fault_of_rest(proxy, worker)


class LateTasksRun(Run):
    """A row whose worker can declare its tasks only after it has claimed a foreign job."""

    async def skips_foreign_job(self) -> bool:
        foreign, own = await self.enqueue("foreign"), await self.enqueue("ok")

        async def has_completed() -> bool:
            return (await self.record("ok", own))["state"] == "completed"

        return await within(PATIENCE, has_completed) and story(await self.record("foreign", foreign)) == ""

    async def fault_of_rest(self, proxy: Proxy, worker: subprocess.Popen[bytes]) -> str:
        proxy.recover()
        return "" if await within(PATIENCE, self.skips_foreign_job) else "the worker still claims the jobs of other tasks"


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
            return "event=state_max" in self.node.server.log.read_text()

        async with cluster(1, self.folder, state_max="16M", payload_max=0) as [self.node]:
            return await super().play() if await within(PATIENCE, has_limit) else "the node has no memory limit"
