"""Tests NDJSON uploads while the cluster cannot commit."""
import base64
import http.client
import json
import os
import uuid

from api import LINES, send
from harness import wait_for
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

    def test_an_upload_that_cannot_finish_behind_another_does_not_start(self):
        leader, first = self.leader(), uuid.uuid4().hex
        job = {"worker": "test", "queue": self.queue, "args": base64.b64encode(os.urandom(7500)).decode()}
        part = (json.dumps(job) + "\n").encode() * 150  # This fills at least one command.

        def is_held():
            return "behind other uploads" in str(leader.request("POST", "/v1/jobs?timeout_ms=4", part.decode(), {"Content-Type": LINES}))

        def body():
            yield json.dumps({**job, "id": first}).encode() + b"\n" + part
            wait_for(lambda: leader.request("GET", f"/v1/jobs/{first}")[0] == 200, "the first command was not stored")
            with self.without_majority(leader):
                yield part
                wait_for(is_held, "every upload has started")

        connection = http.client.HTTPConnection(leader.http)
        self.addCleanup(connection.close)
        connection.request("POST", "/v1/jobs?timeout_ms=600000", body(), {"Content-Type": LINES})
        self.assertEqual(json.load(connection.getresponse())["new"], 301)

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
