"""Runs one job for each combination, and prints what happened to it.

A job's arguments are its combination. Its handler appends effects to the file effects/NAME, and inserts rows into app.db. The package's
worker command serves the queue `plain`, and a worker with a hook serves the queue `hooked`.
"""
import itertools
import sqlite3
from collections import namedtuple
from contextlib import contextmanager
from pathlib import Path

from processes import until
from version import FACTOR, since

# An outage must outlast the lease, and a cancellation arrives within a third of it.
LEASE_MS = 10_000 + 2000 * FACTOR
# The first release with each feature, if a package is older than that.
FEATURES = {"charge step": "0.4.0", "row step": "0.4.0", "large step": "0.4.0", "handled large step": "0.4.0", "checkpoint": "0.4.0",
            "external step": "0.5.0", "module step": "0.5.0", "transaction": "0.3.0", "failing commit": "0.3.0", "swallowing hook": "0.3.0",
            "IterationJob": "0.5.0"}


class Case(namedtuple("Case", "hook task work event")):
    """A combination. The handler does the work in each run, and the event happens in its first run."""

    def __str__(self):
        return ", ".join(self)

    def arguments(self):
        return {"name": str(self), "hook": self.hook, "work": self.work, "event": self.event}

    def queue(self):
        return "plain" if self.hook in ("no hook", "own transaction") else "hooked"

    def task_name(self) -> str:
        """Returns the task's name. Each task has a twin with a time limit."""
        return f"limited {self.task}" if "time limit" in self.event else self.task

    def options(self) -> dict[str, int]:
        """Returns the job's options, which prevent a retry that would overlap the late handler."""
        return {"max_attempts": 1} if self.event.endswith(("time limit", "lost lease")) else {}

    def effects(self):
        path = Path("effects", str(self))
        return path.read_text().split() if path.exists() else []


def combine(hooks, tasks, works, events):
    """Returns the combinations for which the version under test has all features."""
    return [Case(*parts) for parts in itertools.product(hooks, tasks, works, events) if all(since(FEATURES.get(part, "0")) for part in parts)]


def wait_for_effect(cases, effect):
    for case in cases:
        until(f"the effect {effect} of {case}", lambda: effect in case.effects())


class Jobs:
    def __init__(self, node):
        self.node, self._ids, self._uncounted = node, {}, set()
        Path("effects").mkdir()
        self._database = sqlite3.connect("app.db")
        self._database.execute("CREATE TABLE invoices (id INTEGER PRIMARY KEY, name TEXT)")
        for queue in "plain", "hooked":
            node.call("PATCH", f"/v1/queues/{queue}",
                      {"backoff": "fixed", "backoff_base_ms": 1, "backoff_cap_ms": 1, "max_attempts": 3, "lease_ms": LEASE_MS})

    def enqueue(self, case):
        return self.node.enqueue(case.task_name(), case.arguments(), queue=case.queue(), **case.options())

    def run(self, cases):
        """Runs one job at a time, because SQLite allows one writer. Any job that appears meanwhile is that job's successor."""
        for case in cases:
            ids = self._ids[case] = [self.enqueue(case)]
            for id in itertools.islice(ids, 20):
                self.node.finished(id)
                known = list(dict.fromkeys(job for commit in self.node.commits() for job in commit["jobs"]))
                ids += known[known.index(ids[-1]) + 1:]

    def begin(self, cases, *, is_counted=False):
        """Starts jobs that wait until their worker stops them. Timing decides the commits of most such jobs."""
        self._ids.update((case, [self.enqueue(case)]) for case in cases)
        self._uncounted.update([] if is_counted else cases)
        wait_for_effect(cases, "wait")

    def finish(self, cases):
        for case in cases:
            self.node.finished(self._ids[case][0])

    def cancel(self, cases):
        self.begin(cases, is_counted=True)
        for case in cases:
            self.node.call("POST", f"/v1/jobs/{self._ids[case][0]}/cancel", {"request": True})
        self.finish(cases)

    def lose_leases(self, cases: list[Case]) -> None:
        self.begin(cases)
        for id in (self._ids[case][0] for case in cases):
            self.node.call("POST", f"/v1/jobs/{id}/fail", {"token": self.node.job(id)["token"], "reason": "the test ended the lease"})
        wait_for_effect(cases, "lost")

    @contextmanager
    def outage(self, cases):
        """Keeps the node down during the block, and until the workers presume that the leases are lost."""
        self.begin(cases)
        self.node.kill()
        yield
        wait_for_effect(cases, "lost")
        self.node.start()
        self.finish(cases)

    def report(self):
        """Prints all results. The workers must have exited, so that the effects are complete."""
        commits = self.node.commits()
        for case, ids in self._ids.items():
            last = self.node.job(ids[-1])
            facts = [last["state"], *([f"jobs={len(ids)}"] if ids[1:] else []), f"attempts={last['attempts']}"]
            if "row" in case.work:
                facts.append("rows=%d" % self._database.execute("SELECT count(*) FROM invoices WHERE name = ?", [str(case)]).fetchone())
            if case not in self._uncounted:
                facts.append(f"commits={sum(id in commit['jobs'] for commit in commits for id in ids)}")
            print(f"{case}: {' '.join(facts)};", *case.effects())
