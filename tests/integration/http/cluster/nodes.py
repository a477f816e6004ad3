"""The base class for tests that use several nodes."""
import contextlib
import signal

from api import ApiTest, send
from harness import wait_for
from suite import NODES


class NodesTest(ApiTest):
    def ask(self, node, method, target, body=None, status=200):
        """At one of the nodes; the answer's JSON."""
        return self.good(send(method, target, body, address=node.http), status)

    def leader(self):
        """The node that leads, once there is one."""
        def look():
            groups = self.ask(NODES[0], "GET", "/v1/cluster")["groups"]
            return next((node for node in NODES if node.id == groups[0]["leader"]), None)
        return wait_for(look, "nobody leads")

    @contextlib.contextmanager
    def without_majority(self, leader):
        """Suspends the other nodes."""
        try:
            for node in self.others(leader):
                node.process.send_signal(signal.SIGSTOP)
            yield
        finally:
            for node in self.others(leader):
                node.process.send_signal(signal.SIGCONT)

    def others(self, node):
        return [other for other in NODES if other is not node]
