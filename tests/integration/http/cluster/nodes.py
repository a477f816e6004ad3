"""Stops and restarts the nodes of the cluster under test."""
import atexit
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import time

from api import HANG_S, ApiTest, send

FOLDER = pathlib.Path(os.environ["KTH_CLUSTER"])


def within(wanted, what):
    """What wanted() gives, as soon as it gives something."""
    until = time.monotonic() + HANG_S
    while not (found := wanted()):
        assert time.monotonic() < until, what
        time.sleep(0.05)
    return found


class Node:
    def __init__(self, number, pid=None):
        self.number = number
        self.pid = pid
        self.process = None  # if it was started here
        self.config = (FOLDER / f"{number}.conf").read_text()
        host, port = re.search(r"^listen_client = (.*):(\d+)$", self.config, re.M).groups()
        self.address = f"{host}:{int(port) + 80}"

    def setting(self, name):
        return re.search(rf"^{name} = (.*)$", self.config, re.M)[1]

    def start(self):
        self.start_only()
        within(self.is_ready, f"node {self.number} is not ready")

    def start_only(self):
        with open(FOLDER / f"{self.number}.log", "ab") as log:
            arguments = [os.environ["KTH_DAEMON"], "--config", FOLDER / f"{self.number}.conf"]
            self.process = subprocess.Popen(arguments, stderr=log)
        self.pid = self.process.pid

    def is_ready(self):
        try:
            return send("GET", "/readyz", address=self.address).status == 200
        except OSError:
            return False

    def kill(self, how=signal.SIGKILL):
        os.kill(self.pid, how)
        if self.process:
            self.process.wait()
        within(self.is_gone, f"node {self.number} does not end")

    def is_gone(self):
        try:
            send("GET", "/healthz", address=self.address)
        except OSError:
            return True
        return False


NODES = [Node(number + 1, int(pid)) for number, pid in enumerate(os.environ["KTH_PIDS"].split())]


def end_all():
    for node in NODES:
        with contextlib.suppress(ProcessLookupError):  # a test that failed may have ended it
            node.kill()


atexit.register(end_all)


class NodesTest(ApiTest):
    def ask(self, node, method, target, body=None, status=200):
        """At one of the nodes; the answer's JSON."""
        return self.good(send(method, target, body, address=node.address), status)

    def leader(self):
        """The node that leads, once there is one."""
        def look():
            groups = self.ask(NODES[0], "GET", "/v1/cluster")["groups"]
            return next((node for node in NODES if node.number == groups[0]["leader"]), None)
        return within(look, "nobody leads")

    @contextlib.contextmanager
    def without_majority(self, leader):
        """Suspends the other nodes."""
        try:
            for node in self.others(leader):
                os.kill(node.pid, signal.SIGSTOP)
            yield
        finally:
            for node in self.others(leader):
                os.kill(node.pid, signal.SIGCONT)

    def others(self, node):
        return [other for other in NODES if other is not node]
