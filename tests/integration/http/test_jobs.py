"""Tests enqueuing jobs."""
import hashlib
import json
import uuid

from api import FOREVER_MS, HOUR_MS, LINES, ApiTest, get, post, send


def key_id(key):
    """The id that follows from an Idempotency-Key: the first half of its SHA-256, as a UUIDv8."""
    half = bytearray(hashlib.sha256(key).digest()[:16])
    half[6] = half[6] & 0x0f | 0x80
    half[8] = half[8] & 0x3f | 0x80
    return half.hex()


class MakeTest(ApiTest):
    def body(self, **keys):
        return {"worker": "test", "queue": self.queue, **keys}

    def test_a_request_with_an_id_makes_one_job(self):
        job = uuid.uuid4()
        for name in (job.hex, str(job)):
            first, status = ("new", 201) if name == job.hex else ("exists", 200)
            made = self.good(post("/v1/jobs", self.body(id=name)), status)
            self.assertEqual(made, {"id": job.hex, "state": "available", "outcome": first})
        self.refused(post("/v1/jobs", self.body(id=job.hex, priority=1)), 409, "conflict")

    def test_a_request_with_a_key_makes_one_job(self):
        key = "order 4711, ä"
        for status, outcome in ((201, "new"), (200, "exists")):
            made = self.good(post("/v1/jobs", self.body(), {"Idempotency-Key": key}), status)
            self.assertEqual(made, {"id": key_id(key.encode("latin-1")), "state": "available", "outcome": outcome})
        long = post("/v1/jobs", self.body(), {"Idempotency-Key": "x" * 256})
        self.refused(long, 400, "invalid", field="Idempotency-Key")

    def test_a_request_with_neither_makes_a_job_each_time(self):
        self.assertNotEqual(self.make(), self.make())

    def test_a_job_is_shown_as_it_was_made(self):
        keys = {"priority": 7, "max_attempts": 3, "lease_ms": 5000, "tags": ["eu", "ä"], "meta": {"trace": "4711"},
                "args": [1, None], "unique_key": "shown", "unique_until": 60000}
        job = self.show(self.make(**keys))
        self.assertEqual({key: job[key] for key in keys}, keys)
        self.assertEqual((job["state"], job["queue"], job["worker"]), ("available", self.queue, "test"))

    def test_a_trace_travels_with_its_job(self):
        trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01 vendor=é"
        body = self.body(id=uuid.uuid4().hex, tags=["eu"], trace=trace)
        self.good(post("/v1/jobs", body), 201)
        self.assertEqual(self.good(post("/v1/jobs", {**body, "trace": "00-again"}))["outcome"], "exists")
        self.assertEqual(self.show(body["id"])["trace"], trace)
        listed = get(f"/v1/jobs?state=available&queue={self.queue}").json["jobs"]
        self.assertEqual([(job["trace"], job["tags"]) for job in listed], [(trace, ["eu"])])
        lines = "".join(json.dumps(self.body(id=uuid.uuid4().hex, **keys)) + "\n" for keys in ({}, {"trace": "00-line"}, {}))
        self.assertEqual(send("POST", "/v1/jobs", lines, {"Content-Type": LINES}).json["new"], 3)
        self.assertEqual([job.get("trace") for job in self.claim(count=4)], [trace, None, "00-line", None])
        self.assertNotIn("trace", self.show(self.make()))
        self.refused(post("/v1/jobs", self.body(trace="x" * 641)), 400, "invalid", field="trace")
        schedule = {"cron": "0 0 * * *", "job": {"worker": "test", "trace": "00-later"}}
        self.refused(send("PUT", f"/v1/schedules/{self.queue}", schedule), 400, "invalid", field="trace")

    def test_a_job_may_have_a_time(self):
        later = self.show(self.make(schedule_in_ms=3600000))
        self.assertEqual(later["state"], "scheduled")
        self.assertEqual(later["available_at_ms"] - later["inserted_at_ms"], 3600000)
        at = later["available_at_ms"] + 1
        self.assertEqual(self.show(self.make(schedule_at_ms=at))["available_at_ms"], at)

    def test_a_unique_key_has_one_holder(self):
        first = self.make(unique_key="one", unique_until="start")
        again = self.body(unique_key="one", unique_until="start")
        self.refused(post("/v1/jobs", again), 409, "duplicate", holder=first)
        second = self.good(post("/v1/jobs", {**again, "unique_replace": True}), 201)["id"]
        self.assertEqual(self.show(first)["state"], "cancelled")
        self.assertEqual([job["id"] for job in self.claim()], [second])
        self.good(post("/v1/jobs", again), 201)  # the claim has freed it

    def test_a_job_waits_for_others(self):
        first, second = self.make(), self.make()
        after = self.make(after=[first, second], if_failed="wait")
        cancelled = self.make(after=[first, second])
        self.assertEqual(self.show(after)["state"], "scheduled")
        token = self.claim()[0]["token"]
        self.good(post(f"/v1/jobs/{first}/complete", {"token": token}))
        self.good(post(f"/v1/jobs/{second}/cancel"))
        self.assertEqual(self.show(cancelled, f"?wait_ms={FOREVER_MS}")["state"], "cancelled")
        self.assertEqual(self.show(after)["state"], "scheduled")
        self.refused(post("/v1/jobs", self.body(after=[uuid.uuid4().hex])), 404, "not_found")

    def test_a_job_is_answered_when_it_has_ended(self):
        job, token = self.held()
        ended = self.while_it_waits(lambda: get(job + f"?wait_ms={FOREVER_MS}"),
                                    lambda: post(job + "/complete", {"token": token, "result": 42}))
        self.assertEqual((ended.json["state"], ended.json["result"]), ("completed", 42))
        self.assertEqual(get(self.held()[0] + "?wait_ms=1").json["state"], "executing")


class LinesTest(ApiTest):
    def lines(self, text, **headers):
        headers = {"Content-Type": LINES, **{name.replace("_", "-"): value for name, value in headers.items()}}
        return post("/v1/jobs", text, headers)

    def line(self, **keys):
        return json.dumps({"worker": "test", "queue": self.queue, **keys}) + "\n"

    def test_a_file_is_sent_again_under_its_key(self):
        text = self.line() + "\n" + self.line() + self.line(id="0" * 31 + "a")
        for new, exists in ((3, 0), (0, 3)):
            answer = self.good(self.lines(text, Idempotency_Key="file"))
            self.assertEqual(answer, {"new": new, "exists": exists, "refused": 0, "ended": 0, "errors": []})
        jobs = get(f"/v1/jobs?state=available&queue={self.queue}").json["jobs"]
        self.assertEqual([job["id"] for job in jobs], [key_id(b"file\0001"), key_id(b"file\0003"), "0" * 31 + "a"])

    def test_bad_lines_are_named_and_the_others_stored(self):
        holder = self.make(unique_key="line")
        lines = [self.line(), "{\n", self.line(priority="high"), self.line(unique_key="line"), self.line(args="x" * 5000000)]
        answer = self.good(self.lines("".join(lines) + self.line().rstrip()), 207)
        self.assertEqual((answer["new"], answer["exists"], answer["refused"]), (2, 0, 4))
        found = {error["line"]: error["type"].rpartition(":")[2] for error in answer["errors"]}
        self.assertEqual(found, {2: "format", 3: "invalid", 4: "duplicate", 5: "too_large"})
        self.assertIn(holder, [error.get("holder") for error in answer["errors"]])


class OperateTest(ApiTest):
    def test_a_job_that_waits_can_be_changed_and_cancelled_and_tried_again(self):
        job = self.make()
        changes = {"priority": 9, "queue": self.queue + "/2", "schedule_in_ms": HOUR_MS}
        self.good(send("PATCH", f"/v1/jobs/{job}", changes))
        shown = self.show(job)
        self.assertEqual((shown["priority"], shown["queue"], shown["state"]), (9, self.queue + "/2", "scheduled"))
        self.refused(send("PATCH", f"/v1/jobs/{job}", {}), 400, "invalid")
        self.assertEqual(self.good(post(f"/v1/jobs/{job}/cancel"))["state"], "cancelled")
        self.refused(send("PATCH", f"/v1/jobs/{job}", {"priority": 1}), 409, "state", id=job)
        self.assertEqual(self.good(post(f"/v1/jobs/{job}/retry"))["state"], "available")

    def test_a_job_that_runs_is_asked_to_stop(self):
        job, token = self.held()
        self.refused(post(job + "/cancel"), 409, "executing")
        self.assertEqual(self.good(post(job + "/cancel", {"request": True}))["state"], "executing")
        self.assertTrue(get(job).json["cancel_requested"])
        self.assertEqual(self.good(post(job + "/fail", {"token": token, "confirm_cancel": True}))["state"], "cancelled")

    def test_a_job_that_has_ended_is_run_anew_and_removed(self):
        job, token = self.held(args={"n": 1}, tags=["eu"])
        self.refused(send("DELETE", job), 409, "executing")
        self.good(post(job + "/complete", {"token": token}))
        copies = [self.good(post(job + "/rerun", headers={"Idempotency-Key": "anew"}))["id"] for _ in range(2)]
        self.assertEqual(copies, [key_id(b"anew")] * 2)
        copy = self.show(copies[0])
        self.assertEqual((copy["args"], copy["tags"], copy["rerun_of"]), ({"n": 1}, ["eu"], job.rpartition("/")[2]))
        self.assertEqual(self.good(send("DELETE", job))["state"], "gone")
        self.refused(get(job), 404, "not_found")
        self.refused(send("DELETE", job), 404, "not_found")

    def test_many_are_answered_as_each_alone_in_the_order_asked(self):
        jobs = [self.make() for _ in range(40)]
        asked = [{"id": job} for job in jobs]
        asked[20:20] = [{"id": "0" * 31 + "b"}, {"id": 5}, {}]
        rows = self.good(post("/v1/jobs/cancel", {"jobs": asked}), 207)["jobs"]
        self.assertEqual([row["id"] for row in rows[:20] + rows[23:]], jobs)
        self.assertEqual({row["state"] for row in rows[:20] + rows[23:]}, {"cancelled"})
        refused = [(row["status"], row.get("field")) for row in rows[20:23]]
        self.assertEqual(refused, [(404, None), (400, "id"), (400, "id")])
        self.assertEqual(self.good(post("/v1/jobs/delete", {"jobs": []})), {"jobs": []})
        for _ in range(2):
            again = {"jobs": [{"of": job} for job in jobs[:3]]}
            rows = self.good(post("/v1/jobs/rerun", again, {"Idempotency-Key": "three"}))["jobs"]
            self.assertEqual([row["id"] for row in rows], [key_id(b"three\0" + row) for row in (b"1", b"2", b"3")])
        self.good(post("/v1/jobs/change", {"jobs": [{"id": rows[0]["id"], "priority": 3}]}))
        self.assertEqual(self.show(rows[0]["id"])["priority"], 3)
        self.assertEqual(self.good(post("/v1/jobs/retry", {"jobs": asked[:2]}))["jobs"][1]["state"], "available")
