#!/usr/bin/env python3
"""Enqueue a job: producer.py KEY QUEUE WORKER ARGS

KEY is an idempotency key, such as "welcome-4711". The same key never creates a second job, so the request is safe to
retry. WORKER is the task name. ARGS is JSON, which the worker receives unchanged. KATHIKON_HTTP lists the nodes as
host:port,host:port.
"""
import http.client
import json
import os
import sys
import time

NODES = os.environ.get("KATHIKON_HTTP", "127.0.0.1:7680").split(",")
TRIES = 60


def enqueue(key: str, queue: str, worker: str, args: str) -> str:
    """Return the job's id. After a 503, 504, 507 or connection error, retry the same request on the next node."""
    body = f'{{"queue": {json.dumps(queue)}, "worker": {json.dumps(worker)}, "args": {args}}}'
    why = ""
    for _ in range(TRIES):
        connection = http.client.HTTPConnection(NODES[0], timeout=60)
        try:
            connection.request("POST", "/v1/jobs", body, {"Content-Type": "application/json", "Idempotency-Key": key})
            response = connection.getresponse()
            reply = json.load(response)
            if response.status < 300:
                return str(reply["id"])
            why = reply.get("detail", reply["title"])
            if response.status < 503:
                break  # a retry would fail the same way
        except (OSError, http.client.HTTPException) as error:
            why = str(error)
        finally:
            connection.close()
        NODES.append(NODES.pop(0))
        time.sleep(1)
    raise RuntimeError(why)


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    try:
        print(enqueue(*sys.argv[1:]))
    except RuntimeError as error:
        sys.exit(f"producer.py: {error}")
