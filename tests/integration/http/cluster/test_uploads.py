"""Tests NDJSON uploads while the cluster cannot commit."""
import json
import os
import signal
import uuid

from api import LINES, send
from nodes import NodesTest

GROUP = 1000  # lines per command


class UploadTest(NodesTest):
    def test_lines_with_dependencies_wait_until_the_earlier_lines_are_stored(self):
        """A leader change can reorder the commands in flight, so a chain must have only one in flight."""
        ids = [uuid.uuid4().hex for _ in range(2 * GROUP)]
        jobs = [{"worker": "test", "queue": self.queue, "id": job, "after": ids[n - 1:n]} for n, job in enumerate(ids)]
        lines = "".join(json.dumps(job) + "\n" for job in jobs)
        leader = self.leader()

        def upload(timeout_ms):
            return send("POST", f"/v1/jobs?timeout_ms={timeout_ms}", lines, {"Content-Type": LINES}, leader.address)

        try:
            for node in self.others(leader):
                os.kill(node.pid, signal.SIGSTOP)
            self.assertIn(upload(400).status, (503, 504))
        finally:
            for node in self.others(leader):
                os.kill(node.pid, signal.SIGCONT)
        self.ask(leader, "GET", f"/v1/jobs/{ids[GROUP]}", status=404)
        answer = self.good(upload(600000))
        self.assertEqual(answer["new"] + answer["exists"], len(ids))
