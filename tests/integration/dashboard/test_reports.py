"""Pages and messages report what has happened, and offer only actions that have an effect."""
import uuid

import own_cluster
from own_cluster import HOUR_MS

# Makes a bulk action take one page per request, and keeps the response to its second request from the page.
HOLD_SECOND_STEP = """const real = fetch;
    window.fetch = async (url, options) => {
      const response = await real(url.replace(/run_ms=[0-9]+/, "run_ms=0"), options);
      if (!url.includes("run_ms") || !options.body.startsWith('{"next"')) return response;
      window.is_held = true;
      return new Promise(() => {});
    };"""


class ReportsTest(own_cluster.OwnClusterTest):
    def start_worker(self, pid, **more):
        session = uuid.uuid4().hex
        self.api("PUT", "sessions/" + session, {"name": "mailer", "host": "web3", "pid": pid, "ttl_ms": HOUR_MS, **more})
        return session

    def test_each_message_has_a_row_that_adds_up_its_tasks(self):
        for worker, count, message in ("mail", 100, "no route"), ("sms", 50, "no route"), ("mail", 90, "bad address"), ("mail", 60, "mailbox full"):
            self.finish(count, "fail", {"worker": worker}, reason=f"Error: {message}\n    at send (mail.js:7)", permanent=True)
        self.show("errors?queue=" + self.queue)
        self.until_text("300 jobs, 3 errors.")
        self.assertRegex("|".join(self.rows()), r"(?s)no route.*sms.*\b150\b.*\|.*bad address.*\b90\b.*\|.*mailbox full.*\b60\b")
        self.button("Retry…").click()
        self.button("Retry 150 jobs")
        self.button("Back").click()
        self.button("90").click()
        self.button("Delete all 90 jobs")

    def test_a_shell_job_shows_the_end_of_its_stderr_without_ansi_codes(self):
        job = self.enqueue(max_attempts=1)
        self.cli("work", "--queue", self.queue, "--max-jobs", "1", "--exec", r"seq 5 >&2; printf '\033[31mdisk full\033[0m\n' >&2; exit 3")
        [colored] = self.finish(1, "fail", reason="\x1b[1;31mError\x1b[0m: no route", permanent=True)
        for page, texts in (("errors?queue=" + self.queue, ["4\n5\ndisk full", "Error: no route"]), ("jobs/" + job, ["5\ndisk full"]),
                            ("jobs?queue=" + self.queue, ["exit code 3: … disk full", "Error: no route"]), ("jobs/" + colored, ["Error: no route"])):
            self.show(page)
            for text in texts:
                self.until_text(text)
            self.assertNotIn("31m", self.text())

    def test_run_now_does_not_claim_to_start_a_blocked_job(self):
        root = self.enqueue(schedule_in_ms=HOUR_MS)
        self.show("jobs/" + self.enqueue(after=[root]))
        self.button("Edit…")
        self.assertNotIn("Run now", self.text())
        self.api("POST", f"queues/{self.queue}/pause")
        self.show("jobs/" + root)
        self.until_text("cannot start until the queue is resumed")
        self.assertNotIn("Scheduled to run", self.text())
        self.button("Run now").click()
        self.until_message("cannot start until the queue is resumed")
        self.show("jobs?state=scheduled&queue=" + self.queue)
        self.find("thead input").click()
        self.button("Run 1 selected now").click()
        self.until_message("0 jobs were rescheduled. 1 job still waits for a dependency.")

    def test_a_reload_during_a_bulk_action_keeps_the_total(self):
        for _ in range(3):
            self.finish(1000, "fail", permanent=True)
        self.show("jobs?state=discarded&queue=" + self.queue)
        self.js(HOLD_SECOND_STEP)
        self.button("Retry all").click()
        self.button("Retry 3,000 jobs").click()
        self.until(lambda: self.js("return window.is_held"))
        self.browser.refresh()
        self.find(".run")
        self.until_text(f"stopped after {self.counts()['available']:,} of 3,000 jobs")
        self.record_messages()
        self.button("Continue").click()
        self.until_message("3,000 jobs were retried.")

    def test_workers_have_process_ids_and_stay_listed_after_a_release(self):
        busy, _ = self.start_worker(4711), self.start_worker(4712)
        job = self.enqueue(lease_ms=HOUR_MS)
        self.api("POST", "jobs/claim", {"queues": [self.queue], "session": busy, "number": 1})
        self.api("POST", f"sessions/{busy}/quiet")
        self.log_in(self.url, self.add_user("operator", ["manage:*"]))
        for page in "jobs/" + job, "workers":
            self.show(page)
            self.until_text("mailer (web3) pid 4711")
        self.assertEqual(self.text().count("Release jobs"), 1)
        self.button("Release jobs").click()
        self.until_dialog("mailer (web3) pid 4711?")
        self.save()
        self.until_message("1 job was requeued.")
        self.until(lambda: "Release jobs" not in self.text())
        self.assertRegex(self.text(), r"(?s)pid 4711\s+quiet.*pid 4712")
        self.assertEqual(self.counts(), {"available": 1})

    def test_a_queue_has_a_tag_until_a_worker_has_the_task_of_its_job(self):
        def claim(tasks):
            session = self.start_worker(4713, tasks=tasks)
            self.addCleanup(self.api, "DELETE", "sessions/" + session)
            return self.api("POST", "jobs/claim", {"queues": [self.queue], "session": session, "number": 1})["jobs"]

        job = self.enqueue(worker="invoice")
        self.assertEqual(claim(["mail"]), [])
        for page, words in ("queues", self.queue + " unknown task"), ("jobs/" + job, "task 'invoice'"), ("", f"Queue {self.queue} has jobs that cannot run"):
            self.show(page)
            self.until_text(words)
        self.show("queues")
        self.enqueue(worker="invoice")
        self.assertEqual(len(claim(["invoice"])), 1)
        self.until(lambda: "unknown task" not in self.text())

    def test_a_throttle_and_the_reason_for_a_snooze_are_shown(self):
        [job] = self.finish(1, "snooze", delay_ms=HOUR_MS, throttle="queue", reason="HTTP 429")
        self.enqueue()
        self.show("jobs/" + job)
        self.assertEqual(self.fact("Snooze reason"), "HTTP 429")
        self.show("queues")
        self.until_text(self.queue + " throttled")
        self.show("queues/" + self.queue)
        self.until_text("The queue is throttled")

    def test_a_redrive_keeps_the_order_of_a_group(self):
        dead = self.queue + "-dead"
        self.api("PATCH", "queues/" + self.queue, {"dead_letter_queue": dead, "dead_letter_after": 1})
        jobs = [self.finish(1, "fail", {"group": "ada", "group_ordered": True})[0] for _ in range(3)]
        self.api("POST", f"jobs/{jobs[0]}/fail", {"token": self.api("POST", "jobs/claim", {"queues": [dead]})["jobs"][0]["token"], "retry_in_ms": HOUR_MS})
        self.show("queues/" + dead)
        self.button("Redrive…").click()
        self.button("Redrive 3 jobs").click()
        self.until_message("3 jobs were redriven.")
        for job in jobs:
            [claimed] = self.api("POST", "jobs/claim", {"queues": [self.queue]})["jobs"]
            self.api("POST", f"jobs/{job}/complete", {"token": claimed["token"]})

    def test_a_finished_batch_offers_no_retry_after_its_jobs_were_retried(self):
        batch = self.api("POST", "batches")["id"]
        self.finish(2, "fail", {"batch": batch}, permanent=True)
        self.api("POST", f"batches/{batch}/close")
        self.show("batches/" + batch)
        self.button("Retry discarded jobs").click()
        self.button("Retry 2 jobs").click()
        self.until_message("2 jobs were retried.")
        self.until(lambda: "Retry discarded jobs" not in self.text())

    def test_a_failed_batch_leads_to_its_withheld_callback_job(self):
        batch = self.api("POST", "batches", {"job": {"worker": "publish", "queue": self.queue}})["id"]
        self.finish(1, "fail", {"batch": batch}, permanent=True)
        self.api("POST", f"batches/{batch}/close")
        self.show("batches/" + batch)
        self.button("Retry discarded jobs").click()
        self.until_dialog("Its callback job resumes when the batch succeeds.")
        self.button("Back").click()
        self.button("Cancel…").click()
        self.until_dialog("The batch stays failed")
        self.button("Back").click()
        self.button("publish").click()
        self.until_text("The job was stopped by the failure of its batch.")
        self.button("Cancel…").click()
        self.save()
        self.until_text("It was then given up")
        self.button("Delete…").click()
        self.save()
        self.show("batches/" + batch)
        self.until_text("publish was withheld, because the batch failed.")


class LevelTest(own_cluster.OwnClusterTest):
    options = {"environment": {"KATHIKON_HOLD_LEVEL": 10}}

    def test_the_coming_raise_is_shown(self):
        [node] = self.nodes
        node.kill()
        node.environment = {}
        node.start()
        for page in "", "cluster":
            self.show(page)
            self.until_text("All nodes support feature level 11. The leader raises the level in")
