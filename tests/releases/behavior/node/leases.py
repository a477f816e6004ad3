"""What becomes of jobs whose worker crashes, freezes or repeats a claim."""
import itertools
import signal
import subprocess
import time
from pathlib import Path

from node import DAY_MS, Node, Results, conclusive, new_id, new_queue, wait_for


class Session:
    """A worker's session, with a new queue."""

    def __init__(self, node: Node) -> None:
        self.node, self.id, self.queue = node, new_id(), new_queue()
        node.call("PUT", f"/v1/sessions/{self.id}", name="worker", host=self.queue, pid=1, ttl_ms=DAY_MS)

    def claim(self, number: int, lease_ms: int = DAY_MS, **options: int) -> list[dict]:
        return self.node.call("POST", "/v1/jobs/claim", queues=[self.queue], session=self.id, number=number, lease_ms=lease_ms, **options)["jobs"]

    def crash(self, jobs: list[dict]) -> None:
        """Sends the reports of a watchdog, and waits until the retries are due."""
        for job in jobs:
            self.node.report(job, "fail", reason="the worker's process ended", retry_in_ms=1)
        self.node.wait_for_tick()


def are_finished(node: Node, ids: list[str]) -> bool:
    return all(node.state(job_id) in ("completed", "discarded") for job_id in ids)


def errors(node: Node, job_id: str) -> list[str]:
    return [error["reason"] for error in node.call("GET", f"/v1/jobs/{job_id}")["errors"]]


def poison_job(node: Node) -> Results:
    session, numbers = Session(node), itertools.count(1)
    poison, healthy = (node.enqueue(session.queue, max_attempts=3) for _ in range(2))

    def work() -> bool:
        jobs = session.claim(next(numbers), count=2)
        if any(job["id"] == poison for job in jobs):
            session.crash(jobs)
        elif jobs:
            node.report(*jobs, "complete")
        return are_finished(node, [poison, healthy])

    wait_for(work)
    yield "a poison job", f"{node.state(poison)} after {len(errors(node, poison))} crashes; {errors(node, poison)[-1]}"
    yield "a job beside a poison job", node.state(healthy)


def postponed_job(node: Node, _scale: int) -> str | None:
    """Returns whether the queue has a waiting time, or None if the job may have become due again."""
    session = Session(node)
    _, postponed = (node.enqueue(session.queue, max_attempts=3) for _ in range(2))
    for number in (1, 2):
        session.crash(session.claim(number, count=2))
    for number in (3, 4):
        session.claim(number)
    waits = node.call("GET", f"/v1/queues/{session.queue}")["oldest_available_ms"] > 0
    is_due = node.call("GET", f"/v1/jobs/{postponed}")["available_at_ms"] <= time.time() * 1000
    return None if is_due else f"the queue has {'a' if waits else 'no'} waiting time"


def prefetched_job(node: Node) -> Results:
    session = Session(node)
    for task in ("running", "prefetched"):
        node.enqueue(session.queue, task)
    session.crash(session.claim(1, count=1, prefetch=1))
    for job in session.claim(2, count=2):
        yield f"crash with a {job['worker']} job", f"the next attempt is {job['attempt']}"


def empty_claims(node: Node) -> Results:
    for name, number in (("an outdated", 1), ("the latest", 2)):
        session = Session(node)
        session.claim(1)
        session.claim(2)
        node.enqueue(session.queue)
        yield f"repeat {name} empty claim", f"claims {len(session.claim(number))}; the next claims {len(session.claim(3))}"


def repeated_claim(node: Node, lease_s: int) -> str | None:
    """Returns the order in which two leases expire, or None if the first expired before its claim was repeated."""
    session = Session(node)
    ids = [node.enqueue(session.queue, task, max_attempts=1) for task in ("first", "second")]
    for number in (1, 2, 1):
        if not session.claim(number, 1000 * lease_s):
            return None
        node.wait_for_tick()
    wait_for(lambda: are_finished(node, ids))
    return f"expire in the order {[job['worker'] for job in node.call('GET', f'/v1/jobs?state=discarded&queue={session.queue}')['jobs']]}"


def frozen_worker(node: Node, scale: int) -> str | None:
    """Freezes the node and `kathikon work` until the watchdogs have killed the commands. Returns None if a lease ended for another reason.

    A released worker requeues a job whose thread froze just between two polls, so the result covers several jobs."""
    queue = new_queue()
    ids = [node.enqueue(queue, max_attempts=1, lease_ms=2000 * scale) for _ in range(4)]
    script = "[ -s $KATHIKON_JOB_ID ] || { echo $$ >$KATHIKON_JOB_ID; exec sleep 3600; }"

    def pids() -> list[str]:
        return [pid for file in map(Path, ids) if file.exists() for pid in file.read_text().split()]

    def running() -> int:
        return sum(Path("/proc", pid).exists() for pid in pids())

    with subprocess.Popen(["kathikon", "work", "--queue", queue, "--concurrency", str(len(ids)), "--exec", script], env=node.environment) as worker:
        try:
            wait_for(lambda: len(pids()) == len(ids) or "discarded" in node.counts(queue))
            for process in (node.server.process, worker):
                process.send_signal(signal.SIGSTOP)
            froze_in_time = running() == len(ids)
            wait_for(lambda: not running())
            for process in (worker, node.server.process):
                process.send_signal(signal.SIGCONT)
            if not froze_in_time:
                return None
            wait_for(lambda: are_finished(node, ids))
        finally:
            worker.kill()
    reasons = {reason for job_id in ids for reason in errors(node, job_id)}
    if "lease expired" in reasons:
        return None
    return f"discarded with {sorted(reasons)}" if reasons else node.counts(queue)


def observe(node: Node) -> Results:
    for part in (poison_job, prefetched_job, empty_claims):
        yield from part(node)
    yield "two claims, repeat the first", conclusive(repeated_claim, node)
    if node.call("GET", "/v1/cluster")["level"] > 4:  # In 0.4.0, leases expire while the node is frozen.
        yield "kathikon work, freeze it and the node", conclusive(frozen_worker, node)
    if node.call("GET", "/v1/cluster")["level"] > 5:
        yield "a job waits for another process", conclusive(postponed_job, node)
