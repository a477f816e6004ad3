"""Tests NDJSON uploads while the cluster cannot commit."""
import json
import uuid

from api import LINES, send
from nodes import NodesTest

GROUP = 1000  # lines per command
ORDERED = {"group": "g", "group_ordered": True}


class UploadTest(NodesTest):
    def test_lines_with_dependencies_wait_until_the_earlier_lines_are_stored(self):
        self.assert_one_command_in_flight(lambda previous: {"after": previous})

    def test_ordered_lines_wait_until_the_earlier_lines_are_stored(self):
        self.assert_one_command_in_flight(lambda _: ORDERED)

    def test_imported_ordered_lines_wait_until_the_earlier_lines_are_stored(self):
        exported = self.show(self.make(**ORDERED))
        self.assert_one_command_in_flight(lambda _: exported, "&import=true")

    def assert_one_command_in_flight(self, keys_of, query=""):
        """A leader change can reorder the commands in flight. `keys_of` gets a list with the id of the previous job, if any."""
        ids = [uuid.uuid4().hex for _ in range(2 * GROUP)]
        jobs = [{**keys_of(ids[n - 1:n]), "worker": "test", "queue": self.queue, "id": job} for n, job in enumerate(ids)]
        lines = "".join(json.dumps(job) + "\n" for job in jobs)
        leader = self.leader()

        def upload(timeout_ms):
            return send("POST", f"/v1/jobs?timeout_ms={timeout_ms}{query}", lines, {"Content-Type": LINES}, leader.http)

        with self.without_majority(leader):
            self.assertIn(upload(400).status, (503, 504))
        self.ask(leader, "GET", f"/v1/jobs/{ids[GROUP]}", status=404)
        answer = self.good(upload(600000))
        self.assertEqual(answer["new"] + answer["exists"], len(ids))
