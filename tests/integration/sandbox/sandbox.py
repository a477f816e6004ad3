"""Access to the sandbox that runs these tests."""
import json
import os
import re
import subprocess
import unittest
import urllib.error
import urllib.request
import uuid
from pathlib import Path

from harness import HANG_S

URLS = os.environ["KATHIKON_URL"].split(",")
CONTROL = os.environ["KATHIKON_SANDBOX"]


def request(url, body=None, headers=None):
    """Returns the status and the JSON of the response. A request with a body is a POST."""
    data = None if body is None else json.dumps(body).encode()
    sent = urllib.request.Request(url, data, {"Content-Type": "application/json", **(headers or {})})
    try:
        response = urllib.request.urlopen(sent, timeout=HANG_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, json.load(response)


def call(*arguments):
    status, body = request(*arguments)
    assert status < 300, body
    return body


def control(command):
    return call(f"{CONTROL}/{command}", {})


def sqs(action, **parameters):
    return call(URLS[0], parameters, {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"})


def cli(*arguments):
    return subprocess.check_output(["kathikon", *arguments], text=True, timeout=HANG_S).strip()


class SandboxTest(unittest.TestCase):
    """Gives each test a queue name, and three nodes without faults."""

    def setUp(self):
        control("heal")
        self.before, self.queue = control("start/all"), uuid.uuid4().hex

    def counted(self, key):
        """Returns how much one of the sandbox's counters has grown in this test."""
        return control("status")[key] - self.before[key]

    def jobs(self, state):
        """Returns the number of jobs in the test's queue. The request bypasses the proxy."""
        address = re.search("listen_http = (.*)", Path(self.before["directory"], "node1.conf").read_text())[1]
        return sum(row["counts"][state] for row in call(f"http://{address}/v1/queues")["queues"] if row["name"] == self.queue)

    def start(self, *command):
        """Returns a process with pipes, which is killed when the test ends."""
        process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)
        return process
