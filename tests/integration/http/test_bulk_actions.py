"""Tests actions on all jobs that match a filter, and importing jobs from another cluster."""
import uuid

from api import LINES, ApiTest, get, post, send, store

COUNT = 1500  # more than a page


class RunsTest(ApiTest):
    def fill(self, count, **keys):
        store(count, queue=self.queue, **keys)

    def counts(self):
        counts = self.good(get("/v1/queues/" + self.queue))["counts"]
        return {state: count for state, count in counts.items() if count}

    def run_verb(self, verb, body):
        """To its end; how many were done."""
        done = 0
        while True:
            answer = self.good(post("/v1/jobs/" + verb, body))
            self.assertEqual(answer["refused"], 0, answer)
            done += answer["done"]
            if not answer["more"]:
                return done
            body = {"next": answer["next"]}

    def test_a_verb_does_all_that_match_and_no_other(self):
        self.fill(COUNT, tags=["old"])
        self.fill(3)
        old = {"state": "available", "queue": self.queue, "tag": "old"}
        self.assertEqual(self.run_verb("cancel", {"where": old, "dry": True}), COUNT)
        self.assertEqual(self.counts(), {"available": COUNT + 3})
        self.assertEqual(self.run_verb("cancel", {"where": old}), COUNT)
        self.assertEqual(self.counts(), {"available": 3, "cancelled": COUNT})
        self.assertEqual(self.run_verb("delete", {"where": {"state": "cancelled", "queue": self.queue}}), COUNT)
        self.assertEqual(self.run_verb("change", {"where": {"state": "available", "queue": self.queue}, "priority": 5}), 3)
        self.assertEqual({job["priority"] for job in self.claim(count=10)}, {5})

    def test_a_run_ends_as_soon_as_is_asked(self):
        self.fill(COUNT)
        where = {"state": "available", "queue": self.queue}
        answer = self.good(post("/v1/jobs/cancel?run_ms=0", {"where": where}))
        self.assertEqual((answer["done"], answer["more"]), (1000, True))  # one page
        self.assertEqual(self.counts(), {"available": COUNT - 1000, "cancelled": 1000})
        self.refused(post("/v1/jobs/cancel?run_ms=2001", {"where": where}), 400, "invalid")

    def test_jobs_that_wait_are_stopped_before_they_are_deleted(self):
        self.fill(20)
        self.claim()
        self.run_verb("change", {"where": {"state": "available", "queue": self.queue}, "priority": 3})
        self.assertEqual(self.claim()[0]["priority"], 3)
        self.run_verb("delete", {"where": {"state": "available", "queue": self.queue}})
        self.assertEqual(self.counts(), {"executing": 2})
        answer = self.good(post("/v1/jobs/delete", {"where": {"state": "executing", "queue": self.queue}}))
        self.assertEqual((answer["done"], answer["refused"]), (0, 2))
        self.assertIn("executing", answer["detail"])

    def test_what_could_do_more_than_was_meant_is_refused(self):
        self.fill(3)
        where = {"state": "available", "queue": self.queue}
        for verb, body, field in (("cancel", {"where": where, "dry": "true"}, "dry"), ("cancel", {"where": {}}, "state"),
                                  ("cancel", {"where": {**where, "quueue": "a"}}, None), ("cancel", {"next": "00"}, "next"),
                                  ("cancel", {"next": 5}, "next"),
                                  ("cancel", {"where": where, "jobs": []}, "where"), ("rerun", {"where": where}, "where"),
                                  ("change", {"where": where}, None), ("cancel", {"where": where, "priority": 1}, None)):
            with self.subTest(verb, body=body):
                self.refused(post("/v1/jobs/" + verb, body), 400, "invalid", **({"field": field} if field else {}))
        self.assertEqual(self.counts(), {"available": 3})

    def test_jobs_come_over_with_their_ids_and_what_they_had_left(self):
        job = self.make(args={"n": 1}, max_attempts=5, meta={"a": [1, 2]}, priority=3)
        token = self.claim()[0]["token"]
        self.good(post(f"/v1/jobs/{job}/fail", {"token": token, "reason": "why", "retry_in_ms": 0}))
        arguments = f"?whole=true&state=retryable&queue={self.queue}"
        lines = get("/v1/jobs" + arguments, Accept=LINES)
        self.assertEqual([row["id"] for row in lines.lines], [job])
        self.good(post(f"/v1/jobs/{job}/cancel"))
        self.good(send("DELETE", f"/v1/jobs/{job}"))
        other = lines.raw.decode().replace(job, "e" * 32)  # this cluster remembers the id
        other += other.replace("e" * 32, "d" * 32).replace('"retryable"', '"cancelled"')  # has nothing to do any more
        answer = self.good(post("/v1/jobs?import=true", other, {"Content-Type": LINES}))
        self.assertEqual((answer["new"], answer["ended"]), (1, 1))
        came = self.show("e" * 32)
        wanted = {"args": {"n": 1}, "meta": {"a": [1, 2]}, "priority": 3, "state": "retryable", "attempts": 1, "max_attempts": 5}
        self.assertEqual([error["reason"] for error in came["errors"]], ["why"])
        self.assertEqual({key: came[key] for key in wanted}, wanted)

    def test_finished_jobs_are_imported_with_their_results_on_request(self):
        for key, result in {"result": {"n": 9}, "result_text": "nine", "result_base64": "/wA="}.items():
            job, copy = self.make(), uuid.uuid4().hex
            self.good(post(f"/v1/jobs/{job}/complete", {"token": self.claim()[0]["token"], key: result}))
            lines = get(f"/v1/jobs?whole=true&state=completed&queue={self.queue}", Accept=LINES).raw.decode().replace(job, copy)
            answer = self.good(post("/v1/jobs?import=true&finished=true", lines, {"Content-Type": LINES}))
            self.assertEqual((answer["new"], answer["refused"], answer.get("cancelled")), (1, 0, None))
            self.assertEqual(self.show(copy)[key], result)
        self.assertEqual(post("/v1/jobs?finished=true", lines, {"Content-Type": LINES}).status, 400)

    def test_an_imported_job_whose_unique_key_is_held_is_stored_and_named(self):
        job = self.make(unique_key=uuid.uuid4().hex)
        lines = get(f"/v1/jobs?whole=true&state=available&queue={self.queue}", Accept=LINES).raw.decode()
        answer = self.good(post("/v1/jobs?import=true", lines.replace(job, "c" * 32), {"Content-Type": LINES}))
        self.assertEqual((answer["new"], answer["refused"], answer["without_key"]), (1, 0, ["c" * 32]))

    def test_an_attempt_that_was_running_elsewhere_counts_as_made(self):
        jobs = {self.make(max_attempts=3, unique_key=uuid.uuid4().hex, unique_until="start"): "a" * 32, self.make(max_attempts=1): "b" * 32}
        claimed = [self.claim()[0]["id"] for _ in jobs]
        self.assertCountEqual(claimed, jobs)
        lines = get(f"/v1/jobs?whole=true&state=executing&queue={self.queue}", Accept=LINES).raw.decode()
        for old, new in jobs.items():
            lines = lines.replace(old, new)
        answer = self.good(post("/v1/jobs?import=true", lines, {"Content-Type": LINES}))
        self.assertEqual((answer["new"], answer["refused"], answer["cancelled"]), (2, 0, ["b" * 32]))
        more, last = self.show("a" * 32), self.show("b" * 32)
        self.assertEqual((more["state"], more["attempts"], more["max_attempts"]), ("available", 1, 3))
        self.make(unique_key=more["unique_key"])  # The job released its key when it started.
        self.assertEqual((last["state"], last["max_attempts"]), ("cancelled", 1))
        self.good(post(f"/v1/jobs/{last['id']}/retry"))
        answer = self.good(post("/v1/jobs?import=true", lines, {"Content-Type": LINES}))
        self.assertEqual((answer["exists"], answer.get("cancelled")), (2, None))
        self.assertEqual(self.show(last["id"])["state"], "available")
