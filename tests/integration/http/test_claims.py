"""Tests claiming and finishing jobs, with and without a session."""
import uuid

from api import FOREVER_MS, HOUR_MS, ApiTest, get, post, send


class ClaimTest(ApiTest):
    def test_a_claim_that_waits_is_answered_when_a_job_comes(self):
        jobs = []
        claimed = self.while_it_waits(lambda: self.claim(wait_ms=FOREVER_MS), lambda: jobs.append(self.make()))
        self.assertEqual([job["id"] for job in claimed], jobs)
        self.assertEqual(self.claim(wait_ms=1), [])

    def test_a_lease_alone_that_ends_gives_the_job_to_another(self):
        self.good(send("PATCH", f"/v1/queues/{self.queue}", {"backoff": "fixed", "backoff_base_ms": 1}))
        job, token = self.held(lease_ms=1000)
        again = self.claim(wait_ms=FOREVER_MS)[0]
        self.assertEqual((again["id"], again["attempt"]), (job.rpartition("/")[2], 2))
        self.refused(post(job + "/complete", {"token": token}), 409, "fenced")
        self.assertEqual([error["reason"] for error in get(job).json["errors"]], ["lease expired"])

    def test_more_come_at_once_if_they_are_wanted(self):
        jobs = [self.make(priority=priority) for priority in (1, 3, 2)]
        self.assertEqual([job["id"] for job in self.claim(count=10, lease_ms=5000)], [jobs[1], jobs[2], jobs[0]])

    def test_prefetching_stops_at_a_job_on_its_last_attempt(self):
        jobs = [self.make(max_attempts=attempts) for attempts in (1, 2, 2, 1, 2)]
        session = uuid.uuid4().hex
        self.good(send("PUT", "/v1/sessions/" + session, {"ttl_ms": HOUR_MS}))
        for _ in range(2):
            self.assertEqual([job["id"] for job in self.claim(count=1, prefetch=9, session=session, number=1)], jobs[:3])
        self.assertEqual(self.claim(count=0, prefetch=9, wait_ms=FOREVER_MS), [])
        self.assertEqual([job["id"] for job in self.claim()], jobs[3:4])
        self.assertEqual([job["id"] for job in self.claim(count=0, prefetch=9)], jobs[4:])
        self.refused(post("/v1/jobs/claim", {"count": 0, "prefetch": 0}), 400, "invalid", field="count")
        self.refused(post("/v1/jobs/claim", {"count": 2, "prefetch": 999}), 400, "invalid", field="prefetch")

    def test_a_job_with_an_expiry_or_group_rules_is_not_prefetched(self):
        for keys in ({"expires_in_ms": HOUR_MS}, {"group": "a", "group_limit": 5}, {"group": "b", "group_ordered": True}):
            job = self.make(**keys)
            self.assertEqual(self.claim(count=0, prefetch=9), [], keys)
            self.assertEqual([claimed["id"] for claimed in self.claim()], [job])
        self.make(group="without rules")
        self.assertEqual(len(self.claim(count=0, prefetch=9)), 1)

    def test_queues_are_served_in_order_or_by_weight(self):
        for name in ("a", "b"):
            for _ in range(8):
                self.make(queue=f"{self.queue}/{name}")
        served = [[job["queue"][-1] for job in self.claim(queues=[f"{self.queue}/{name}" for name in names], count=4)]
                  for names in (("b", "a"), ("a=3", "b=1"))]
        self.assertEqual((served[0], sorted(served[1])), (["b"] * 4, ["a", "a", "a", "b"]))
        self.refused(post("/v1/jobs/claim", {"queues": ["a=1001"]}), 400, "invalid", field="queues")

    def test_the_queues_of_a_session_are_listed_until_it_ends(self):
        def listed():
            return sorted(row["queue"] for row in self.good(get("/v1/sessions/queues?limit=1000"))["queues"] if row["session"] == session)
        session = uuid.uuid4().hex
        self.good(send("PUT", "/v1/sessions/" + session, {"ttl_ms": HOUR_MS}))
        self.assertEqual(self.claim(queues=[self.queue + "/a=3", self.queue + "/b=1"], session=session, number=1), [])
        self.assertEqual(listed(), [self.queue + "/a", self.queue + "/b"])
        self.good(send("DELETE", "/v1/sessions/" + session))
        self.assertEqual(listed(), [])
        self.refused(get("/v1/sessions/queues?cursor=00"), 400, "invalid")


class EndTest(ApiTest):
    def test_an_end_is_answered_alike_when_it_is_sent_again(self):
        ends = {"complete": ("completed", {"result": 1}), "fail": ("retryable", {"reason": "no", "retry_in_ms": HOUR_MS}),
                "release": ("available", {}), "snooze": ("scheduled", {"delay_ms": HOUR_MS})}
        for verb, (state, keys) in ends.items():
            with self.subTest(verb):
                job, token = self.held()
                answers = [self.good(post(f"{job}/{verb}", {"token": token, **keys})) for _ in range(2)]
                self.assertEqual(answers[0], answers[1])
                self.assertEqual(answers[0]["state"], state)
                self.refused(post(f"{job}/{verb}", {"token": str(int(token) + 1000000), **keys}), 409, "fenced")
                if state == "available":
                    self.claim()

    def test_a_failure_is_tried_again_as_its_worker_says(self):
        job, token = self.held()
        failed = self.good(post(job + "/fail", {"token": token, "reason": "later", "retry_in_ms": 0}))
        self.assertEqual(failed["state"], "retryable")
        token = self.claim(wait_ms=FOREVER_MS)[0]["token"]
        failed = self.good(post(job + "/fail", {"token": token, "reason": "never", "permanent": True}))
        self.assertEqual(failed["state"], "discarded")
        errors = [(error["attempt"], error["reason"]) for error in get(job).json["errors"]]
        self.assertEqual(errors, [(1, "later"), (2, "never")])

    def test_who_works_on_tells_how_far_it_is(self):
        job, token = self.held()
        self.good(post(job + "/extend", {"token": token, "lease_ms": 90000}))
        self.good(post(job + "/progress", {"token": token, "percent": 40, "note": "4 of 10"}))
        self.assertEqual(get(job).json["progress"], {"percent": 40, "note": "4 of 10"})
        self.refused(post(job + "/progress", {"token": token, "percent": 101}), 400, "invalid", field="percent")

    def test_the_next_attempt_reads_the_last_checkpoint(self):
        job, token = self.held()
        place = job + "/checkpoint"
        self.assertEqual(list(self.good(get(place))), ["id"])
        self.good(send("PUT", place, {"token": token, "number": 2, "checkpoint": {"row": 2}}))
        self.good(send("PUT", place, {"token": token, "number": 1, "checkpoint": {"row": 1}}))
        self.good(post(job + "/release", {"token": token}))
        self.refused(send("PUT", place, {"token": token, "number": 3}), 409, "fenced")
        token = self.claim()[0]["token"]
        self.assertEqual(self.good(get(place))["checkpoint"], {"row": 2})
        self.refused(send("PUT", place, {"token": token}), 400, "invalid", field="number")
        self.refused(send("PUT", place, {"token": token, "number": 1, "checkpoint_text": "x" * 32769}), 413, "too_large",
                     field="checkpoint")
        self.good(send("PUT", place, {"token": token, "number": 1, "checkpoint_base64": "/w=="}))
        self.assertEqual(self.good(get(place + "?payloads=text"))["checkpoint_base64"], "/w==")

    def test_a_snooze_can_reset_the_attempts(self):
        job, token = self.held()
        self.good(post(job + "/fail", {"token": token, "retry_in_ms": 0}))
        for resets, attempts in (False, 1), (True, 0):
            token = self.claim(wait_ms=FOREVER_MS)[0]["token"]
            self.good(post(job + "/snooze", {"token": token, "delay_ms": 1, "reset_attempts": resets}))
            self.assertEqual(get(job).json["attempts"], attempts)

    def test_many_are_ended_at_once(self):
        ends = {"extend": "executing", "progress": "executing", "release": "available", "complete": "completed",
                "fail": "retryable", "snooze": "scheduled"}
        for verb, state in ends.items():
            with self.subTest(verb):
                jobs = [self.make() for _ in range(3)]
                held = [{"id": job["id"], "token": job["token"]} for job in self.claim(count=3)]
                extra = {"snooze": {"delay_ms": HOUR_MS}, "fail": {"retry_in_ms": HOUR_MS}}.get(verb, {})
                rows = self.good(post(f"/v1/jobs/{verb}", {"jobs": [{**job, **extra} for job in held]}))["jobs"]
                self.assertEqual([(row["id"], row["state"]) for row in rows], [(job, state) for job in jobs])
                if state == "available":
                    self.claim(count=3)


class SessionTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.id = uuid.uuid4().hex
        self.session = "/v1/sessions/" + self.id
        self.good(send("PUT", self.session, {"name": self.queue[:64], "ttl_ms": HOUR_MS}))

    def tearDown(self):
        send("DELETE", self.session)

    def test_a_claim_under_the_same_number_gives_the_same_jobs(self):
        for _ in range(3):
            self.make()
        first = self.claim(session=self.id, number=1, count=2)
        self.assertEqual(len(first), 2)
        self.assertEqual(self.claim(session=self.id, number=1, count=2), first)
        self.assertEqual(len(self.claim(session=self.id, number=2, count=2)), 1)
        self.refused(post("/v1/jobs/claim", {"session": self.id}), 400, "invalid", field="number")
        self.refused(post("/v1/jobs/claim", {"number": 1}), 400, "invalid", field="session")

    def test_a_heartbeat_tells_what_is_held_and_what_is_to_stop(self):
        jobs = [self.make() for _ in range(2)]
        tokens = [job["token"] for job in self.claim(session=self.id, number=1, count=2)]
        self.good(post(f"/v1/jobs/{jobs[1]}/cancel", {"request": True}))
        held = self.good(post(self.session + "/heartbeat"))["jobs"]
        self.assertEqual(sorted((job["id"], job["token"], job["cancel_requested"]) for job in held),
                         sorted(zip(jobs, tokens, (False, True))))

    def test_a_session_claims_only_its_tasks_unless_they_exceed_the_limit(self) -> None:
        foreign, own = self.make(worker="invoice"), self.make(worker="mail")
        self.assertEqual(self.good(send("PUT", self.session, {"tasks": ["sms", "mail", "sms", "", "no\njob"]}))["tasks"], 2)
        self.assertNotIn("tasks", self.good(send("PUT", self.session, {})))
        self.assertEqual([job["id"] for job in self.claim(session=self.id, number=1, count=2)], [own])
        names = [f"task{number}" for number in range(10_000)]
        self.assertEqual(self.good(send("PUT", self.session, {"tasks": names}))["tasks"], 10_000)
        self.assertEqual(self.claim(session=self.id, number=2), [])
        for too_many in [*names, "one more"], [name.ljust(255, "x") for name in names[:4097]]:
            self.assertEqual(self.good(send("PUT", self.session, {"tasks": too_many}))["tasks"], 0)
        self.assertEqual([job["id"] for job in self.claim(session=self.id, number=3)], [foreign])
        self.refused(send("PUT", self.session, {"tasks": "mail"}), 400, "invalid")

    def test_a_heartbeat_carries_the_control_request(self) -> None:
        self.assertEqual(self.good(post(self.session + "/heartbeat")), {"jobs": [], "wish": None})
        for wish in ("quiet", "stop"):
            self.good(post(f"{self.session}/{wish}"))
            self.assertEqual(self.good(post(self.session + "/heartbeat")), {"jobs": [], "wish": wish})

    def test_released_packages_recognize_a_checkpoint_of_a_missing_job(self) -> None:
        answer = get(f"/v1/jobs/{'7' * 32}/checkpoint")
        self.assertEqual((answer.status, answer.json["detail"]), (404, "no job has that id"))
        answer = send("PUT", f"/v1/jobs/{'7' * 32}/checkpoint", {"token": "1", "number": 1, "checkpoint": 1})
        self.assertEqual((answer.status, answer.json["detail"]), (404, "no job has that id"))

    def test_its_end_gives_its_jobs_back(self):
        job = self.make()
        self.claim(session=self.id, number=1)
        row = next(row for row in get("/v1/sessions").json["sessions"] if row["id"] == self.id)
        self.assertEqual((row["jobs"], row["ttl_ms"]), (1, HOUR_MS))
        self.assertEqual(self.good(send("DELETE", self.session)), {"released": 1})
        shown = self.show(job)
        self.assertEqual((shown["state"], shown["attempts"]), ("available", 0))
        self.refused(post(self.session + "/heartbeat"), 409, "session")
        self.refused(post("/v1/jobs/claim", {"session": self.id, "number": 2}), 409, "session")
