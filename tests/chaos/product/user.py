"""One user of the cluster, who creates jobs from a random stream, sends them through one client, and records them."""
import base64
import random

from history import checksum
from waiting import Failure, tries


class User:
    def __init__(self, run):
        self.run, self.history = run, run.history
        self.random = random.Random(run.random.getrandbits(64))
        self.producer = self.random.choice(run.producers)
        self.name = self.new_id()[:8]

    def new_id(self):
        return self.random.randbytes(16).hex()

    def noise(self, size):
        """Returns text that does not compress."""
        return base64.b64encode(self.random.randbytes(size))[:size].decode()

    def job(self, queue="work", size=None, args=(), may_end=("completed",), **options):
        """Returns a new job. Unless `size` and `args` say otherwise, it may be large, use a step, or fail at first."""
        if size is None:
            size = self.random.choice([10, 10, 10, 900, 5000])
        args = {"data": self.noise(size), "step": self.random.random() < 0.3, "failures": int(self.random.random() < 0.1),
                "upstream": "after" in options, "needs": ".", **dict(args)}
        job = {"id": self.new_id(), "worker": "task", "queue": queue, **options}
        self.history.jobs[job["id"]] = {**job, "meta": None, "checksum": checksum(args["data"]), "may_end": may_end,
                                        "client": self.producer.name, "outcome": "unknown"}
        return {**job, "args": args}

    def note(self, jobs, **facts):
        for job in jobs:
            self.history.jobs[job["id"]].update(facts)

    def _enqueue(self, jobs):
        outcome = self.producer.enqueue(jobs)
        if outcome in ("stored", "duplicate"):
            self.note(jobs, outcome=outcome)
        elif outcome not in ("full", "unavailable", "unknown"):
            raise Failure(f"{self.producer.name} cannot enqueue {len(jobs)} jobs from {jobs[0]['id']} on: {outcome[:1000]}")
        return outcome

    def offer(self, jobs):
        """Sends new jobs once, and returns the outcome."""
        outcome = self._enqueue(jobs)
        if len(jobs) == 1 and outcome in ("full", "unavailable"):
            self.note(jobs, outcome="rejected")
        return outcome

    def send(self, jobs):
        """Sends jobs until the cluster acknowledges them."""
        for _ in tries(lambda: f"the cluster to accept {len(jobs)} jobs from {self.producer.name}: {outcome}"):
            outcome = self._enqueue(jobs)
            if outcome in ("stored", "duplicate"):
                return

    def send_ordered(self, count, groups, queue="work", **more):
        """Sends one bulk request with the jobs of several ordered groups, and returns the jobs."""
        jobs = [self.job(queue, group=f"{self.name}-{n % groups}", group_ordered=True, **more) for n in range(count)]
        self.send(jobs)
        self.history.sequences.append([job["id"] for job in jobs])
        return jobs
