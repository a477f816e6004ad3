"""The form that enqueues a new job or a corrected copy. Each test also runs as a user with a queue prefix."""
import base64

import own_cluster
from selenium.webdriver import ActionChains

ORDER = '{"order":  1970670598291982291,\r\n "price": 1.10, "to": "<b>é</b>"}\r\n'
LOSE_RESPONSE = """const real = fetch;
    window.fetch = async (url, options) => {
      const response = await real(url, options);
      if (options.method !== "POST") return response;
      window.fetch = real;
      throw new TypeError("The connection was reset.");
    };"""


class EnqueueTest(own_cluster.OwnClusterTest):
    def jobs_in(self, queue):
        """Returns the full jobs of a queue, in the order in which they were enqueued."""
        rows = sorted(self.api("GET", "jobs/search?queue=" + queue)["jobs"], key=lambda row: row["seq"])
        return [self.api("GET", f"jobs/{row['id']}?payloads=text") for row in rows]

    def submit_in_vain(self, error):
        self.submit()
        self.until(lambda: error in self.find("dialog [role=alert]").text, error)

    def copy(self, job):
        self.open(self.url, "jobs/" + job)
        self.button("Copy and edit").click()

    def test_invalid_json_is_rejected_and_a_double_click_enqueues_one_job(self):
        self.open(self.url, "jobs")
        self.button("Enqueue a job").click()
        self.fill(worker="charge", queue=self.queue, args="{'to': 'ada'}", tags="a\n b", delay="1 h")
        self.submit_in_vain("Arguments: not valid JSON")
        self.fill(args='{"id": 9007199254740993}')
        ActionChains(self.browser, duration=0).double_click(self.find("dialog [type=submit]")).perform()
        self.until_text("Scheduled to run in")
        self.assertEqual([(job["args_text"], job["tags"]) for job in self.jobs_in(self.queue)], [('{"id": 9007199254740993}', ["a", "b"])])

    def test_a_double_click_runs_one_copy(self):
        job = self.enqueue()
        self.api("POST", f"jobs/{job}/cancel")
        self.open(self.url, "jobs/" + job)
        self.js("for (const detail of [1, 2]) arguments[0].dispatchEvent(new MouseEvent('click', {detail}))", self.button("Run a copy"))
        self.until_text("Copy of")
        self.assertEqual(len(self.jobs_in(self.queue)), 2)

    def test_a_copy_names_the_job_that_it_replaces(self):
        old, new = (self.enqueue(unique_key="debounced", unique_replace=True) for _ in range(2))
        self.open(self.url, "jobs/" + old)
        self.record_messages()
        self.button("Run a copy").click()
        self.until_message(f"The copy replaced job {new}")
        self.find(".said button").click()

    def test_a_lower_rate_allows_no_burst(self):
        self.api("PATCH", "queues/" + self.queue, {"rate_count": 3, "rate_period_ms": 86400000})
        for _ in range(3):
            self.enqueue()
        self.api("POST", "jobs/claim", {"queues": [self.queue], "count": 3})
        self.open(self.url, "queues/" + self.queue)
        self.record_messages()
        self.button("Settings…").click()
        self.fill(rate_count="2")
        self.save()
        self.until_message("The settings were saved.")
        queue = self.api("GET", "queues/" + self.queue)
        self.assertEqual((queue["rate_count"], queue["rate_left"]), (2, 0))

    def test_a_copy_keeps_the_options_and_names_those_that_it_leaves_out(self):
        kept = {"worker": "refund", "priority": 7, "tags": ["a,b", "c"], "meta_base64": "/wA=", "group": "ada", "group_ordered": True, "max_attempts": 1}
        left_out = {"unique_key": "order-7", "batch": self.api("POST", "batches")["id"], "after": [self.enqueue(queue=self.queue + "-first")]}
        self.copy(self.enqueue(args_text=ORDER, **kept, **left_out))
        self.assertIn("leaves out the original's unique key, batch and dependencies.", self.find("dialog").text)
        self.check("copy-and-edit")
        self.fill(args=self.find("dialog [name=args]").get_property("value").replace("1.10", "2.50"))
        self.save()
        _, copy = self.jobs_in(self.queue)
        self.assertEqual(copy["args_text"], ORDER.replace("1.10", "2.50"))
        self.assertEqual({key: copy[key] for key in kept | left_out if key in copy}, kept)

    def test_unedited_arguments_keep_their_bytes(self):
        for number, args in enumerate((b"", b"\xef\xbb\xbf a\r\nb\rc\n\0", bytes(range(256)) * 64)):
            self.copy(self.enqueue(queue=f"{self.queue}-{number}", args_base64=base64.b64encode(args).decode()))
            self.save()
            _, copy = self.jobs_in(f"{self.queue}-{number}")
            self.assertEqual(copy["args_text"].encode() if "args_text" in copy else base64.b64decode(copy["args_base64"]), args)

    def test_a_retry_after_a_lost_response_creates_no_second_job(self):
        self.copy(self.enqueue(args=1))
        self.js(LOSE_RESPONSE)
        self.submit_in_vain("The job may have been enqueued.")
        self.fill(args="2")
        self.submit_in_vain("already enqueued the job, without your latest edits")
        self.fill(args="1")
        self.save()
        self.assertEqual(len(self.jobs_in(self.queue)), 2)

    def test_a_button_creates_no_second_job_after_a_lost_response(self):
        job = self.enqueue()
        self.api("POST", f"jobs/{job}/cancel")
        self.api("PUT", "schedules/team.payout", {"cron": "0 0 29 2 *", "job": {"worker": "payout", "queue": self.queue}})
        for page, label in (("jobs/" + job, "Run a copy"), ("schedules/team.payout", "Run now")):
            before = len(self.jobs_in(self.queue))
            for is_lost, created in ((True, 1), (False, 1), (False, 2)):
                self.open(self.url, "queues")
                self.open(self.url, page)
                self.js("document.querySelector('.said button')?.click();" + (LOSE_RESPONSE if is_lost else ""))
                self.record_messages()
                self.button(label).click()
                self.until_message("outcome is unknown" if is_lost else "enqueued")
                self.assertEqual(len(self.jobs_in(self.queue)) - before, created, label)

    def test_a_form_that_is_closed_in_mid_request_reports_the_failure_and_can_be_repeated(self):
        self.copy(self.enqueue(args=1))
        self.js(LOSE_RESPONSE.replace("throw", "document.querySelector('dialog').close(); throw"))
        self.save()
        self.assertIn("The job may have been enqueued.", self.find(".said").text)
        self.button("Copy and edit").click()
        self.save()
        self.assertEqual(len(self.jobs_in(self.queue)), 2)


class PrefixEnqueueTest(EnqueueTest):
    rights = ["manage,enqueue:team.*"]


class ClerkTest(own_cluster.OwnClusterTest):
    rights = ["manage:team", "enqueue:drop"]

    def test_the_form_follows_the_permissions_of_the_user(self):
        self.show("jobs/" + self.enqueue(queue="team", after=[self.enqueue(queue="drop")]))
        self.until_text("you cannot inspect its queue")
        self.assertNotIn("Copy and edit", self.text())
        self.show("jobs")
        self.button("Enqueue a job").click()
        self.fill(worker="charge", queue="team")
        self.submit()
        self.assertIn("enqueue", self.error_at("queue"))
        self.fill(queue="drop")
        self.save()
        self.assertEqual((self.counts("team"), self.counts("drop"), self.js("return location.hash")), ({"scheduled": 1}, {"available": 2}, "#/jobs"))
