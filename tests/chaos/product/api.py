"""Sends requests to the cluster over HTTP, SQS and the CLI. Each run has its own network namespace, so the ports are fixed."""
import http.client
import json
import random
import subprocess
import threading
import uuid

from rig import BUILD, environment
from waiting import HANG_S, Failure, tries

NODES = (1, 2, 3)
PEER, CLIENT, HTTP, PROXIED_CLIENT, PROXIED_HTTP = 7500, 7700, 7780, 7600, 7680  # A node's port is one of these plus its id.
CLIENT_ENV = environment(KATHIKON_NODES=",".join(f"127.0.0.1:{PROXIED_CLIENT + node}" for node in NODES))
UNKNOWN, FULL = 504, 507
TEMPORARY = (503, UNKNOWN, FULL)
_thread = threading.local()


def request(method, path, body=None, headers=None, port=None):
    """Sends one request, by default to a random node. Returns the status and the body. A lost response has the status UNKNOWN."""
    port = port or PROXIED_HTTP + random.choice(NODES)
    connection = vars(_thread).setdefault(str(port), http.client.HTTPConnection("127.0.0.1", port, timeout=HANG_S))
    data = json.dumps(body).encode() if isinstance(body, dict) else body
    try:
        connection.request(method, path, data, {"Content-Type": "application/json", **(headers or {})})
        response = connection.getresponse()
        if response.length is None and not response.chunked:
            raise http.client.IncompleteRead(b"")  # http.client accepts truncated headers.
        text = response.read()
        is_json = "json" in response.getheader("Content-Type", "")
        return response.status, json.loads(text) if is_json else text.decode()
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        return UNKNOWN, repr(error)


def call(method, path, body=None, headers=None, accept=()):
    """Repeats a request until it succeeds, and returns the body. Returns None for an error whose status is in `accept`."""
    for _ in tries(lambda: f"{method} {path}: {status} {result}"):
        status, result = request(method, path, body, headers)
        if status < 300:
            return result
        if status in accept:
            return None
        if status not in TEMPORARY:
            raise Failure(f"{method} {path} {headers or ''}: {status} {result}")


def rows(path, key):
    """Yields the rows of all pages of a list. `path` must have a query."""
    cursor = ""
    while cursor is not None:
        page = call("GET", f"{path}&limit=1000" + (cursor and f"&cursor={cursor}"))
        yield from page[key]
        cursor = None if page["cursor"] == cursor else page["cursor"]


def counts(queue):
    return call("GET", f"/v1/queues/{queue}")["counts"]


def act_on(action, where, **change):
    """Applies a bulk action to all jobs that match a filter."""
    progress = call("POST", f"/v1/jobs/{action}", {"where": where, **change})
    while progress["more"]:
        progress = call("POST", f"/v1/jobs/{action}", {"next": progress["next"]})


def sqs(action, queue=None, invocation=None, accept=(), **members):
    """Calls an SQS action, and retries it as an AWS SDK does."""
    headers = {"X-Amz-Target": f"AmazonSQS.{action}", "Content-Type": "application/x-amz-json-1.0",
               "amz-sdk-invocation-id": invocation or str(uuid.uuid4())}
    if queue:
        members["QueueUrl"] = f"http://127.0.0.1/000000000000/{queue}"
    return call("POST", "/", members, headers, accept)


def try_cli(*words, stdin=""):
    return subprocess.run([BUILD / "kathikon", "--yes", *words], input=stdin, capture_output=True, text=True, env=CLIENT_ENV, timeout=HANG_S)


def cli(*words):
    """Repeats a command until it succeeds, and returns its output."""
    for _ in tries(lambda: f"kathikon {words}: {result.stderr}"):
        result = try_cli(*words)
        if result.returncode == 0:
            return result.stdout
        if result.returncode not in (1, 4, 5):
            raise Failure(f"kathikon {words} exited with {result.returncode}: {result.stderr}")
