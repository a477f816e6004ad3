"""Runs combinations of jobs and events against a worker program, and prints their effects. README.md describes such a program."""
import os
import subprocess
import sys
from collections import Counter
from itertools import product
from pathlib import Path

from processes import CLOSED_PORT, HANG_SECONDS, Node, start, until
from version import FACTOR

# A worker notices most events in a heartbeat, after a third of the lease. After an outage, it must also reconnect within the lease.
SHORT_LEASE_MS = 15_000
TIMEOUT = "15s"  # In an outage, a Go worker may notice an expired lease only after a request has timed out.
SERIAL_JOBS = 40


def effects(name):
    path = Path("effects", name)
    return path.read_text().splitlines() if path.exists() else []


def connections(node, prefix, ids):
    """Returns the number of connections that carried a kind of command for these jobs."""
    return len({record["client"] for record in node.commits() if record["command"].startswith(prefix) and set(record["jobs"]) & set(ids)})


class Job:
    """One combination, which is enqueued when it is created."""

    def __init__(self, node, hook, use, end, event=None, **options):
        self.node, self.name = node, ", ".join(filter(None, (hook, use, event, end)))
        defaults = {"worker": "work", "queue": hook, "max_attempts": 1 if event else 3, "lease_ms": 120_000}
        self.id = node.call("POST", "/v1/jobs", {"args": {"use": use, "end": end}, **defaults, **options})["id"]

    def record(self):
        return self.node.job(self.id)

    def await_effect(self, effect):
        until(f"the effect '{effect}' of {self.name}", lambda: effect in effects(self.id))

    def await_hook(self):
        def has_ended():
            counts = Counter(effects(self.id))
            return counts["begin"] == counts["commit"] + counts["rollback"]
        until(f"the hook of {self.name}", has_ended)

    def result(self, states=("completed", "discarded", "cancelled")):
        """Waits for one of the states, and returns the job's line."""
        until(f"the end of {self.name}", lambda: self.record()["state"] in states)
        self.await_hook()
        record = self.record()
        return f"{self.name}: {record['state']} after {record['attempts']} attempts: {' '.join(effects(self.id)) or 'no effects'}"


def show_producer(node):
    until("the producer", lambda: effects("produced"))
    ids = effects("serial")
    print(f"producer, {len(ids)} jobs in a row: {connections(node, 'enqueue', ids)} connections")
    subprocess.run([os.environ["KATHIKON"], "relay", "--spool", "spool", "--exit-when-idle", "100ms"],
                   stdout=sys.stderr, check=True)
    for line in sorted(effects("enqueues")):
        name, result = line.split(": ")
        if result != "rejected":
            if record := node.job(result):
                result = f"stored with priority {record['priority']} and {'a' if 'trace' in record else 'no'} trace"
            else:
                result = "accepted, but not stored"
        print(f"producer, {name}: {result}")


def show_connections(node):
    """Prints whether the worker reuses connections. The exact number depends on how its requests overlap."""
    jobs = [Job(node, "plain", "no step", "succeed", group="serial", group_ordered=True) for _ in range(SERIAL_JOBS)]
    jobs[-1].result()
    count, limit = connections(node, "complete", [job.id for job in jobs]), SERIAL_JOBS // 4
    print(f"worker, {SERIAL_JOBS} jobs in a row: {f'1 to {limit}' if 1 <= count <= limit else count} connections")


def show_outcomes(node, hooks, uses, ends):
    combinations = [*product(hooks, ["no step", *uses], ["succeed", "fail", "snooze"]), *product(hooks, ["no step"], ends)]
    # These hooks and uses matter for only one outcome.
    only = {"retrying": "fail", "swallowing": "fail", "failing-commit": "succeed", "large step": "succeed"}
    jobs = [Job(node, hook, use, end) for hook, use, end in combinations if only.get(hook, end) == only.get(use, end) == end]
    lines = [job.result() for job in jobs]
    commits = Counter(job_id for record in node.commits() if "heartbeat" not in record["command"] for job_id in record["jobs"])
    for job, line in zip(jobs, lines):
        print(f"{line}; {commits[job.id]} cluster commits")


def start_waiting(node, combinations, event, **options):
    """Returns jobs whose handlers are waiting for the event."""
    jobs = [Job(node, *combination, event, **options) for combination in combinations]
    for job in jobs:
        job.await_effect("wait")
    return jobs


def show_stops(node, reactions, cleanups):
    limited = start_waiting(node, reactions, "time limit", worker="limited")
    cancelled = start_waiting(node, reactions + cleanups, "cancel", lease_ms=SHORT_LEASE_MS)
    lost = start_waiting(node, reactions, "lost lease", lease_ms=SHORT_LEASE_MS)
    for job in cancelled:
        node.call("POST", f"/v1/jobs/{job.id}/cancel", {"request": True})
    for job in lost:
        node.call("POST", f"/v1/jobs/{job.id}/fail", {"token": job.record()["token"], "reason": "the test ended the lease"})
    for job in limited + cancelled + lost:
        job.await_effect("stopped")
        print(job.result())


def show_outage(node, hooks, reactions):
    """Stops the node until the short leases have run out. Meanwhile, the handlers with long leases return."""
    within = start_waiting(node, product(hooks, ["no step"], ["finish offline"]), "outage within the lease")
    beyond = start_waiting(node, reactions, "outage beyond the lease", lease_ms=SHORT_LEASE_MS)
    node.kill()
    Path("offline").touch()
    for job in beyond:
        job.await_effect("stopped")
        job.await_hook()
    node.start()
    for job in within + beyond:
        print(job.result())


def show_shutdown(node, worker, combinations):
    jobs = start_waiting(node, combinations, "shutdown")
    for queue in {hook for hook, _, _ in combinations}:
        node.call("POST", f"/v1/queues/{queue}/pause")  # A claim that is still open must not take a requeued job.
    worker.terminate()
    print(f"worker, shutdown: exit code {worker.wait(HANG_SECONDS)}")
    for job in jobs:
        print(job.result(("available", "completed", "discarded")))


def drive(command, hooks=(), uses=(), ends=(), has_task_clients=False, can_shut_down=True):
    """Prints all combinations. The lists have the features that the program supports in addition to the basic ones."""
    hooks = ["plain", *hooks]
    usual_hooks = [hook for hook in hooks if hook in ("plain", "around", "transaction")]
    reactions = list(product(usual_hooks, ["no step"], ["give up", "return"]))
    cleanups = [("plain", use, "clean up") for use in uses if use in ("step", "checkpoint")]
    for directory in "effects", "spool":
        os.mkdir(directory)
    node, remote = Node(), []
    os.environ.update(KATHIKON_TIMEOUT=TIMEOUT, HOOKS=" ".join(hooks[1:]),
                      CLOSED_URL=f"http://127.0.0.1:{CLOSED_PORT.getsockname()[1]}", TIME_LIMIT=str(1 + FACTOR))
    for hook in hooks:
        node.call("PATCH", f"/v1/queues/{hook}", {"backoff": "fixed", "backoff_base_ms": 1, "backoff_cap_ms": 1})
    if has_task_clients:
        second = Node(1)
        os.environ["SECOND_URL"] = second.url
        remote = [Job(second, queue, "no step", "succeed", "second cluster", worker="remote") for queue in ("listed", "remote")]
    worker = start(*command)
    show_producer(node)
    show_connections(node)
    show_outcomes(node, hooks, uses, ["discard", "large result", *ends])
    if remote:  # The queues have a strict order, so a worker that serves both has claimed the listed queue's job first.
        print(remote[1].result())
        print(remote[0].result(("available", "completed")))
    show_stops(node, reactions, cleanups)
    if not os.environ.get("KATHIKON_COMPAT"):  # No conflict involves an outage.
        show_outage(node, usual_hooks, reactions)
    show_shutdown(node, worker, [*product(usual_hooks, ["no step"], ["give up"]), *cleanups] if can_shut_down else [])
