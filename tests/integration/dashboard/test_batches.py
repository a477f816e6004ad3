"""The page for one batch: its members, their results and errors, retries, and the callback job."""
import os
import uuid

from browser import FLEET, BrowserTest, ask

MEMBERS = int(os.environ.get("KTH_MEMBERS", "3000"))
MARKUP = '<img src=x onerror="window.hit=1">'
NUMBER = "1970670598291982290"  # A double would round this number.
ROWS = "return Array.from(document.querySelectorAll('[aria-label=\"%s\"] tbody tr'), (row) => row.innerText)"


def claim(queue, count):
    return ask(FLEET, "POST", "jobs/claim", {"queues": [queue], "count": count})["jobs"]


def discard(job, reason):
    ask(FLEET, "POST", f"jobs/{job['id']}/fail", {"token": job["token"], "reason": reason, "permanent": True})


class BatchesTest(BrowserTest):
    def rows(self, table="Members"):
        return self.js(ROWS % table)

    def make(self, queue, members, **options):
        """Creates a closed batch. Its queue is paused at the end of the test, so that leftover jobs cause no warning."""
        batch = uuid.uuid4().hex
        ask(FLEET, "POST", "batches", {"id": batch, **options})
        for first in range(0, members, 10000):
            ask(FLEET, "POST", "jobs", [{"worker": "image.resize", "queue": queue, "batch": batch, "args": {"image": i}}
                                        for i in range(first, min(members, first + 10000))])
        ask(FLEET, "POST", f"batches/{batch}/close")
        self.addCleanup(ask, FLEET, "POST", f"queues/{queue}/pause")
        return batch

    def test_a_dropped_result_is_a_neutral_note_with_its_cause(self):
        batch = self.make("exports", 2)
        dropped, similar = claim("exports", 2)
        for job, more in (dropped, {}), (similar, {"rows": 7}):
            ask(FLEET, "POST", f"jobs/{job['id']}/complete", {"token": job["token"], "result": {"kathikon_dropped_result": MARKUP, **more}})
        for page in "batches/" + batch, "jobs/" + dropped["id"]:
            self.open(FLEET, page)
            self.until_text("Not stored: " + MARKUP)
            notes = self.js("return Array.from(document.querySelectorAll('.quiet:not(.problem *)'), (note) => note.textContent)")
            self.assertEqual(notes.count("Not stored: " + MARKUP), 1)
            self.assertEqual(self.text().count("kathikon_dropped_result"), int(page.startswith("batches")))

    def test_members_show_results_and_errors_and_discarded_ones_can_be_retried(self):
        ask(FLEET, "POST", "jobs", {"worker": "outsider", "queue": "images"})
        discard(claim("images", 1)[0], "not a member")
        batch = self.make("images", 3, when="ended", job={"worker": "gallery.build", "queue": "images"})
        good, bad, last = claim("images", 3)
        ask(FLEET, "POST", f"jobs/{good['id']}/complete", {"token": good["token"], "result_text": '{"size":%s}' % NUMBER})
        discard(bad, MARKUP + "\n  at line 2")
        self.open(FLEET, "batches/" + batch)
        self.until_text("gallery.build will be enqueued when the batch finishes.")
        self.assertEqual(self.find("h1").text, "Batch of 3 jobs, then gallery.build")
        self.assertRegex(self.rows()[0], r'(?s){"image": 0}.*Completed.*{"size":%s}' % NUMBER)
        self.assertRegex(self.rows()[1], r'(?s){"image": 1}.*Discarded.*' + MARKUP)
        discard(last, "file is truncated")
        self.until(lambda: "Available" in "".join(self.rows("Callback job")) and "file is truncated" in self.text())
        self.check("batch-failed")
        self.button("Retry discarded jobs…").click()
        self.until(lambda: self.find("dialog").text.count("image.resize") == 2)
        self.assertIn("does not change its outcome", self.find("dialog").text)
        self.check("batch-retry")
        self.button("Retry 2 jobs").click()
        self.until(lambda: sum("Available" in row for row in self.rows()) == 2)
        self.assertEqual(ask(FLEET, "GET", "queues/images")["counts"]["discarded"], 1)
        self.assertIsNone(self.js("return window.hit"))
        self.open(FLEET, "batches")
        self.check("batch-list")

    def test_a_callback_job_that_was_skipped_says_why(self):
        batch = self.make("skipped", 1, when="succeeded", job={"worker": "publish", "queue": "skipped"})
        discard(claim("skipped", 1)[0], "no")
        self.open(FLEET, "batches/" + batch)
        self.until_text("The job was stopped, because the batch failed.")

    def test_a_batch_that_waits_for_retries_says_so(self):
        batch = self.make("repairs", 1, if_failed="wait")
        discard(claim("repairs", 1)[0], "no")
        self.open(FLEET, "batches/" + batch)
        self.until_text("1 of 1 job finished. The batch is waiting for its failed members to be retried.")

    def test_a_large_batch_is_paginated_and_its_few_discarded_members_are_found(self):
        batch = self.make("large", MEMBERS)
        for job in claim("large", 30):
            discard(job, "out of memory")
        self.open(FLEET, "batches/" + batch)
        for page in range(6):  # The node's pages have 100 members, so this crosses from one to the next.
            wanted = [f'{{"image": {25 * page + i}}}' for i in range(25)]
            self.until(lambda wanted=wanted: [row.split("\n")[1].strip() for row in self.rows()] == wanted, f"page {page}")
            self.button("Next page").click()
        self.button("Discarded").click()
        self.until(lambda: sum("out of memory" in row for row in self.rows()) == 25)
        self.check("batch-large")
        self.button("Next page").click()
        self.until(lambda: len(self.rows()) == 5)
        self.assertNotIn("Next page", self.text())
        self.button("Retry discarded jobs…").click()
        self.button("Retry 30 jobs").click()
        self.until(lambda: ask(FLEET, "GET", "batches/" + batch)["discarded"] == 0)
