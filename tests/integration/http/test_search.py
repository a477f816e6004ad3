"""Tests searching jobs by content and by error, and statistics over time."""
import json
import time
import urllib.parse

from api import HANG_S, LINES, ApiTest, get, post


def query(filters):
    return urllib.parse.urlencode({name: value for name, value in filters.items() if value is not None})


class SearchTest(ApiTest):
    def fail_job(self, worker, reason, **keys):
        """A job that is discarded for @reason; its id."""
        job = self.make(worker=worker, **keys)
        held = self.claim()[0]
        self.assertEqual(held["id"], job)
        self.good(post(f"/v1/jobs/{job}/fail", {"token": held["token"], "reason": reason, "permanent": True}))
        return job

    def find(self, what="", **filters):
        """All rows, whatever pages they come in; of the test's queue, unless it says otherwise."""
        rows, cursor = [], ""
        words = query({"state": "discarded", "queue": self.queue, **filters})
        while cursor is not None:
            page = self.good(get(f"/v1/jobs{what}?{words}" + (f"&cursor={cursor}" if cursor else "")))
            rows += page["errors" if what else "jobs"]
            cursor = page["cursor"]
        return rows

    def test_text_is_found_in_all_queues(self):
        job = self.make(args={"to": "grace@example.org", "n": 1970670598291982290})
        self.make(args={"to": "ada@example.org"})
        for filters in ({"text": "grace@"}, {"text": "1970670598291982290"}, {"text": "grace@", "queue": None}):
            self.assertEqual([row["id"] for row in self.find(state="available", **filters)], [job], filters)
        self.assertEqual(self.find(state="available", text="linus"), [])
        self.refused(get("/v1/jobs?state=available&text=" + "x" * 256), 400, "invalid")

    def whole_page(self, words):
        """A search answers after two seconds with what it has found so far. Waits for an answer that covers all jobs."""
        deadline = time.monotonic() + HANG_S
        while not (page := self.good(get("/v1/jobs/search?" + words)))["whole"]:
            self.assertLess(time.monotonic(), deadline, "the search never finishes")
        return page

    def search(self, **filters):
        """Of all pages the jobs, and what the first one tells."""
        words = query({"queue": self.queue, "limit": 2, "counts": "true", **filters})
        first = page = self.whole_page(words)
        rows = page["jobs"]
        while page["cursor"] is not None:
            page = self.whole_page(f"{words}&cursor={page['cursor']}")
            rows += page["jobs"]
        return [row["id"] for row in rows], first

    def test_people_find_a_job_whatever_became_of_it_the_latest_first(self):
        failed = self.fail_job("mail", "550: no ADA here")
        done = self.make(args={"to": "Ada@example.org"})
        held = self.claim()[0]
        self.good(post(f"/v1/jobs/{done}/complete", {"token": held["token"]}))
        waits = self.make(args={"to": "ada@example.org", "text": "x" * 1000})
        other = self.make(args={"to": "bob@example.org"})
        ids, page = self.search(text="ADA")
        self.assertEqual(ids, [waits, done, failed])
        self.assertEqual({state: number for state, number in page["counts"].items() if number}, {"available": 1, "completed": 1, "discarded": 1})
        self.assertEqual(page["jobs"][0]["args_start"], json.dumps({"to": "ada@example.org", "text": "x" * 1000})[:200])
        self.assertEqual(self.search(text="ada", order="oldest")[0], [failed, done, waits])
        self.assertEqual(self.search(text="ada", state="completed")[0], [done])
        self.assertEqual(self.search(text=other[-9:])[0], [other])
        self.assertEqual(self.search(queue=None, text=other, state="available", counts="false")[0], [other])
        self.assertEqual(len(self.search()[0]), 4)
        self.refused(get("/v1/jobs/search?order=up"), 400, "invalid", field="order")
        self.refused(get("/v1/jobs/search?cursor=00"), 400, "invalid", field="cursor")

    def test_jobs_of_one_moment_come_once_each(self):
        """Jobs that came in one request have the same time, and a page may end among them."""
        made = self.good(post("/v1/jobs", (json.dumps({"worker": "w", "queue": self.queue}) + "\n") * 7, {"Content-Type": LINES}))
        self.assertEqual(made["new"], 7)
        for order in ("newest", "oldest"):
            ids, page = self.search(order=order)
            self.assertEqual((len(ids), len(set(ids)), page["counts"]["available"]), (7, 7, 7))

    def test_what_is_done_to_all_that_match_means_those_that_are_shown(self):
        mine = self.make(args={"to": "Ada"})
        self.make(args={"to": "bob"})
        where = {"state": "available", "queue": self.queue, "text": "ada"}
        self.assertEqual(self.good(post("/v1/jobs/cancel", {"where": where}))["done"], 0)
        self.assertEqual(self.good(post("/v1/jobs/cancel", {"where": {**where, "any_case": True}}))["done"], 1)
        self.assertEqual(self.show(mine)["state"], "cancelled")

    def test_only_a_deep_search_matches_results(self):
        job = self.make()
        self.good(post(f"/v1/jobs/{job}/complete", {"token": self.claim()[0]["token"], "result": {"to": "Ada"}}))
        where = {"state": "completed", "queue": self.queue, "text": "ada"}
        self.assertEqual(self.search(text="ada")[0], [])
        self.assertEqual(self.search(text="ada", deep="true")[0], [job])
        for flag, jobs in ("any_case", 0), ("deep", 1):
            self.assertEqual(len(self.find(**where, **{flag: "true"})), jobs)
            self.assertEqual(self.good(post("/v1/jobs/delete", {"where": {**where, flag: True}}))["done"], jobs)

    def test_an_error_type_is_first_seen_at_its_first_attempt(self):
        job = self.make(max_attempts=3)
        for reason in "Other: a", "Boom: b", "Boom: c":
            token = self.claim(wait_ms=30000)[0]["token"]
            self.good(post(f"/v1/jobs/{job}/fail", {"token": token, "reason": reason, "retry_in_ms": 2}))
        [row] = self.find("/errors", by_type="true")
        self.assertEqual(row["first_at_ms"], self.show(job)["errors"][1]["at_ms"])

    def test_a_failed_dependency_is_reported_as_such(self):
        job = self.make(after=[self.fail_job("w", "Boom")], if_failed="wait")
        self.assertIn("must be retried", self.good(get(f"/v1/jobs/{job}/cause"))["message"])

    def test_a_worker_leads_to_its_jobs(self):
        jobs = [self.make() for _ in range(3)]
        first, *_ = self.claim()
        rest = self.claim(count=2)
        session = self.show(rest[0]["id"])["session"]
        ids = [job["id"] for job in (first, *rest) if self.show(job["id"])["session"] == session]
        self.assertCountEqual(self.search(session=session)[0], ids)
        self.assertCountEqual([row["id"] for row in self.find(state="executing", session=session)], ids)
        self.assertLessEqual(set(ids), set(jobs))
        self.refused(get("/v1/jobs/search?session=1"), 400, "invalid", field="session")

    def test_failures_are_grouped_and_a_group_is_a_filter(self):
        first = self.fail_job("mail", "user 4711: timeout\n  at send.c:12")
        last = self.fail_job("mail", "user 12: timeout")
        other = self.fail_job("bill", "user 12: timeout")
        rows = self.find("/errors")
        self.assertEqual([(row["worker"], row["error"], row["count"]) for row in rows],
                         [("mail", "user #: timeout", 2), ("bill", "user #: timeout", 1)])
        self.assertEqual((rows[0]["job"], rows[0]["reason"]), (last, "user 12: timeout"))
        where = {"state": "discarded", "queue": self.queue, "worker": "mail", "error": rows[0]["error"]}
        self.assertEqual([row["id"] for row in self.find(**where)], [first, last])
        self.assertEqual(self.good(post("/v1/jobs/retry", {"where": where}))["done"], 2)
        self.assertEqual([row["id"] for row in self.find()], [other])

    def test_a_span_of_time_is_a_filter_too(self):
        first = self.fail_job("w", "a")
        at_ms = self.show(first)["discarded_at_ms"]
        while self.good(get("/v1/cluster"))["wall_ms"] <= at_ms:  # it moves with each batch
            self.make()
            self.good(post("/v1/jobs/cancel", {"where": {"state": "available", "queue": self.queue}}))
        last = self.fail_job("w", "a")
        for queue in (self.queue, None):  # of all queues discarded jobs are another list
            rows = self.find(since_ms=at_ms + 1, queue=queue, worker="w")
            self.assertEqual([row["id"] for row in rows], [last])
        self.assertEqual([row["id"] for row in self.find(until_ms=at_ms + 1)], [first])
        where = {"state": "discarded", "queue": self.queue, "since_ms": at_ms + 1}
        self.assertEqual(self.good(post("/v1/jobs/delete", {"where": where}))["done"], 1)
        self.assertEqual([row["id"] for row in self.find()], [first])

    def test_figures_tell_what_happened_and_what_failed_last(self):
        self.fail_job(self.queue, "SMTP: 451\nmore")
        all_of_it = self.good(get("/v1/history"))
        worker = next(row for row in all_of_it["workers"] if row["worker"] == self.queue)
        self.assertEqual((worker["started"], worker["failed"], worker["error"]["reason"]), (1, 1, "SMTP: 451"))
        for name in ("queue", "worker"):  # only the busiest are kept, some since a moment ago, and other tests are busy
            busy = max(all_of_it[f"{name}s"], key=lambda row: row["enqueued"] + row["started"] + row["completed"])
            one = self.good(get(f"/v1/history?{name}={busy[name]}&span_ms=172800000"))
            self.assertEqual(one["step_ms"], 300000)
            for key in ("enqueued", "started", "completed"):
                self.assertGreaterEqual(sum(one[key]), busy[key])
            self.assertGreater(sum(one["enqueued"] + one["started"] + one["completed"]), 0)
            steps = {len(one[key]) for key in one if isinstance(one[key], list) and key not in ("queues", "workers", "waiting_longest")}
            self.assertEqual(steps, {len(one["enqueued"])})
        self.assertGreaterEqual(sum(all_of_it["discarded"]), 1)
        self.assertEqual(self.good(get("/v1/history?queue=nobody"))["enqueued"], [])
        self.refused(get("/v1/history?queue=a&worker=b"), 400, "invalid", field="worker")
        self.refused(get("/v1/history?span_ms=172800001"), 400, "invalid", field="span_ms")
