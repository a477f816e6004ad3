"""A single-node cluster of any release, with its HTTP API and its CLI."""
import base64
import contextlib
import http.client
import itertools
import json
import os
import random
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator

Results = Iterator[tuple[str, object]]  # Combinations and their results.
HANG_S = 60 * int(os.environ["KTH_TIME_FACTOR"])
DAY_MS = 86_400_000  # Leases and delays of this length never end during a run.
ORDERED = {"group": "tenant", "group_ordered": True}
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("KATHIKON_")}
free_ports = [int(os.environ["KTH_FIRST_PORT"]) + offset for offset in (0, 3, 6)]
numbers = itertools.count(1)


def new_id():
    return f"{next(numbers):032x}"


def new_queue():
    return f"q{next(numbers)}"


def noise(size: int) -> str:
    """Returns a new string that does not compress."""
    return base64.b64encode(random.Random(next(numbers)).randbytes(size))[:size].decode()


def wait_for(condition):
    deadline = time.monotonic() + HANG_S
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"the condition is still false after {HANG_S} s")
        time.sleep(0.05)
    return value


def conclusive(trial: Callable[["Node", int], str | None], node: "Node") -> str:
    """Returns the result of a trial that must act within a window. A trial that misses it returns None, and is repeated at twice the scale."""
    for scale in (1, 2, 4, 8, 16, 32):
        if result := trial(node, scale):
            return result
    raise TimeoutError(f"{trial.__name__} always missed its window")


class Node:
    def __init__(self, programs, port):
        self.programs, self.port, self.process = programs, port, None
        self.connection = http.client.HTTPConnection("127.0.0.1", port + 1, timeout=HANG_S)
        self.environment = {**ENVIRONMENT, "PATH": f"{programs}:{os.environ['PATH']}", "KATHIKON_CONFIG": os.devnull,
                            "KATHIKON_NODES": f"127.0.0.1:{port}", "KATHIKON_TIMEOUT": f"{HANG_S}s"}

    def request(self, method, path, body=None, headers=None):
        """Returns the status and the body of the response. A body is either JSON or a string."""
        text = json.dumps(body) if isinstance(body, dict) else body
        with contextlib.closing(self.connection):
            self.connection.request(method, path, text, {"Content-Type": "application/json", **(headers or {})})
            response = self.connection.getresponse()
            text = response.read().decode()
        return response.status, json.loads(text) if "json" in response.getheader("Content-Type", "") else text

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
def started(programs, *flags):
    """Starts a new cluster, and yields its node."""
    port = free_ports.pop(0)
    node = Node(programs, port)
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen(
            [programs / "kathikond", "--data", f"{directory}/data", "--segment_size", "8M", "--log_level", "error",
             "--listen_client", f"127.0.0.1:{port}", "--listen_http", f"127.0.0.1:{port + 1}", "--members", f"1=127.0.0.1:{port + 2}", *flags],
            env=ENVIRONMENT) as process:
        node.process = process

        def is_at_highest_level():
            if process.poll() is not None:
                raise RuntimeError(f"the node exited with code {process.returncode}")
            try:
                cluster = node.call("GET", "/v1/cluster")
            except OSError:
                return False
            return cluster["level"] == cluster["level_known"]

        try:
            wait_for(is_at_highest_level)
            yield node
        finally:
            process.kill()
    free_ports.append(port)
