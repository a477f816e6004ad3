"""Tests a claim without a session that commits after its request has timed out."""
from api import HANG_S, send
from nodes import NodesTest


class ClaimTimeoutTest(NodesTest):
    def test_the_job_is_released_and_no_claim_from_another_queue_gets_it(self):
        job = self.make(max_attempts=1, lease_ms=3600000)
        leader = self.leader()

        def claim(queue, timeout_ms=600000, wait_ms=0):
            return send("POST", f"/v1/jobs/claim?timeout_ms={timeout_ms}", {"queues": [queue], "wait_ms": wait_ms}, address=leader.address)

        self.good(claim("empty"))  # opens the node's session
        with self.without_majority(leader):
            self.assertIn(claim(self.queue, timeout_ms=200).status, (503, 504))
        self.assertEqual(self.good(claim("empty"))["jobs"], [])
        jobs = self.good(claim(self.queue, wait_ms=min(HANG_S * 500, 60000)))["jobs"]
        self.assertEqual([(one["id"], one["attempt"]) for one in jobs], [(job, 1)])
