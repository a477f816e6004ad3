"""Sends requests to the node under test, and validates each response against the OpenAPI document."""
import http.client
import json
import os
import re
import threading
import time
import unittest

from document import PROBLEM, Document

ADDRESS = os.environ["KTH_HTTP"]
JSON = "application/json"
LINES = "application/x-ndjson"
FACTOR = int(os.environ.get("KTH_TIME_FACTOR", "1"))
HANG_S = 60 * FACTOR  # whatever takes longer hangs
FOREVER_MS = 600000  # the longest wait_ms and timeout_ms: a request that waits this long counts as hanging
HOUR_MS = 3600000


class Answer:
    def __init__(self, response):
        self.status = response.status
        self.headers = response.headers
        self.type = response.headers.get_content_type()
        self.raw = response.read()

    @property
    def json(self):
        return json.loads(self.raw)

    @property
    def lines(self):
        return [json.loads(line) for line in self.raw.splitlines()]


def send(method, target, body=None, headers=None, address=ADDRESS):
    """Anything but text and bytes is sent as JSON."""
    if body is not None and not isinstance(body, (str, bytes)):
        body = json.dumps(body)
    raw = body.encode() if isinstance(body, str) else body
    headers = {**({"Content-Type": JSON} if raw else {}), **(headers or {})}
    connection = http.client.HTTPConnection(address, timeout=HANG_S)
    try:
        connection.request(method, target, raw, headers)
        answer = Answer(connection.getresponse())
    finally:
        connection.close()
    path = target.partition("?")[0]
    document.check(method, path, answer)
    if answer.status in (200, 201) and raw:
        document.check_request(method, path, headers["Content-Type"], raw)
    return answer


def get(target, **headers):
    return send("GET", target, headers={name.replace("_", "-"): value for name, value in headers.items()})


def post(target, body=None, headers=None):
    return send("POST", target, body, headers)


def store(count, **job):
    """Enqueues `count` equal jobs with one request."""
    lines = (json.dumps({"worker": "test", **job}) + "\n") * count
    answer = post(f"/v1/jobs?timeout_ms={FOREVER_MS}", lines, {"Content-Type": LINES}).json
    # After a stall the node resends some of the jobs itself, and counts them as existing.
    assert answer["new"] + answer["exists"] == count, f"{count} jobs are not stored: {str(answer)[:1000]}"


def read_document():
    connection = http.client.HTTPConnection(ADDRESS, timeout=HANG_S)
    connection.request("GET", "/openapi.yaml")
    text = connection.getresponse().read()
    connection.close()
    return text


document = Document(read_document())


class ApiTest(unittest.TestCase):
    """Each test has a queue of its own, named after it."""

    def setUp(self):
        self.queue = self._testMethodName.removeprefix("test_").replace("_", "-")

    def good(self, answer, status=200):
        self.assertEqual(answer.status, status, answer.raw)
        return answer.json

    def refused(self, answer, status, kind, **facts):
        """It is a problem of that kind, with these facts; returns the words for people."""
        self.assertEqual((answer.status, answer.type), (status, PROBLEM), answer.raw)
        problem = answer.json
        self.assertEqual(problem["type"], "urn:kathikon:" + kind)
        self.assertEqual({key: problem.get(key) for key in facts}, facts)
        return problem.get("detail", "")

    def make(self, **keys):
        """A new job in the test's queue; its id."""
        return self.good(post("/v1/jobs", {"worker": "test", "queue": self.queue, **keys}), 201)["id"]

    def claim(self, **keys):
        return self.good(post("/v1/jobs/claim", {"queues": [self.queue], **keys}))["jobs"]

    def while_it_waits(self, wait, then):
        """What wait() returns; then() is called once the node holds its request: a claim, or a job's or batch's end."""
        answers = []
        waiting = threading.Thread(target=lambda: answers.append(wait()))
        waiting.start()
        until = time.monotonic() + HANG_S
        while not re.search(rb"^kathikon_(claims|queries)_waiting [1-9]", get("/metrics").raw, re.MULTILINE):
            self.assertTrue(waiting.is_alive(), f"it did not wait: {answers}")
            self.assertLess(time.monotonic(), until, "nothing waits")
            time.sleep(0.01)
        then()
        waiting.join()
        return answers[0]

    def held(self, **keys):
        """A new job under a lease: its path, and its token."""
        job = self.make(**keys)
        return f"/v1/jobs/{job}", self.claim()[0]["token"]

    def show(self, job, arguments=""):
        return self.good(get(f"/v1/jobs/{job}{arguments}"))
