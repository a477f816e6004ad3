"""Tests queues and their settings."""
from api import FOREVER_MS, ApiTest, get, post, send


class QueuesTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.path = "/v1/queues/" + self.queue

    def test_a_name_may_have_slashes(self):
        job = self.make(queue=self.queue + "/eu/mail")
        path = self.path + "%2Feu%2Fmail"
        self.assertEqual(self.good(get(path))["name"], self.queue + "/eu/mail")
        self.assertEqual(self.good(post(path + "/pause"))["counts"]["available"], 1)
        self.refused(send("DELETE", path), 409, "not_empty")
        self.good(post(f"/v1/jobs/{job}/cancel"))
        self.good(send("DELETE", f"/v1/jobs/{job}"))
        self.assertEqual(self.good(send("DELETE", path)), {"deleted": True})
        self.refused(get(path), 404, "not_found")
        self.refused(get(self.path + "/eu"), 404, "not_found")
        self.refused(send("PATCH", "/v1/queues/two%20words", {"paused": True}), 400, "invalid")

    def test_settings_are_changed_one_by_one_and_null_is_the_default(self):
        changes = {
            "paused": True, "executing_max": 8, "rate_count": 100, "rate_period_ms": 1000, "lease_ms": 5000,
            "max_attempts": 3,
            "backoff": "fixed", "backoff_base_ms": 10, "backoff_cap_ms": 20, "jitter_percent": 5, "completed_ms": 60000,
            "completed_count": 10, "cancelled_ms": 70000, "cancelled_count": 11, "discarded_ms": 80000, "discarded_count": 12,
        }
        self.good(send("PATCH", self.path, changes))
        queue = self.good(send("PATCH", self.path, {"backoff_base_ms": 15}))
        self.assertEqual({key: queue[key] for key in changes}, {**changes, "backoff_base_ms": 15})
        queue = self.good(send("PATCH", self.path, dict.fromkeys(changes)))
        defaults = {**dict.fromkeys(changes, 0), "paused": False, "backoff": "quadratic"}
        self.assertEqual({key: queue[key] for key in changes}, defaults)
        self.assertEqual(self.good(get(self.path)), queue)

    def test_a_queue_limits_its_waiting_jobs_and_moves_dead_letters(self):
        dead = self.queue + "-dead"
        rules = {"waiting_max": 1, "dead_letter_queue": dead, "dead_letter_after": 1}
        self.refused(send("PATCH", self.path, {"dead_letter_queue": dead}), 400, "invalid")
        self.refused(send("PATCH", self.path, {"sqs": {}}), 400, "invalid")
        self.good(send("PATCH", self.path, {**rules, "dead_letter_after": 9}))
        self.good(send("PATCH", self.path, {"dead_letter_after": 1}))
        queue = self.good(send("PATCH", self.path, {"lease_ms": 60000}))
        self.assertEqual({key: queue[key] for key in rules}, rules)
        self.assertEqual(self.good(get(self.path)), queue)
        metrics = get("/metrics").raw.decode()
        self.assertIn(f'kathikon_queue_waiting_max{{queue="{self.queue}"}} 1\n', metrics)
        self.assertIn(f'kathikon_queue_dead_letter_after{{queue="{dead}",source="{self.queue}"}} 1\n', metrics)

        job = self.make()
        self.refused(post("/v1/jobs", {"worker": "w", "queue": self.queue}), 507, "limit")
        (claimed,) = self.good(post("/v1/jobs/claim", {"queues": [self.queue]}))["jobs"]
        self.good(post(f"/v1/jobs/{job}/fail", {"token": claimed["token"]}))
        moved = self.good(get(f"/v1/jobs/{job}"))
        self.assertEqual((moved["queue"], moved["state"], moved["moved_from"]), (dead, "available", self.queue))

        queue = self.good(send("PATCH", self.path, {"waiting_max": None, "dead_letter_queue": None}))
        self.assertFalse(rules.keys() & queue.keys())

    def test_a_pause_says_why_until_it_ends(self):
        self.good(post(self.path + "/pause", {"reason": "the mail server moves"}))
        pause = self.good(get(self.path))["pause"]
        self.assertEqual((pause["reason"], pause["by"]), ("the mail server moves", ""))
        self.good(post(self.path + "/pause", {"reason": "the mail server moves"}))
        self.assertEqual(self.good(get(self.path))["pause"], pause)  # the same request again
        self.refused(post(self.path + "/pause", {"reason": "the mail server moves", "ticket": 4711}), 400, "invalid")
        self.good(post("/v1/queues/pause", {"queues": [self.queue], "reason": "x" * 200}))
        self.assertEqual(self.good(get(self.path))["pause"]["reason"], "x" * 200)
        self.assertNotIn("pause", self.good(post(self.path + "/resume")))
        self.assertNotIn("pause", self.good(get(self.path)))
        for path in (self.path + "/pause", "/v1/queues/pause"):
            self.refused(post(path, {"queues": [self.queue], "reason": "x" * 201} if "queues/pause" in path else {"reason": "x" * 201}), 400, "invalid")
            self.refused(post(self.path + "/pause", {"reason": "two\nlines"}), 400, "invalid")

    def test_a_reason_far_over_the_limit_leaves_the_node_running(self):
        self.make()
        self.refused(post("/v1/queues/pause", {"queues": [self.queue], "reason": "x" * 100_000}), 400, "invalid", field="reason")
        self.assertFalse(self.good(get(self.path))["paused"])

    def test_settings_out_of_range_are_refused(self):
        self.good(send("PATCH", self.path, {"lease_ms": 5000}))
        wrong = {"lease_ms": 1, "jitter_percent": 101, "executing_max": -1, "backoff": "slow", "paused": 1, "name": "x"}
        for key, value in wrong.items():
            with self.subTest(key):
                self.assertIn(key, self.refused(send("PATCH", self.path, {key: value}), 400, "invalid"))
        self.refused(send("PATCH", self.path, {}), 400, "invalid")
        self.assertEqual(self.good(get(self.path))["lease_ms"], 5000)

    def test_a_bad_name_among_many_pauses_none(self):
        self.make()
        self.refused(post("/v1/queues/pause", {"queues": [self.queue, "two words"]}), 400, "invalid", field="queues")
        self.assertFalse(self.good(get(self.path))["paused"])

    def test_a_queue_may_have_the_name_of_a_verb(self):
        for name in ("pause", "resume"):
            self.good(send("PATCH", f"/v1/queues/{name}", {"lease_ms": 5000}))
            self.assertEqual(self.good(get(f"/v1/queues/{name}"))["lease_ms"], 5000)
            self.assertTrue(self.good(post(f"/v1/queues/{name}/pause"))["paused"])
            self.good(send("DELETE", f"/v1/queues/{name}"))
            self.refused(get(f"/v1/queues/{name}"), 404, "not_found")

    def test_many_are_paused_in_time_or_it_says_how_far_it_came(self):
        names = [f"{self.queue}/{number}" for number in range(100)]
        self.assertEqual(self.good(post("/v1/queues/pause", {"queues": names})), {"done": 100})
        endless = ["p"] * 800000  # each is a write of its own, so no machine gets through them
        # On a busy machine, a short timeout can expire before the first write.
        for timeout_ms in (250 * 2 ** power for power in range(8)):
            answer = post(f"/v1/queues/pause?timeout_ms={timeout_ms}", {"queues": endless})
            if answer.status not in (503, 504) or b"queues were paused" in answer.raw:
                break
        words = self.refused(answer, 504, "unknown", done="maybe")
        self.assertRegex(words, r"; [1-9]\d* queues were paused\. Retry the request")
        all_of_them = self.good(post("/v1/queues/resume", {"where": {}}))["done"]
        self.assertGreaterEqual(all_of_them, 100)
        self.assertFalse(self.good(get(self.path + "%2F99"))["paused"])

    def test_a_claim_waits_while_its_queue_is_paused(self):
        other = self.queue + "/2"
        self.assertEqual(self.good(post("/v1/queues/pause", {"queues": [self.queue, other]})), {"done": 2})
        job = self.make()
        self.assertEqual(self.claim(), [])
        resume = {"queues": [self.queue]}
        claimed = self.while_it_waits(lambda: self.claim(wait_ms=FOREVER_MS), lambda: post("/v1/queues/resume", resume))
        self.assertEqual([held["id"] for held in claimed], [job])
        self.assertTrue(self.good(get(self.path + "%2F2"))["paused"])
