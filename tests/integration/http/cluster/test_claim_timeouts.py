"""Tests a claim without a session that commits after its request has timed out."""
import contextlib
import http.client
import json
import time

from api import HANG_S, JSON, send
from nodes import NodesTest


class ClaimTimeoutTest(NodesTest):
    def setUp(self):
        super().setUp()
        self.job_id = self.make(max_attempts=1, lease_ms=3600000)
        self.first_leader = self.leader()
        self.good(self.claim_from("empty"))  # opens the node's session

    def claim_from(self, queue, timeout_ms=600000, wait_ms=0):
        body = {"queues": [queue], "wait_ms": wait_ms}
        return send("POST", f"/v1/jobs/claim?timeout_ms={timeout_ms}", body, address=self.first_leader.http)

    def assert_released(self):
        self.assertEqual(self.good(self.claim_from("empty"))["jobs"], [])
        jobs = self.good(self.claim_from(self.queue, wait_ms=min(HANG_S * 500, 60000)))["jobs"]
        self.assertEqual([(one["id"], one["attempt"]) for one in jobs], [(self.job_id, 1)])

    def test_the_job_is_released_and_no_claim_from_another_queue_gets_it(self):
        with self.without_majority(self.first_leader):
            self.assertIn(self.claim_from(self.queue, timeout_ms=200).status, (503, 504))
        self.assert_released()

    def test_the_job_is_released_if_the_client_disconnects_while_there_is_no_leader(self):
        with self.without_majority(self.first_leader):
            with contextlib.closing(http.client.HTTPConnection(self.first_leader.http)) as connection:
                connection.request("POST", "/v1/jobs/claim?timeout_ms=5000", json.dumps({"queues": [self.queue]}), {"Content-Type": JSON})
                time.sleep(4)  # the leader steps down
            time.sleep(2)  # the request's timeout passes
        self.assert_released()
