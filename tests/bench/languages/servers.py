"""The servers that the language benchmark runs against: three Kathikon nodes, or a Redis that persists nothing."""
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "integration/harness"))
import harness

ROOT, BUILD, Failure = harness.ROOT, harness.BUILD, harness.Failure
QUEUE = "bench"
JOB = json.dumps({"worker": "noop", "queue": QUEUE, "args": {"t": 0, "pad": "x" * 84}}).encode() + b"\n"
FILL_JOBS = 5000  # Jobs per request when the benchmark fills the queue.


def wait_for(what, condition, seconds=60):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.02)
    raise Failure(f"waited {seconds} s for {what}")


def cpu_us(pid):
    """Returns the CPU time of a process and its running descendants, including threads that have ended."""
    try:
        total = time.clock_gettime_ns((~pid << 3) | 2) / 1000  # Linux's id of the process's CPU clock.
        children = [int(child) for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]
    except OSError:
        return cpu_us(pid) if Path(f"/proc/{pid}").exists() else 0  # A thread or the process has just ended.
    return total + sum(map(cpu_us, children))


@contextlib.contextmanager
def process(command, **options):
    """Runs a command in its own process group, and kills that group at the end."""
    child = subprocess.Popen([str(word) for word in command], start_new_session=True, stdin=subprocess.DEVNULL, **options)
    try:
        yield child
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()


class Cluster:
    """Three nodes with default settings. The packages talk to the two followers, or to the leader as libkathikon does."""

    def __init__(self, stack, at_leader=False):
        nodes = stack.enter_context(harness.Cluster(3, new_session=True))
        self.processes, self.leader = [node.process for node in nodes], nodes.leader()
        self.contacts = [node for node in nodes if (node is self.leader) == at_leader]
        self.environment = {"KATHIKON_URL": ",".join(node.url for node in self.contacts)}

    def status(self):
        return self.leader.call("GET", "/v1/cluster")

    def waiting(self):
        return self.status()["counts"]["available"]

    def finished(self):
        return self.status()["completed_total"]

    def requests(self):
        """Returns the commands that the packages' nodes have received. Each HTTP request of the benchmark is one command."""
        pages = (node.call("GET", "/metrics") for node in self.contacts)
        return sum(int(re.search(r"(?m)^kathikon_client_requests_total (\d+)", page)[1]) for page in pages)

    def fill(self, count):
        for _ in range(0, count, FILL_JOBS):
            status, result = self.leader.request("POST", "/v1/jobs", JOB * FILL_JOBS, {"Content-Type": "application/x-ndjson"})
            if status != 200:
                raise Failure(f"cannot fill the queue: {status} {result}")

    def open_queue(self, is_open):
        self.leader.call("POST", f"/v1/queues/{QUEUE}/{'resume' if is_open else 'pause'}")


class Redis:
    LISTS = {"bullmq": f"bull:{QUEUE}:wait", "celery": QUEUE, "sidekiq": f"queue:{QUEUE}"}

    def __init__(self, stack, system):
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-"))
        self.port = stack.enter_context(harness.reserve_port()).getsockname()[1]
        self.list = self.LISTS[system]
        self.environment = {"REDIS_PORT": str(self.port)}
        self.processes = [stack.enter_context(process(
            ["redis-server", "--port", self.port, "--bind", "127.0.0.1", "--dir", folder, "--save", ""], stdout=subprocess.DEVNULL))]
        wait_for("Redis to be ready", lambda: self.call("PING") == "PONG")

    def call(self, command):
        with socket.create_connection(("127.0.0.1", self.port), 60) as connection, connection.makefile("rb") as response:
            connection.sendall(command.encode() + b"\r\n")
            line = response.readline().decode().strip()
            return response.read(int(line[1:])).decode() if line.startswith("$") else line[1:]

    def waiting(self):
        return int(self.call(f"LLEN {self.list}"))

    def finished(self):
        """Returns a number that grows by one for each job that a worker takes, while no jobs are added."""
        return -self.waiting()

    def requests(self):
        """Returns the reads from client connections, so a pipeline counts as one request."""
        return int(re.search(r"total_reads_processed:(\d+)", self.call("INFO stats"))[1])
