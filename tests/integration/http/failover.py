"""Checks over HTTP that every acknowledged job runs exactly once while leaders are killed.

    failover.py NODES FILE

NODES lists the HTTP ports, as in "127.0.0.1:7680,...". Until FILE exists, producers enqueue jobs with their own ids, and
workers claim with a session and a claim number. Each client retries on another node until it gets a response. A live node
must not return 5xx. The script prints its counts, and exits with 1 if a job was lost, duplicated or rejected.
"""

import http.client
import json
import os
import sys
import threading
import time
import uuid

NODES = [node.rsplit(":", 1) for node in sys.argv[1].split(",")]
UNTIL = sys.argv[2]
PRODUCERS, WORKERS = 4, 4
PATIENCE_S = 60 * int(os.environ.get("KTH_TIME_FACTOR", "1"))  # for one request, over all nodes
HOUR_MS = 3600000  # no lease or session expires during the test

lock = threading.Lock()
all_made = threading.Event()
made, runs, faults = set(), {}, []


class Caller:
    """Keeps a connection to one node, and takes the next when that goes away."""

    def __init__(self, first):
        self.node = first
        self.connection = None

    def send(self, method, path, body):
        """The answer's JSON. The same request goes to node after node until one answers."""
        until = time.monotonic() + PATIENCE_S
        while time.monotonic() < until:
            try:
                if self.connection is None:
                    host, port = NODES[self.node % len(NODES)]
                    self.connection = http.client.HTTPConnection(host, int(port), timeout=PATIENCE_S)
                target = f"{path}?timeout_ms={min(PATIENCE_S * 500, 600000)}"
                self.connection.request(method, target, json.dumps(body), {"Content-Type": "application/json"})
                answer = self.connection.getresponse()
                text = answer.read()
            except (OSError, http.client.HTTPException):
                self.connection, self.node = None, self.node + 1
                time.sleep(0.05)
                continue
            if answer.status >= 300:
                with lock:
                    faults.append(f"{method} {path}: {answer.status} {text[:300]!r}")
            return json.loads(text)
        with lock:
            faults.append(f"{method} {path}: no node answered")
        return {}


def produce(number):
    caller = Caller(number)
    while not os.path.exists(UNTIL):
        job = uuid.uuid4().hex
        answer = caller.send("POST", "/v1/jobs", {"id": job, "worker": "ledger", "args": {"by": number}})
        if answer.get("id") == job:
            with lock:
                made.add(job)


def work(number):
    caller = Caller(number)
    session = uuid.uuid4().hex
    caller.send("PUT", f"/v1/sessions/{session}", {"name": f"ledger-{number}", "ttl_ms": HOUR_MS})
    claim = 0
    while True:
        claim += 1
        wanted = {"session": session, "number": claim, "count": 5, "wait_ms": 500, "lease_ms": HOUR_MS}
        is_last = all_made.is_set()
        jobs = caller.send("POST", "/v1/jobs/claim", wanted).get("jobs", [])
        if not jobs and is_last:
            return
        for job in jobs:
            with lock:
                runs[job["id"]] = runs.get(job["id"], 0) + 1
            caller.send("POST", f"/v1/jobs/{job['id']}/complete", {"token": job["token"], "result": number})


def main():
    threads = [threading.Thread(target=produce, args=(i,)) for i in range(PRODUCERS)]
    threads += [threading.Thread(target=work, args=(i,)) for i in range(WORKERS)]
    for thread in threads:
        thread.start()
    for thread in threads[:PRODUCERS]:
        thread.join()
    all_made.set()
    for thread in threads[PRODUCERS:]:
        thread.join()
    lost = [job for job in made if job not in runs]
    twice = [job for job, count in runs.items() if count > 1]
    states = [Caller(0).send("GET", f"/v1/jobs/{job}", None).get("state") for job in list(made)[:50]]
    print(f"{len(made)} jobs, {len(lost)} lost, {len(twice)} ran twice, {len(faults)} refusals")
    for fault in faults[:10]:
        print(fault)
    return int(bool(lost or twice or faults or not made or set(states) != {"completed"}))


if __name__ == "__main__":
    sys.exit(main())
