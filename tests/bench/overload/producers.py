"""Threads that each enqueue one request after the other over HTTP."""
import base64
import http.client
import json
import os
import threading
import time
from dataclasses import dataclass

ID_PREFIX = "#" * 24


@dataclass
class Call:
    began: float
    ended: float = float("inf")
    is_ok: bool = False


class Producers:
    """A call tries one node after the other, with the same job ids. `tries_ms` has the timeout of each try."""

    def __init__(self, nodes, jobs, size, tries_ms=(30000,), pause_s=0):
        self.nodes, self.jobs, self.tries_ms, self.pause_s = nodes, jobs, tries_ms, pause_s
        self.calls, self.threads, self.stopped = [], [], threading.Event()
        self.body = json.dumps({"jobs": [{"id": f"{ID_PREFIX}{n:08x}", "worker": "import", "queue": "bulk",
                                          "args": base64.b64encode(os.urandom(size)).decode()[:size]} for n in range(jobs)]}).encode()

    def grow(self, count):
        for number in range(len(self.threads), count):
            self.threads.append(threading.Thread(target=self._produce, args=[number], daemon=True))
            self.threads[-1].start()

    def finish(self):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def goodput(self, seconds):
        """Waits, and returns the jobs per second that were acknowledged meanwhile."""
        began = time.monotonic()
        time.sleep(seconds)
        return self.jobs * sum(call.is_ok and began <= call.ended < began + seconds for call in self.calls) / seconds

    def latencies(self):
        """Returns the seconds of each call so far, including the unfinished calls."""
        return [min(call.ended, time.monotonic()) - call.began for call in self.calls]

    def _send(self, connection, body, timeout_ms):
        return _enqueue(connection, body, timeout_ms)

    def _produce(self, position):
        connections = [http.client.HTTPConnection(node.http, timeout=60) for node in self.nodes]
        while not self.stopped.wait(self.pause_s):
            body, call = self.body.replace(ID_PREFIX.encode(), os.urandom(12).hex().encode()), Call(time.monotonic())
            self.calls.append(call)
            for timeout_ms in self.tries_ms:
                call.is_ok = self._send(connections[position % len(connections)], body, timeout_ms)
                if call.is_ok or len(self.tries_ms) == 1:
                    break
                position += 1
            call.ended = time.monotonic()


class Uploaders(Producers):
    """Sends NDJSON, and hangs up half a second after the timeout, as `enqueue_many` does."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.body = "\n".join(map(json.dumps, json.loads(self.body)["jobs"])).encode()

    def _send(self, connection, body, timeout_ms):
        connection.close()
        connection.timeout = timeout_ms / 1000 + 0.5
        return _enqueue(connection, body, timeout_ms, "/v1/jobs", "application/x-ndjson")


def _enqueue(connection, body, timeout_ms, path="/v1/jobs/enqueue", content_type="application/json"):
    try:
        connection.request("POST", f"{path}?timeout_ms={timeout_ms}", body, {"Content-Type": content_type})
        response = connection.getresponse()
        return b'"status":' not in response.read() and response.status == 200
    except (OSError, http.client.HTTPException):
        connection.close()
        return False
