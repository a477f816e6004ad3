"""Runs one row of producer_rows.json with one producer. See README.md."""
import asyncio
import contextlib
import itertools
import json
import re
import subprocess
import time

import spool_jobs
from links import Link, NameServer
from nodes import BUILD, FACTOR, PATIENCE, cluster, environment, reserve_port, within

STORED = "new|exists"  # A busy machine can make the client repeat any request.
ERLANG_FLAGS = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"  # With busy waiting, a VM can need minutes to start on a busy machine.
FRESH_SECONDS = 2  # A client with one address replaces a connection that has been idle for longer.
GROUPS = 100  # of an ordered bulk enqueue
SLOW_SHARE = 0.6  # the part of the row's timeout that a slow upload takes


def expect(condition, fault):
    if not condition:
        raise AssertionError(fault)


class ProducerRun:
    """Each step of a row calls the method `step_NAME` with the step's other items."""

    def __init__(self, node, runtime, row, folder, command):
        self.row, self.command = row, command
        self.queue = re.sub("[^a-z0-9]+", "-", f"producer {runtime} {row['name']}".lower())
        self.folder = folder / self.queue
        self.spool = self.folder / "spool"
        self.spool.mkdir(parents=True)
        self.clusters = {"ours": node}
        self.timeout = row.get("timeout", 3600) * FACTOR
        self.requests = []
        self.links = [Link(node, self.requests, SLOW_SHARE * self.timeout) for _ in range(row.get("links", 1))]
        self.names = NameServer([link.host for link in self.links])
        self.cleanup = contextlib.AsyncExitStack()
        self.used = self.links[0]
        self.producer = self.began = None
        self.expected = {}  # the fields that each job must have, by its idempotency key

    async def play(self):
        async with self.cleanup:
            await self.start()
            for number, (name, *arguments) in enumerate(self.row["steps"], 1):
                try:
                    await getattr(self, f"step_{name.replace(' ', '_')}")(*arguments)
                except (AssertionError, asyncio.TimeoutError) as error:
                    return f"step {number} ({name}): {str(error) or 'the call hangs'}"
        return ""

    async def start(self):
        await self.listen()
        self.producer = await self.spawn(self.command, **self.variables)

    async def listen(self) -> None:
        """Starts the links and the DNS server, and sets the variables that lead a producer to them."""
        port = self.cleanup.enter_context(reserve_port()).getsockname()[1]
        for link in self.links:
            await link.listen(port)
            self.cleanup.callback(link.close)
        dns, _ = await asyncio.get_running_loop().create_datagram_endpoint(lambda: self.names, ("127.0.0.1", 0))
        self.cleanup.callback(dns.close)
        hosts = ["queue.test"] if self.row.get("named") else [link.host for link in self.links]
        self.variables = {"KATHIKON_URL": ",".join(f"http://{host}:{port}" for host in hosts), "KATHIKON_TIMEOUT": f"{self.timeout}s",
                          "DNS_PORT": dns.get_extra_info("sockname")[1], **self.settings()}

    def settings(self):
        return {"KATHIKON_SPOOL": self.spool} if self.row.get("spool") else {}

    async def spawn(self, command, **variables):
        async def stop():
            if process.returncode is None:
                process.kill()
            await process.wait()

        with open(self.folder / "log", "ab") as log:
            process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, limit=1 << 24,
                                                           env=environment(ERL_FLAGS=ERLANG_FLAGS, **variables), start_new_session=True)
        self.cleanup.push_async_callback(stop)
        return process

    async def cluster(self, name):
        """Returns the node of the named cluster, which starts on first use."""
        if name not in self.clusters:
            [node] = await self.cleanup.enter_async_context(cluster(1, self.folder / name))
            self.clusters[name] = node
            await node.call("PATCH", f"/v1/queues/{self.queue}", {"backoff": "fixed"})  # creates the queue
        return self.clusters[name]

    def chosen(self, which):
        return {"all": self.links, "used": [self.used], "others": [link for link in self.links if link is not self.used]}[which]

    def job(self, size=0):
        return {"task": "t", "args": {"text": "x" * size}, "options": {"queue": self.queue}}

    def job_with(self, fields, **options):
        """Returns a new job, which the step `stored fields` expects to have these fields."""
        key = f"{self.queue} {len(self.expected)}"
        self.expected[key] = fields
        return spool_jobs.job(key, queue=self.queue, **options)

    def send(self, do, *jobs, trace=None):
        headers = dict(zip(("traceparent", "tracestate"), trace.split(" ", 1))) if trace else {}
        self.producer.stdin.write(json.dumps({"do": do, "jobs": jobs, "trace": headers}).encode() + b"\n")

    async def outcome(self, want, what="the outcome"):
        line = (await asyncio.wait_for(self.producer.stdout.readline(), PATIENCE * FACTOR)).decode().strip()
        expect(re.fullmatch(want, line), f"{what} is {line!r} instead of {want!r}")

    def spooled(self):
        return [json.loads(line) for path in sorted(self.spool.glob("*.jobs")) for line in path.read_bytes().splitlines()]

    # ---- Steps ----

    async def step_begin(self, size=0):
        for link in self.links:
            link.seen.clear()
        self.requests.clear()
        self.began = time.monotonic()
        self.send("enqueue", self.job(size))

    async def step_finish(self, want=STORED):
        await self.outcome(want)
        self.used = self.requests[-1][0]

    async def step_enqueue(self, want=STORED):
        await self.step_begin()
        await self.step_finish(want)

    async def step_upload(self):
        await self.step_begin(200_000)
        await self.step_finish()

    async def step_fault(self, which, fault):
        for link in self.chosen(which):
            link.apply(fault)

    async def step_move(self, which, cluster):
        for link in self.chosen(which):
            link.node = await self.cluster(cluster)

    async def step_dns(self, answer):
        self.names.set(answer if answer in ("fails", "hangs") else [link.host for link in self.chosen(answer)])

    async def step_idle(self, seconds):
        await asyncio.sleep(seconds)

    async def step_sees(self, count, what):
        async def has_seen():
            return sum(link.seen[what] for link in self.links) >= count

        expect(await within(PATIENCE, has_seen), f"the links saw fewer than {count} {what}")

    async def step_leaves_faults(self):
        async def has_left():
            await self.step_enqueue()
            return not self.requests[0][0].fault

        expect(await within(4 * PATIENCE, has_left), "the client stays with a faulty link")  # A busy machine can spoil surveys.

    async def step_avoided_faults(self):
        expect(not any(link.fault for link, _ in self.requests), "the request went to a faulty link")

    async def step_jobs(self, cluster, count):
        jobs = (await self.clusters[cluster].call("GET", f"/v1/jobs?state=available&queue={self.queue}"))["jobs"]
        expect(len(jobs) == count, f"{cluster} has {len(jobs)} jobs instead of {count}")

    async def step_warns(self, pattern):
        async def count():
            return len(re.findall(pattern, (self.folder / "log").read_text()))

        expect(await within(PATIENCE, count) == 1, f"the log has {pattern!r} {await count()} times")

    async def step_fork(self, want):
        parents, fresh_until = self.requests[-1], self.began + FRESH_SECONDS
        self.requests.clear()
        self.send("fork", self.job())
        await self.outcome(want)
        expect(parents not in self.requests, "the child used its parent's connection")
        await self.step_enqueue(want)
        expect(self.requests[0] == parents or time.monotonic() > fresh_until, "the parent lost its connection")
        serials = [path.name.partition("-")[2] for path in self.spool.glob("*.jobs")]
        expect(len(set(serials)) == len(serials), "the child could have overwritten a spool file of its parent")

    async def enqueue_each(self, jobs, want):
        for job in jobs:
            self.send("enqueue", job)
            await self.outcome(want, f"the outcome of {json.dumps(job)[:200]}")

    async def step_valid_jobs(self, want):
        await self.enqueue_each(spool_jobs.VALID, want)

    async def step_invalid_jobs(self):
        await self.enqueue_each(spool_jobs.INVALID, "invalid")
        expect(not self.spooled(), "the spool has an invalid job")

    async def step_late_jobs(self):
        await self.enqueue_each(spool_jobs.LATE, "invalid")
        expect(not self.spooled(), "the spool has a job that could never run")

    async def step_mixed_bulk(self):
        self.send("bulk", self.job(), spool_jobs.INVALID[0], self.job())
        await self.outcome("invalid")

    async def step_waiting_max(self, count):
        await self.clusters["ours"].call("PATCH", f"/v1/queues/{self.queue}", {"waiting_max": count})

    async def step_ordered_bulk(self, count):
        self.links[0].before[b'"n":%d' % (count - 1)] = lambda: self.step_waiting_max(0)  # The last request could now overtake.
        self.send("bulk", *({"task": "t", "args": {"n": n}, "options": {"queue": self.queue, "group": f"g{n % GROUPS}", "group_ordered": True}}
                            for n in range(count)))
        await self.outcome("(?!invalid|unknown).+")
        await self.step_waiting_max(0)

    async def step_runs_in_order(self, count):
        node, ran = self.clusters["ours"], []
        claim = {"queues": [self.queue], "count": GROUPS, "lease_ms": 3_600_000}
        while len(ran) <= count and (jobs := (await node.call("POST", "/v1/jobs/claim", claim))["jobs"]):
            ran += [job["args"]["n"] for job in jobs]
            await node.call("POST", "/v1/jobs/complete", {"jobs": [{"id": job["id"], "token": job["token"]} for job in jobs]})
        expect(len(ran) == count, f"{len(ran)} jobs ran instead of {count}")
        for group in range(GROUPS):
            order = [n for n in ran if n % GROUPS == group]
            expect(order == list(range(group, count, GROUPS)), f"a group ran in the order {order}")

    async def named_job(self, name):
        """Returns the job of the steps `submit`. The first word of its name selects its options."""
        kind, _, rest = name.partition(" ")
        ordered = {"queue": self.queue, "group": "g", "group_ordered": True}
        if kind == "member":
            batch = await self.clusters["ours"].call("POST", "/v1/batches", {})
            options = {**ordered, "group": "members", "batch": batch["id"]}
        elif kind == "after":
            options = {"queue": f"{self.queue}/after", "after": [self.id_of(rest).upper()]}
        else:
            options = {"plain": {"queue": f"{self.queue}/other"}, "elsewhere": {**ordered, "queue": f"{self.queue}/other"},
                       "unordered": {"queue": self.queue}, "second": {**ordered, "queue": f" {self.queue} "}}.get(kind, ordered)
        return spool_jobs.job(f"{self.queue} {name}", args={"name": name}, **options)

    def id_of(self, name):
        return spool_jobs.id_of(f"{self.queue} {name}")

    async def step_restart(self):
        self.producer.stdin.close()
        self.producer = await self.spawn(self.command, **self.variables)

    async def step_submit(self, want, *names):
        await self.enqueue_each([await self.named_job(name) for name in names], want)

    async def step_submit_bulk(self, spooled, direct):
        before = len(self.spooled())
        self.send("bulk", *[await self.named_job(name) for name in direct[:1] + spooled + direct[1:]])
        await self.outcome("(?!invalid|unknown).+")
        written = [line["args"]["name"] for line in self.spooled()[before:]]
        expect(written == spooled, f"the spool got {written} instead of {spooled}")
        for name in direct:
            expect("state" in await self.clusters["ours"].call("GET", f"/v1/jobs/{self.id_of(name)}"), f"the job {name!r} was not stored")

    async def step_ran(self, *names):
        node, ran = self.clusters["ours"], []
        while jobs := (await node.call("POST", "/v1/jobs/claim", {"queues": [self.queue], "count": GROUPS, "lease_ms": 3_600_000}))["jobs"]:
            ran += [job["args"]["name"] for job in jobs if job["args"]["name"] in names]
            await node.call("POST", "/v1/jobs/complete", {"jobs": [{"id": job["id"], "token": job["token"]} for job in jobs]})
        expect(ran == list(names), f"the jobs ran in the order {ran}")

    async def step_traced_jobs(self, want):
        for trace in spool_jobs.TRACES:
            self.send("enqueue", self.job_with({"trace": trace}), trace=trace)
            await self.outcome(want)
            self.send("bulk", self.job_with({"trace": trace}), self.job_with({"trace": trace}, delay=3600), trace=trace)
            await self.outcome("(?!invalid|unknown).+")

    async def step_damaged_traces(self):
        for trace in spool_jobs.DAMAGED_TRACES:
            self.send("enqueue", self.job_with({"trace": None}), trace=trace)
            await self.outcome("spooled")

    async def step_numeric_strings(self, want):
        for name in "priority", "max_attempts", "group_limit":
            await self.enqueue_each([self.job_with({name: 2}, group="g", **{name: text}) for text in spool_jobs.STRINGS_FOR_TWO], want)
            await self.enqueue_each([spool_jobs.job("invalid", group="g", **{name: text}) for text in spool_jobs.INVALID_NUMBERS], "invalid")

    async def step_stored_fields(self):
        for key, fields in self.expected.items():
            record = await self.clusters["ours"].call("GET", f"/v1/jobs/{spool_jobs.id_of(key)}")
            expect("state" in record, f"the job {key!r} was not stored")
            stored = {name: record.get(name) for name in fields}
            expect(stored == fields, f"the job {key!r} has {stored} instead of {fields}")

    async def step_relay(self, cluster):
        async def is_empty():
            return not any(self.spool.glob("*.jobs"))

        node = await self.cluster(cluster)
        await self.spawn([BUILD / "kathikon", "relay", "--spool", self.spool], KATHIKON_NODES=f"127.0.0.1:{node.port}")
        expect(await within(PATIENCE, is_empty), "the relay does not empty the spool")
        reasons = [path.read_text() for path in self.spool.glob("refused/*.why")]
        expect(not reasons, f"the relay rejected jobs: {reasons}")

    async def step_same_jobs(self, *clusters):
        for job in spool_jobs.VALID:
            records = [await self.clusters[name].call("GET", f"/v1/jobs/{spool_jobs.id_of(job['options']['key'])}") for name in clusters]
            ignored = {"history", "inserted_at_ms", "called_at_ms", "available_at_ms"}
            ignored |= {key for key, option in (("scheduled_at_ms", "at"), ("expires_at_ms", "expires_at")) if option not in job["options"]}
            different = [key for key in set(itertools.chain(*records)) - ignored if records[0].get(key) != records[1].get(key)]
            expect(not different, f"{json.dumps(job)[:200]} differs in {different}")
