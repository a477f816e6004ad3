"""Nodes and other child processes, which end when the program exits."""
import atexit
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "integration/harness"))
import harness
from version import FACTOR

HANG_SECONDS = 180 * FACTOR  # on a very busy machine, loading Rails alone can take a minute
CLOSED_PORT = harness.reserve_port()
_started = []


def until(what, condition):
    """Polls the condition, and returns its first true value. Fails at once if a process exits with an error meanwhile."""
    deadline, pause = time.monotonic() + HANG_SECONDS, 0.01
    while not (value := condition()):
        for process in _started:
            if process.returncode is None and (process.poll() or 0) > 0:
                raise subprocess.CalledProcessError(process.returncode, process.args)
        if time.monotonic() > deadline:
            raise TimeoutError(f"still waiting for {what}")
        time.sleep(pause := min(2 * pause, 0.2))
    return value


def start(*command, **environment):
    process = subprocess.Popen(command, env=os.environ | environment, stdout=sys.stderr)
    atexit.register(process.kill)
    _started.append(process)
    return process


def stop(*processes):
    """Shuts the processes down gracefully, and waits for them."""
    for process in processes:
        process.terminate()
    for process in processes:
        process.wait(HANG_SECONDS)


def output(*command, **environment):
    return subprocess.check_output(command, env=os.environ | environment, text=True, timeout=HANG_SECONDS)


class Node(harness.Node):
    """A cluster of one node. Node 0 is the default cluster of all child processes."""

    def __init__(self, number=0):
        self._audit_path, self._audit = Path(f"audit-{number}").absolute(), []
        super().__init__(Path(f"cluster-{number}").absolute(), segment_size="8M", audit_log=self._audit_path)
        if number == 0:
            os.environ.update(KATHIKON_URL=self.url, KATHIKON_NODES=self.client, KATHIKON_TIMEOUT=f"{HANG_SECONDS}s")
        self.start()

    def start(self):
        super().start()
        _started.append(self.process)

    def request(self, *arguments):
        """Makes call() return None for 404."""
        status, result = super().request(*arguments)
        return (200, None) if status == 404 else (status, result)

    def enqueue(self, task, args, **options):
        return self.call("POST", "/v1/jobs", {"worker": task, "args": args, **options})["id"]

    def job(self, id, wait_ms=0):
        return self.call("GET", f"/v1/jobs/{id}?wait_ms={wait_ms}")

    def finished(self, id):
        """Waits for the job's final state, and returns its record."""
        return until(f"job {id}", lambda: (job := self.job(id, 5000))["state"] in ("completed", "discarded", "cancelled") and job)

    def commits(self):
        """Returns the audit records of the commands that changed jobs. Claims are left out, because their number depends on timing."""
        for line in self._audit_path.read_text().split("\n")[len(self._audit):-1]:
            record = json.loads(line)
            self._audit.append({"jobs": [record["job"]] if "job" in record else [], **record})
        return [record for record in self._audit if record["jobs"] and record["status"] == "ok" and "claim" not in record["command"]]
