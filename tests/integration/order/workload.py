"""Builds a random workload of groups and dependencies, in which no job can start for an hour."""
import itertools
import random
from dataclasses import dataclass

from harness import wait_for

HOUR_MS = 3600000
QUEUES, TARGET, TASK = ["a", "b", "c"], "target", "selected"


@dataclass(eq=False)
class Job:
    id: str  # Ids ascend in enqueue order.
    kind: str
    fields: dict
    fails: bool = False
    is_due: bool = False  # Only a paused queue keeps the job from starting.
    never_ends: bool = False


class Workload:
    def __init__(self, node, seed, verb, in_batch, group):
        """Prepares for the action `verb`. If `group` is set, the jobs without an ordered group join that group."""
        self.node, self.random, self.verb, self.group = node, random.Random(seed), verb, group
        self.jobs, self.unsent, self.ordered_groups = {}, [], []
        self.batch = self.post("batches")["id"] if self.random.random() < 0.5 or in_batch else None
        for number in range(9):
            self.add_blocked_group(f"g{number}", QUEUES[number % 3])
        self.add_dependencies()
        self.send()
        if verb == "retry":
            wait_for(self.fail_all, "jobs still become available")
        assert not self.claim(), "the workload is not blocked"
        for queue in QUEUES if verb == "move" else ():
            self.post(f"queues/{queue}/pause")
        self.wake(jobs[0] for jobs in self.ordered_groups if jobs[0].is_due)

    def post(self, path, **body):
        return self.node.call("POST", "/v1/" + path, body)

    def claim(self, wait_ms=0):
        jobs = self.post("jobs/claim", queues=[*QUEUES, TARGET], count=500, wait_ms=wait_ms, lease_ms=HOUR_MS)["jobs"]
        return [{"id": job["id"], "token": job["token"]} for job in jobs]

    def wake(self, jobs):
        for job in jobs:
            self.post("jobs/change", jobs=[{"id": job.id, "schedule_in_ms": 0}])

    def is_settled(self):
        """Returns true if no dependent is left to unblock or cancel. Each write processes some of them."""
        def counts():
            return [queue["counts"] for queue in self.node.call("GET", "/v1/queues")["queues"]]
        before = counts()
        self.post("queues/unused/pause")
        return counts() == before

    def fail_all(self):
        is_last = self.is_settled()
        while leases := self.claim():
            self.post("jobs/fail", jobs=[{**lease, "reason": "down", "permanent": True} for lease in leases])
            is_last = False
        return is_last

    def listed(self, states):
        """Yields each job in one of the `states`, with its current queue."""
        for state in states:
            cursor = ""
            while cursor is not None:
                page = self.node.call("GET", f"/v1/jobs?limit=1000&state={state}{cursor}")
                yield from ((self.jobs[row["id"]], row["queue"]) for row in page["jobs"])
                cursor = page["cursor"] and "&cursor=" + page["cursor"]

    def add(self, kind, queue, is_selected=True, **fields):
        owner = {"worker": TASK, "batch": self.batch} if is_selected else {"worker": "other", "batch": None}
        job = Job(f"{len(self.jobs) + 1:032x}", kind, {"queue": queue, "group": self.group, **owner, **fields})
        self.jobs[job.id] = job
        self.unsent.append({"id": job.id, **job.fields})
        return job

    def send(self):
        for _, rows in itertools.groupby(self.unsent, lambda row: row["batch"]):
            rows = list(rows)
            for at in range(0, len(rows), 1000):
                status, answer = self.node.request("POST", "/v1/jobs/enqueue", {"jobs": rows[at:at + 1000]})
                assert status < 207, answer
        self.unsent = []

    def attempt(self, job, outcome):
        self.send()
        [lease] = self.claim()
        assert lease["id"] == job.id, "another job than expected has started"
        if outcome in ("snoozed", "woken"):
            self.post(f"jobs/{job.id}/snooze", token=lease["token"], delay_ms=HOUR_MS)
        elif outcome in ("discarded", "backoff"):
            fields = {"permanent": True} if outcome == "discarded" else {"retry_in_ms": HOUR_MS}
            self.post(f"jobs/{job.id}/fail", token=lease["token"], reason="down", **fields)

    def add_blocked_group(self, key, queue):
        pick = self.random.choice
        heads = ["backoff", "snoozed", *(["running", "limited"] if self.verb in ("cancel", "delete") else ["woken"])]
        head = "discarded" if self.verb == "retry" else pick(heads)
        is_selected, size = key == "g0" or self.random.random() < 0.85, pick([2, 3, 4])
        if head == "limited":
            jobs = [self.add("limited group", queue, is_selected, group=key, group_limit=1) for _ in range(size)]
            self.attempt(jobs[0], "running")
            return
        retried = pick([0, 0, 1, size])

        def add(count):
            kind = f"group with a {head} head and {retried} retried jobs"
            return [self.add(kind, queue, is_selected, group=key, group_ordered=True, priority=pick([0, 5])) for _ in range(count)]
        jobs = add(size)
        for job in jobs[:retried]:
            self.attempt(job, "discarded")
        for job in jobs[:retried]:
            self.post(f"jobs/{job.id}/retry")
        jobs = jobs[retried:] + jobs[:retried]
        for job in jobs if head == "discarded" else jobs[:1]:
            self.attempt(job, head)
        if head in ("snoozed", "woken") and self.random.random() < 0.4:
            jobs += add(300)  # The group needs several commands, but would take too long to run.
            jobs[size + 2].never_ends = True
        for job in jobs:
            job.is_due = head == "woken"
        self.ordered_groups.append(jobs)

    def add_dependencies(self):
        pick, chance = self.random.choice, self.random.random
        delay = {} if self.verb == "retry" else {"schedule_in_ms": HOUR_MS}
        roots = [self.add("root", pick(QUEUES), **delay) for _ in range(6)]
        for root in roots:
            root.fails = chance() < 0.4
        upstream = [jobs[0] for jobs in self.ordered_groups if delay and not jobs[0].is_due] + roots
        pages = self.random.sample(range(40), pick([1, 1, 2]))
        for step in range(40):
            queue = pick(QUEUES)
            if step in pages:  # More than a page separates some jobs from their dependents.
                fields = delay if delay and chance() < 0.5 else {"after": [pick(roots).id], "if_failed": pick(["cancel", "run"])}
                for _ in range(1050):
                    self.add("filler", queue, **fields)
            after = [job.id for job in self.random.sample(upstream[-pick([3, 99]):], pick([1, 1, 2]))]
            fields = {"after": after, "if_failed": pick(["cancel", "run", "run", "wait"])}
            kind = "if_failed=" + fields["if_failed"]
            if chance() < 0.15:
                self.ordered_groups.append([self.add("ordered " + kind, queue, group=f"s{step}", group_ordered=True, **fields) for _ in range(3)])
            else:
                upstream.append(self.add(kind, queue, chance() < 0.9 or self.verb == "undo", **fields))
