"""Tests groups and expiry: their job keys, the list of a queue's groups, and the group filter."""
from api import ApiTest, get, post, send

RULES = {"group": "tenant é", "group_limit": 3, "group_rate_count": 100, "group_rate_period_ms": 60000}
HOUR_MS = 3600000


def pick(job, *prefixes):
    return {key: value for key, value in job.items() if key.startswith(prefixes)}


class KeysTest(ApiTest):
    def test_a_stored_job_shows_its_group_and_a_fixed_expiry(self):
        shown = self.show(self.make(**RULES, expires_in_ms=HOUR_MS))
        wanted = {**RULES, "expires_at_ms": shown["inserted_at_ms"] + HOUR_MS}
        row, = self.good(get(f"/v1/jobs?state=available&queue={self.queue}"))["jobs"]
        for job in shown, row, self.claim()[0]:
            self.assertEqual(pick(job, "group", "expires"), wanted)

    def test_an_invalid_value_is_rejected_with_its_key(self):
        cases = [
            ("group", {"group": ""}), ("group", {"group": "x" * 129}), ("group", {"group": "a\n"}), ("group", {"group_ordered": True}),
            ("group_limit", {"group": "a", "group_limit": 0}), ("group_limit", {"group": "a", "group_limit": 1, "group_ordered": True}),
            ("group_rate_period_ms", {"group": "a", "group_rate_count": 1}), ("expires_in_ms", {"expires_in_ms": 0}),
            ("expires_at_ms", {"expires_at_ms": 1797740008}), ("expires_at_ms", {"expires_at_ms": 1797740008000, "expires_in_ms": 1}),
        ]
        for field, keys in cases:
            with self.subTest(keys):
                answer = post("/v1/jobs", {"worker": "w", "queue": self.queue, **keys})
                self.assertIn(answer.status, (400, 413))
                self.assertEqual(answer.json["field"], field)

    def test_the_same_id_with_another_group_is_a_conflict(self):
        job = {"worker": "w", "queue": self.queue, "id": self.make(group="a")}
        self.refused(post("/v1/jobs", {**job, "group": "b"}), 409, "conflict")

    def test_schedules_and_callback_jobs_have_a_group_and_a_relative_expiry(self):
        keys = {**RULES, "expires_in_ms": HOUR_MS}
        job = {"worker": "w", "queue": self.queue, **keys}
        schedule = "/v1/schedules/" + self.queue
        self.addCleanup(send, "DELETE", schedule)
        self.assertLess(send("PUT", schedule, {"cron": "0 0 1 1 *", "job": job}).status, 300)
        self.assertEqual(pick(self.good(get(schedule))["job"], "group", "expires"), keys)
        self.assertLess(post(schedule + "/run").status, 300)
        batch = post("/v1/batches", {"job": job}).json["id"]
        self.good(post(f"/v1/batches/{batch}/close"))
        self.assertEqual([pick(job, "group") for job in self.claim(count=2)], [RULES] * 2)
        fixed = {"worker": "w", "expires_at_ms": 1797740008000}
        self.refused(send("PUT", schedule, {"cron": "0 0 1 1 *", "job": fixed}), 400, "invalid", field="expires_at_ms")


class FilterTest(ApiTest):
    def test_lists_and_bulk_actions_select_one_group(self):
        jobs = [self.make(group=group) for group in ("a", "b", "a")] + [self.make()]
        for route in "/v1/jobs", "/v1/jobs/search":
            rows = self.good(get(f"{route}?state=available&queue={self.queue}&group=a"))["jobs"]
            self.assertEqual({row["id"] for row in rows}, {jobs[0], jobs[2]})
        where = {"state": "available", "queue": self.queue}
        self.refused(post("/v1/jobs/cancel", {"where": {**where, "group": ""}}), 400, "invalid", field="group")
        self.assertEqual(self.good(post("/v1/jobs/cancel", {"where": {**where, "group": "a"}}))["done"], 2)
        self.assertEqual([self.show(job)["state"] for job in jobs], ["cancelled", "available"] * 2)


class WaitTest(ApiTest):
    def test_the_list_of_groups_says_why_each_group_waits(self):
        rules = {"limit": {"group_limit": 1}, "order": {"group_ordered": True},
                 "rate": {"group_rate_count": 1, "group_rate_period_ms": HOUR_MS}}
        for group in list(rules) * 2:
            self.make(group=group, **rules[group])
        self.assertEqual(len(self.claim(count=6)), 3)
        first = self.make(group="free")
        place = f"/v1/queues/{self.queue}/groups"
        page = self.good(get(place))
        self.assertEqual([(row["group"], row["blocked_by"], row["waiting"], row["executing"]) for row in page["groups"]],
                         [(group, group, 1, 1) for group in rules] + [("free", None, 1, 0)])
        self.assertEqual((page["total"], page["ready"], page["blocked"]), (4, 1, 3))
        self.assertEqual([row["first_job"] for row in self.good(get(place + "?group=free"))["groups"]], [first])
        self.assertIn(f'kathikon_queue_groups{{queue="{self.queue}",state="blocked"}} 3\n', get("/metrics").raw.decode())
        streamed = get(place + "?limit=1", Accept="application/x-ndjson").lines
        self.assertEqual([row["group"] for row in streamed], [*rules, "free"])

    def test_the_largest_groups_are_found_on_any_page_or_the_scan_is_marked_incomplete(self):
        for groups in (range(1000), [5, 5, 7, *["late"] * 4]):
            post("/v1/jobs/enqueue", {"jobs": [{"worker": "w", "queue": self.queue, "group": str(group)} for group in groups]})
        for limits, keys, scanned in (("limit=4", ["late", "5", "7", "0"], 1001), ("limit=1&run_ms=0", ["5"], 1000)):
            page = self.good(get(f"/v1/queues/{self.queue}/groups/largest?{limits}"))
            self.assertEqual([row["group"] for row in page["groups"]], keys)
            self.assertEqual((page["total"], page["scanned"], page["whole"]), (1001, scanned, scanned == 1001))

    def test_a_job_and_its_queue_report_the_same_cause(self):
        first, second = (self.make(group="é", group_ordered=True) for _ in range(2))
        self.claim()
        wanted = {"queue": self.queue, "cause": "group_order", "job": first, "message": "Group 'é' is ordered, and an earlier job has not finished."}
        self.assertEqual(self.good(get(f"/v1/jobs/{first}/cause")), {"queue": self.queue})
        for stale in "true", "false":
            self.assertEqual(self.good(get(f"/v1/jobs/{second}/cause?stale={stale}")), wanted)
            self.assertEqual(self.good(get(f"/v1/causes?queue={self.queue}&stale={stale}"))["causes"], [wanted])

    def test_a_metric_counts_the_groups_that_have_only_a_token_bucket(self):
        for group in "abc":
            self.make(group=group, group_rate_count=1, group_rate_period_ms=HOUR_MS)
        for job in self.claim(count=2):
            self.good(post(f"/v1/jobs/{job['id']}/complete", {"token": job["token"]}))
        self.assertIn(f'kathikon_queue_empty_groups{{queue="{self.queue}"}} 2\n', get("/metrics").raw.decode())

    def test_a_resume_wakes_a_claim_that_waits_for_a_throttled_group(self):
        first, second = (self.make(group="shop/é") for _ in range(2))
        self.good(post(f"/v1/jobs/{first}/snooze", {"token": self.claim()[0]["token"], "delay_ms": HOUR_MS, "throttle": "group"}))
        claimed = self.while_it_waits(lambda: self.claim(wait_ms=60000),
                                      lambda: self.good(post(f"/v1/queues/{self.queue}/groups/resume", {"group": "shop/é"})))
        self.assertEqual([job["id"] for job in claimed], [second])
        for body in {}, {"group": ""}, {"group": "g" * 129}:
            self.assertEqual(post(f"/v1/queues/{self.queue}/groups/resume", body).status, 400)

    def test_a_move_by_filter_needs_a_paused_queue_and_a_group_that_does_not_run(self):
        def move(**where):
            return post("/v1/jobs/change", {"where": {"queue": self.queue, "state": "available", **where}, "queue": self.queue + ".slow"})
        for group in "aaabb":
            self.make(group=group, group_ordered=True)
        [running] = self.claim()
        self.make(group="plain")
        self.assertEqual(self.good(move(group="plain"))["done"], 1)
        self.assertIn("first pause its queue", self.good(move(group="b"), 409)["detail"])
        self.good(post(f"/v1/queues/{self.queue}/pause"))
        self.assertIn(running["id"], self.good(move(), 409)["detail"])
        self.assertEqual(self.good(move(group="b"))["done"], 2)

    def test_a_job_whose_delay_outlasts_its_expiry_is_rejected(self):
        reply = post("/v1/jobs", {"worker": "w", "queue": self.queue, "expires_in_ms": 600000, "schedule_in_ms": HOUR_MS})
        self.assertEqual(reply.status, 400)
        self.assertIn("expires_in_ms must be longer", reply.raw.decode())

    def test_an_expired_job_is_cancelled_and_a_retry_lifts_its_expiry(self):
        job = self.make(expires_in_ms=1)
        shown = self.show(job, f"?wait_ms={HOUR_MS // 6}")
        self.assertEqual((shown["state"], shown["history"][-1]["event"]), ("cancelled", "expired"))
        self.good(post(f"/v1/jobs/{job}/retry"))
        self.assertEqual(pick(self.claim()[0], "expires"), {})
