"""A single-node cluster of any release, with its HTTP API and its CLI."""
import base64
import contextlib
import itertools
import os
import random
import shlex
import subprocess
from collections.abc import Callable, Iterator

from harness import ENVIRONMENT, Cluster, wait_for

Results = Iterator[tuple[str, object]]  # Combinations and their results.
HANG_S = 60 * int(os.environ["KTH_TIME_FACTOR"])
DAY_MS = 86_400_000  # Leases and delays of this length never end during a run.
ORDERED = {"group": "tenant", "group_ordered": True}
SETTINGS = {"segment_size": "8M", "log_level": "error"}
numbers = itertools.count(1)


def new_id():
    return f"{next(numbers):032x}"


def new_queue():
    return f"q{next(numbers)}"


def noise(size: int) -> str:
    """Returns a new string that does not compress."""
    return base64.b64encode(random.Random(next(numbers)).randbytes(size))[:size].decode()


def conclusive(trial: Callable[["Node", int], str | None], node: "Node") -> str:
    """Returns the result of a trial that must act within a window. A trial that misses it returns None, and is repeated at twice the scale."""
    for scale in (1, 2, 4, 8, 16, 32):
        if result := trial(node, scale):
            return result
    raise TimeoutError(f"{trial.__name__} always missed its window")


class Node:
    def __init__(self, server):
        self.server, self.programs, self.request = server, server.program.parent, server.request
        self.environment = {**ENVIRONMENT, "PATH": f"{self.programs}:{os.environ['PATH']}", "KATHIKON_CONFIG": os.devnull,
                            "KATHIKON_NODES": server.client, "KATHIKON_TIMEOUT": f"{HANG_S}s"}

    def call(self, method, path, **body):
        """Returns the body of a response that must be successful."""
        status, result = self.request(method, path, body or None)
        if status >= 300 or status == 207:
            raise OSError(f"{method} {path}: {status} {result}")
        return result

    def status(self, method, path, headers=None, **body):
        """Returns the status of a response, followed by the type of an error."""
        status, result = self.request(method, path, body or None, headers)
        return f"{status} {result['type'].removeprefix('urn:kathikon:')}" if status >= 400 else str(status)

    def cli(self, words, stdin="", check=False):
        """Runs the CLI, and returns the finished process."""
        return subprocess.run([self.programs / "kathikon", *shlex.split(words)], env=self.environment, input=stdin, stdout=subprocess.PIPE,
                              text=True, timeout=5 * HANG_S, check=check)

    def enqueue(self, queue, task="task", **options):
        return self.call("POST", "/v1/jobs", id=new_id(), queue=queue, worker=task, **options)["id"]

    def claim(self, queue, count=1):
        return self.call("POST", "/v1/jobs/claim", queues=[queue], count=count, lease_ms=DAY_MS)["jobs"]

    def report(self, job, outcome, **body):
        """Reports the outcome of a claimed job, and returns the status."""
        return self.status("POST", f"/v1/jobs/{job['id']}/{outcome}", token=job["token"], **body)

    def state(self, job_id):
        return self.request("GET", f"/v1/jobs/{job_id}")[1].get("state", "gone")

    def checkpoint(self, job):
        return self.request("GET", f"/v1/jobs/{job['id']}/checkpoint")[1].get("checkpoint")

    def counts(self, queue):
        counts = self.request("GET", f"/v1/queues/{queue}")[1].get("counts", {})
        return ", ".join(f"{count} {state}" for state, count in sorted(counts.items()) if count) or "no jobs"

    def wait_for_tick(self, delay_ms=20):
        """Waits until the node has done the background work that is due, such as ending a backoff of 1 ms."""
        job_id = self.enqueue("ticks", schedule_in_ms=delay_ms)
        wait_for(lambda: self.state(job_id) == "available")

    def metric(self, name):
        lines = self.call("GET", "/metrics").splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith(f"kathikon_{name} "))


@contextlib.contextmanager
def started(programs, **settings):
    """Starts a new cluster, and yields its node."""
    with Cluster(1, program=programs / "kathikond", **SETTINGS, **settings) as [server]:
        wait_for(lambda: (cluster := server.call("GET", "/v1/cluster"))["level"] == cluster["level_known"])
        yield Node(server)
