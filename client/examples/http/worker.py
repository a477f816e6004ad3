#!/usr/bin/env python3
"""Process jobs: worker.py QUEUE...

Each job has a one-minute lease. Longer jobs must extend the lease (POST /v1/jobs/ID/extend). On SIGTERM, the worker
finishes its current job and exits. KATHIKON_HTTP lists the nodes as host:port,host:port.
"""
import http.client
import json
import os
import signal
import sys
import time
from typing import Any

NODES = os.environ.get("KATHIKON_HTTP", "127.0.0.1:7680").split(",")
LEASE_MS = 60000
stops: list[int] = []  # signals received


def send(path: str, body: dict[str, Any]) -> dict[str, Any]:
    """POST a request. After a 503, 504, 507 or connection error, retry on the next node until the lease expires."""
    for _ in range(LEASE_MS // 1000):
        connection = http.client.HTTPConnection(NODES[0], timeout=60)
        try:
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            reply: dict[str, Any] = json.load(response)
            if response.status < 503:
                return reply
        except (OSError, http.client.HTTPException) as error:
            print(error, file=sys.stderr)
        finally:
            connection.close()
        NODES.append(NODES.pop(0))
        time.sleep(1)
    sys.exit("worker.py: no node responded")


def work(job: dict[str, Any]) -> Any:
    """Your handler. The return value is the job's result. An exception fails the attempt, and the job is retried later."""
    return {"sum": sum(job["args"])}


signal.signal(signal.SIGTERM, lambda number, frame: stops.append(number))
while not stops:
    claim = {"queues": sys.argv[1:], "lease_ms": LEASE_MS, "wait_ms": 5000}  # the long poll can delay shutdown by 5 s
    claimed = send("/v1/jobs/claim", claim)
    if "jobs" not in claimed:
        sys.exit(f"worker.py: {claimed.get('detail')}")
    for job in claimed["jobs"]:
        try:
            verb, fields = "complete", {"result": work(job)}
        except Exception as error:
            verb, fields = "fail", {"reason": repr(error)}
        reply = send(f"/v1/jobs/{job['id']}/{verb}", {"token": job["token"], **fields})
        print(job["id"], reply.get("state", reply.get("detail")), flush=True)
