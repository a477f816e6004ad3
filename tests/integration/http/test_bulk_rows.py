"""Tests that each row of a bulk enqueue or completion has the result of its single request."""
import json
import re
import uuid

from api import LINES, ApiTest, get, post, send, store


def outcomes(rows):
    return [row["type"].rpartition(":")[2] if "status" in row else row.get("outcome", row["state"]) for row in rows]


def log_entries():
    return int(re.search(rb"(?m)^kathikon_log_last_index (\d+)", get("/metrics").raw)[1])


class BulkRowsTest(ApiTest):
    def job(self, **keys):
        return {"id": uuid.uuid4().hex, "worker": "test", "queue": self.queue, **keys}

    def test_jobs_are_enqueued_in_order_and_each_has_its_own_result(self):
        first, holder = self.job(), self.job(unique_key=self.queue)
        jobs = [7, first, first, {**first, "args": 1}, self.job(priority=-1), holder, self.job(unique_key=self.queue),
                self.job(after=[first["id"]]), self.job(queue="no such name"), self.job(colour="red")]
        rows = self.good(post("/v1/jobs/enqueue", {"jobs": jobs}), 207)["jobs"]
        self.assertEqual(outcomes(rows)[1:], ["new", "exists", "conflict", "invalid", "new", "duplicate", "new", "invalid", "invalid"])
        self.assertEqual((rows[1]["id"], rows[6]["holder"], rows[7]["state"]), (first["id"], holder["id"], "scheduled"))
        for job, row in zip(jobs, rows):
            if "status" in row:
                row.pop("id", None)
                self.assertEqual(row, post("/v1/jobs", job).json)

    def test_a_member_adds_to_its_batch_between_other_rows(self):
        batch = self.good(post("/v1/batches", {}), 201)["id"]
        member = self.make(batch=batch)
        lease = {"member": member, "member_token": self.claim()[0]["token"]}
        self.good(post(f"/v1/batches/{batch}/close"))
        jobs = [self.job(), self.job(batch=batch, **lease), self.job(batch=batch), self.job()]
        rows = self.good(post("/v1/jobs/enqueue", {"jobs": jobs}), 207)["jobs"]
        self.assertEqual(outcomes(rows), ["new", "new", "state", "new"])

    def running_members(self, count):
        """Returns, for each of `count` running members, the keys that add a job to the member's own closed batch."""
        batches = {}
        for _ in range(count):
            batch = self.good(post("/v1/batches", {}), 201)["id"]
            batches[self.make(batch=batch)] = batch
            self.good(post(f"/v1/batches/{batch}/close"))
        return [{"batch": batches[job["id"]], "member": job["id"], "member_token": job["token"]} for job in self.claim(count=count)]

    def enqueue_in_few_entries(self, jobs, status):
        """Returns the outcomes of a bulk enqueue, whose stored jobs must be claimed in the order of their rows."""
        before = log_entries()
        rows = self.good(post("/v1/jobs/enqueue", {"jobs": jobs}), status)["jobs"]
        self.assertLess(log_entries() - before, 30)
        stored, claimed = [row["id"] for row in rows if "status" not in row], []
        while more := self.claim(count=1000):
            claimed += [job["id"] for job in more]
        self.assertEqual(claimed, stored[:1] if jobs[0].get("group_ordered") else stored)
        return outcomes(rows)

    def test_the_rows_of_one_member_share_log_entries(self):
        [member] = self.running_members(1)
        jobs = [self.job(**member, group="g", group_ordered=True) for _ in range(300)]
        self.assertEqual(self.enqueue_in_few_entries(jobs, 200), ["new"] * 300)

    def test_the_rows_of_several_members_share_log_entries_and_a_stale_lease_fails_only_its_own(self):
        first, second, stale = self.running_members(3)
        stale["member_token"] += "0"
        jobs = [self.job(**keys, unique_key=uuid.uuid4().hex) for keys in (first, stale, second, second, {}) * 100]
        self.assertEqual(self.enqueue_in_few_entries(jobs, 207), ["new", "state", "new", "new", "new"] * 100)

    def test_a_members_row_does_not_overtake_a_rejected_job_of_its_ordered_group(self):
        batch = self.good(post("/v1/batches", {}), 201)["id"]
        member = self.make(batch=batch)
        added = {"batch": batch, "member": member, "member_token": self.claim()[0]["token"], "group": "g", "group_ordered": True}
        self.make(unique_key=self.queue)
        self.good(send("PATCH", f"/v1/queues/{self.queue}", {"waiting_max": 1}))
        replacement = self.job(**added, unique_key=self.queue, unique_replace=True)
        self.assertEqual(outcomes(self.good(post("/v1/jobs/enqueue", {"jobs": [self.job(**added), replacement]}), 207)["jobs"]), ["limit"] * 2)
        self.assertEqual(outcomes(self.good(post("/v1/jobs/enqueue", {"jobs": [replacement]}))["jobs"]), ["new"])

    def test_only_a_valid_lease_header_has_an_effect(self):
        batch = self.good(post("/v1/batches", {}), 201)["id"]
        member = self.make(batch=batch)
        lease = f"{member}:{self.claim()[0]['token']}"
        self.good(post(f"/v1/batches/{batch}/close"))
        for header in (lease, lease + "0", member, f"{member}:{'9' * 50}", f"{'0' * 32}:1", "x" * 100, ":"):
            lines = "\n".join(json.dumps(job) for job in (self.job(), self.job(batch=batch), self.job(group="g")))
            summary = post("/v1/jobs", lines, {"Content-Type": LINES, "Kathikon-Lease": header}).json
            self.assertEqual((summary["new"], summary.get("ids")), (3 if header == lease else 2, None), header)

    def test_an_idempotency_key_covers_jobs_without_ids(self):
        body = {"jobs": [{"worker": "test", "queue": self.queue}] * 2}
        for outcome in ("new", "exists"):
            rows = self.good(post("/v1/jobs/enqueue", body, {"Idempotency-Key": self.queue}))["jobs"]
            self.assertEqual(outcomes(rows), [outcome] * 2)

    def test_the_number_of_rows_is_limited(self):
        self.assertEqual(self.good(post("/v1/jobs/enqueue", {"jobs": []})), {"jobs": []})
        self.refused(post("/v1/jobs/enqueue", {"jobs": [self.job()] * 1001}), 413, "too_large", field="jobs")

    def test_a_full_request_completes_all_jobs_except_the_rejected_rows(self):
        store(1000, queue=self.queue)
        jobs = [{"id": job["id"], "token": job["token"]} for job in self.claim(count=1000)]
        for number in range(100, 150):  # These results need several commands.
            jobs[number]["result_text"] = f"{number:060000}"
        jobs[0]["token"] = "999999999"
        jobs[120]["id"] = uuid.uuid4().hex
        jobs[999]["colour"] = "red"
        expected = ["fenced", *["completed"] * 119, "not_found", *["completed"] * 878, "invalid"]
        for _ in range(2):
            rows = self.good(post("/v1/jobs/complete", {"jobs": jobs}), 207)["jobs"]
            self.assertEqual(outcomes(rows), expected)
            self.assertEqual([row["id"] for row in rows[:999]], [job["id"] for job in jobs[:999]])
        self.assertEqual(self.good(get("/v1/queues/" + self.queue))["counts"]["executing"], 3)
        self.assertEqual(self.show(jobs[149]["id"], "?payloads=text")["result_text"], jobs[149]["result_text"])
