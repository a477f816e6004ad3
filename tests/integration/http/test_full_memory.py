"""Tests a node whose state is so far above `state_max` that its jobs drop their events."""
import json
import os
import re

from api import FOREVER_MS, HOUR_MS, LINES, ApiTest, send

ADDRESS = os.environ["KTH_HTTP_SMALL"]
OVERFULL_BYTES = 18 * 2**20  # an eighth above the node's state_max
SCHEDULED = 2500
RARELY = {"cron": "30 4 29 2 *", "job": {"worker": "report"}}
DECLARED = {"prefix": "full.", "schedules": {"a": RARELY}}


def post(target, body, headers=None):
    return send("POST", target, body, headers, ADDRESS)


def try_store(count, **job):
    """Returns True if the node has stored all `count` jobs."""
    lines = (json.dumps({"worker": "test", **job}) + "\n") * count
    answer = post(f"/v1/jobs?timeout_ms={FOREVER_MS}", lines, {"Content-Type": LINES}).json
    return answer.get("new", 0) + answer.get("exists", 0) == count


def state_bytes():
    return int(re.search(rb"^kathikon_state_bytes (\d+)", send("GET", "/metrics", address=ADDRESS).raw, re.MULTILINE)[1])


class FullMemoryTest(ApiTest):
    def overfill(self):
        self.assertFalse(all(try_store(1000, queue="filler") for _ in range(200)))
        for _ in range(100):
            jobs = self.good(post("/v1/jobs/claim", {"queues": ["filler"], "count": 1000}))["jobs"]
            failures = [{"id": job["id"], "token": job["token"], "reason": "e" * 200, "retry_in_ms": HOUR_MS} for job in jobs]
            self.good(post("/v1/jobs/fail", {"jobs": failures}))
            if state_bytes() >= OVERFULL_BYTES:
                return
        self.fail(f"the state has only {state_bytes()} bytes")

    def setUp(self):
        super().setUp()
        if state_bytes() < OVERFULL_BYTES // 2:  # The tests share the full node.
            self.good(post("/v1/declare", DECLARED))
            self.assertTrue(try_store(SCHEDULED, queue="later", schedule_in_ms=HOUR_MS))
            self.overfill()

    def test_a_declaration_that_does_not_fit_changes_nothing(self):
        fits = {**DECLARED, "queues": {"later": {"max_attempts": 3}}}
        for more in ({"schedules": {"b": RARELY}}, {"schedules": {"a": {**RARELY, "cron": "@yearly"}}},
                     {"queues": {**fits["queues"], "new": {"max_attempts": 3}}}):
            for dry in (True, False):
                problem = post("/v1/declare", {**fits, **more, "dry": dry}).json
                self.assertEqual(problem.get("done"), "no")
                self.assertIn("state_max", problem["detail"])
        self.assertEqual(self.good(post("/v1/declare", fits))["changes"], [{"kind": "queue", "name": "later", "action": "changed"}])

    def test_the_rejection_and_the_usage_name_the_cause(self):
        self.assertIn("mostly by unfinished jobs: add workers", post("/v1/jobs", {"worker": "test"}).json["detail"])
        state = self.good(send("GET", "/v1/cluster/usage", address=ADDRESS))["limits"]["state_max"]
        self.assertEqual(sum(state["kinds"].values()), state["used"])
        self.assertGreater(state["kinds"]["unfinished"], state["max"])

    def test_postponing_all_scheduled_jobs_ends(self):
        body = {"where": {"state": "scheduled", "queue": "later"}, "schedule_in_ms": 2 * HOUR_MS}
        for _ in range(20):
            answer = self.good(post("/v1/jobs/change?run_ms=0", body))
            if not answer["more"]:
                break
            body = {"next": answer["next"]}
        self.assertFalse(answer["more"])
        first = self.good(send("GET", "/v1/jobs?state=scheduled&queue=later&limit=1&whole=true", address=ADDRESS))["jobs"][0]
        self.assertEqual(first["history"], [])
        self.assertGreater(first["scheduled_at_ms"] - first["inserted_at_ms"], 1.5 * HOUR_MS)
