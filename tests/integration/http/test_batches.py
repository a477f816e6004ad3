"""Tests batches and their callback jobs."""
import os
import threading

from api import FOREVER_MS, ApiTest, get, post, send


class BatchesTest(ApiTest):
    def open(self, **keys):
        """A new batch: its path, and the id of the job that follows it."""
        batch = self.good(post("/v1/batches", {"note": self.queue, **keys}), 201)
        return "/v1/batches/" + batch["id"], batch.get("job_id")

    def end(self, verb, **keys):
        """Claims the next job and ends it."""
        job = self.claim()[0]
        self.good(post(f"/v1/jobs/{job['id']}/{verb}", {"token": job["token"], **keys}))

    def test_its_job_is_made_when_all_others_have_ended(self):
        path, last = self.open(job={"worker": "done", "queue": self.queue, "args": {"tell": "ada"}})
        batch = path.rpartition("/")[2]
        for _ in range(2):
            self.make(batch=batch)
        self.good(post(path + "/close"))
        answers = []
        waiting = threading.Thread(target=lambda: answers.append(self.good(get(path + f"?wait_ms={FOREVER_MS}"))))
        waiting.start()
        self.end("complete")
        self.refused(get("/v1/jobs/" + last), 404, "not_found")
        self.end("complete")
        waiting.join()
        self.assertEqual((answers[0]["state"], answers[0]["members"], answers[0]["completed"]), ("succeeded", 2, 2))
        self.assertEqual([(job["id"], job["args"]) for job in self.claim(count=10)], [(last, {"tell": "ada"})])

    def test_a_wait_that_ends_before_it_tells_how_far_it_is(self):
        path, _ = self.open()
        self.make(batch=path.rpartition("/")[2])
        shown = self.good(get(path + "?wait_ms=1"))
        self.assertEqual((shown["state"], shown["members"]), ("open", 1))

    def test_it_names_those_that_failed_and_may_follow_them_alone(self):
        path, last = self.open(when="failed", job={"worker": "mend", "queue": self.queue})
        failed = self.make(batch=path.rpartition("/")[2])
        self.refused(send("DELETE", path), 409, "state")
        self.good(post(path + "/close"))
        self.end("fail", permanent=True)
        shown = self.good(get(path + f"?wait_ms={FOREVER_MS}"))
        self.assertEqual((shown["state"], shown["failed"]), ("failed", [{"id": failed, "state": "discarded"}]))
        self.assertEqual([job["id"] for job in self.claim()], [last])
        self.assertEqual(self.good(send("DELETE", path)), {"deleted": True})
        self.refused(get(path), 404, "not_found")

    def test_when_it_is_closed_its_own_jobs_alone_add_others(self):
        path, _ = self.open()
        batch = path.rpartition("/")[2]
        job, token = self.held(batch=batch)
        self.assertEqual(self.good(post(path + "/close"))["state"], "closed")
        new = {"worker": "test", "queue": self.queue, "batch": batch}
        self.refused(post("/v1/jobs", new), 409, "state")
        inside = {**new, "member": job.rpartition("/")[2], "member_token": token}
        self.assertEqual(self.show(self.good(post("/v1/jobs", inside), 201)["id"])["batch"], batch)

    def test_cancelled_it_takes_its_members_along_and_makes_no_job(self):
        path, last = self.open(job={"worker": "done", "queue": self.queue})
        batch = path.rpartition("/")[2]
        running, token = self.held(batch=batch)
        waiting = [self.make(batch=batch), self.make(batch=batch, schedule_in_ms=3600000)]
        other = self.make()
        self.assertEqual(self.good(post(path + "/cancel"))["state"], "closed")
        self.assertEqual({self.show(job)["state"] for job in waiting}, {"cancelled"})
        self.assertTrue(self.good(get(running))["cancel_requested"])
        self.assertEqual(self.show(other)["state"], "available")
        self.refused(post("/v1/jobs", {"worker": "test", "queue": self.queue, "batch": batch}), 409, "state")
        self.good(post(running + "/fail", {"token": token, "confirm_cancel": True}))
        self.assertEqual(self.good(post(path + "/cancel"))["state"], "failed")
        self.refused(get("/v1/jobs/" + last), 404, "not_found")

    def test_its_members_are_listed_and_moved_in_all_queues_and_states(self):
        path, _ = self.open()
        batch = path.rpartition("/")[2]
        jobs = {self.make(batch=batch), self.make(batch=batch, schedule_in_ms=3600000), self.make(batch=batch, queue=self.queue + "/2")}
        tagged = self.make(batch=batch, tags=["blue"])
        self.make()

        def listed(arguments=""):
            return {job["id"] for job in self.good(get(f"/v1/jobs?batch={batch}{arguments}"))["jobs"]}
        self.assertEqual(listed(), jobs | {tagged})
        self.assertEqual(listed("&tag=blue"), {tagged})
        self.assertEqual(len(listed("&state=available")), 3)
        self.assertEqual(len(listed("&queue=" + self.queue)), 3)
        self.assertEqual(listed("&worker=nobody"), set())
        for verb, where, done in (("cancel", {"tag": "blue"}, 1), ("retry", {}, 1), ("cancel", {}, 4), ("delete", {"state": "available"}, 0),
                                  ("delete", {}, 4)):
            answer = self.good(post("/v1/jobs/" + verb, {"where": {"batch": batch, **where}}))
            self.assertEqual((answer["done"], answer["refused"], answer["more"]), (done, 0, False), verb)
        self.refused(get("/v1/jobs?batch=7"), 400, "invalid", field="batch")
        self.refused(get("/v1/jobs?batch=" + "0" * 32), 400, "invalid", field="batch")
        self.refused(post("/v1/jobs/cancel", {"where": {"batch": "0" * 32}}), 400, "invalid", field="batch")
        self.refused(get("/v1/jobs?batch=" + "a" * 32), 404, "not_found")

    def test_it_is_opened_once_under_a_key(self):
        keys = {"Idempotency-Key": self.queue}
        batches = [self.good(post("/v1/batches", {"note": "once"}, keys), 201) for _ in range(2)]
        self.assertEqual(batches[0], batches[1])
        self.assertNotIn("job", batches[0])
        self.refused(post("/v1/batches", {"note": "twice"}, keys), 409, "conflict")

    def test_the_outer_batch_waits_for_the_callback_job_of_a_nested_batch(self):
        outer, _ = self.open()
        inner, callback = self.open(outer=outer.rpartition("/")[2], job={"worker": "sum", "queue": self.queue})
        for path in inner, outer:
            self.good(post(path + "/close"))
        self.assertEqual([self.good(get(path))["state"] for path in (inner, outer)], ["succeeded", "closed"])
        self.assertEqual(self.good(get("/v1/jobs/" + callback))["batch"], outer.rpartition("/")[2])
        self.end("complete")
        shown = self.good(get(outer))
        self.assertEqual((shown["state"], shown["members"], shown["completed"]), ("succeeded", 2, 2))

    def test_the_callback_job_of_a_nested_batch_may_name_only_the_outer_batch(self):
        outer, other = (self.open()[0].rpartition("/")[2] for _ in range(2))
        job, key = {"worker": "sum", "queue": self.queue}, {"Idempotency-Key": self.queue}
        self.refused(post("/v1/batches", {"outer": outer, "job": {**job, "batch": other}}), 400, "invalid")
        first, again = (self.good(post("/v1/batches", {"outer": outer, "job": same}, key), 201) for same in ({**job, "batch": outer}, job))
        self.assertEqual(first, again)

    def test_what_it_cannot_be_is_refused(self):
        for body, field in (({"need": -1}, "need"), ({"when": "later"}, "when"), ({"member_token": "5"}, "member"),
                            ({"job": {"queue": "a"}}, "worker"), ({"job": {"worker": "a", "id": "0" * 31 + "f"}}, "job")):
            with self.subTest(body):
                self.refused(post("/v1/batches", body), 400, "invalid", field=field)

    def test_its_job_reads_what_the_members_made(self):
        path, last = self.open(job={"worker": "sum", "queue": self.queue})
        members = [self.make(batch=path.rpartition("/")[2], max_attempts=1) for _ in range(3)]
        self.good(post(path + "/close"))
        self.end("complete", result={"n": 1.50})
        self.end("fail", reason="no light")
        self.end("complete", result_text="three")
        before = self.good(get(f"/v1/jobs/{last}/before"))
        self.assertEqual((before["kind"], before["gone"], before["batch"]["discarded"], before["cursor"]), ("batch", 0, 1, None))
        self.assertEqual([(job["id"], job["state"], job.get("result"), job.get("result_text")) for job in before["jobs"]],
                         [(members[0], "completed", {"n": 1.5}, None), (members[1], "discarded", None, None),
                          (members[2], "completed", None, "three")])
        self.assertEqual(before["jobs"][1]["errors"][0]["reason"], "no light")
        self.good(send("DELETE", "/v1/jobs/" + members[0]))
        page = self.good(get(f"/v1/jobs/{last}/before?limit=1"))
        self.assertEqual((page["gone"], [job["id"] for job in page["jobs"]]), (1, [members[1]]))
        page = self.good(get(f"/v1/jobs/{last}/before?limit=1&cursor=" + page["cursor"]))
        self.assertEqual((page["gone"], [job["id"] for job in page["jobs"]], page["cursor"]), (1, [members[2]], None))
        after = self.make(after=members[1:], if_failed="run")
        before = self.good(get(f"/v1/jobs/{after}/before"))
        self.assertEqual((before["kind"], [job["id"] for job in before["jobs"]]), ("jobs", members[1:]))
        self.assertEqual(self.good(get(f"/v1/jobs/{members[1]}/before")), {"kind": "nothing", "gone": 0, "jobs": [], "cursor": None})
        self.refused(get(f"/v1/jobs/{members[0]}/before"), 404, "not_found")

    def test_only_a_callback_job_that_asks_for_it_runs_after_a_failure(self):
        for keys, state in ({}, "cancelled"), ({"when": "ended"}, "available"):
            path, callback = self.open(need=1, job={"worker": "publish", "queue": self.queue}, **keys)
            self.assertEqual(self.good(post(path + "/close"))["state"], "failed")
            self.assertEqual(self.show(callback)["state"], state)

    def test_results_have_each_member_once_with_its_arguments(self):
        path, _ = self.open()
        batch = path.rpartition("/")[2]
        args = ["small", "compressible " * 500, os.urandom(40000).hex()]
        members = [self.make(batch=batch, args=one) for one in args]
        self.open(outer=batch)
        first = self.good(get(path + "/results?limit=1"))
        self.end("complete", result=7)
        rest = self.good(get(path + "/results?cursor=" + first["cursor"]))
        self.assertEqual([(job["id"], job["args"]) for job in first["jobs"] + rest["jobs"]], list(zip(members, args)))
        self.assertEqual((rest["gone"], rest["cursor"], rest["batch"]["completed"]), (0, None, 1))
        self.good(send("DELETE", "/v1/jobs/" + members[0]))
        self.assertEqual(self.good(get(path + "/results"))["gone"], 1)
        found = self.good(post(path + "/membership", {"jobs": [*members, self.make()]}))
        self.assertEqual(found, {"missing": [0, 3], "removed": 1, "skipped": False})
        for jobs in [], members * 334:
            self.refused(post(path + "/membership", {"jobs": jobs}), 400, "invalid", field="jobs")

    def test_it_may_wait_until_what_failed_is_mended(self):
        path, last = self.open(when="succeeded", if_failed="wait", job={"worker": "page", "queue": self.queue})
        bad = self.make(batch=path.rpartition("/")[2], max_attempts=1)
        self.good(post(path + "/close"))
        self.end("fail", reason="no light")
        self.assertEqual(self.good(get(path))["state"], "closed")
        self.good(post(f"/v1/jobs/{bad}/retry"))
        self.end("complete")
        self.assertEqual(self.good(get(path))["state"], "succeeded")
        self.assertEqual([job["id"] for job in self.claim()], [last])
        self.refused(post("/v1/batches", {"if_failed": "cancel"}), 400, "invalid", field="if_failed")
