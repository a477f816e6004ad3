"""The form that enqueues a new job or a corrected copy."""
import base64
import hashlib
import secrets

from browser import DESK, BrowserTest, ask
from selenium.webdriver import ActionChains

ORDER = '{"order":  1970670598291982291,\r\n "price": 1.10, "to": "<b>é</b>"}\r\n'
LOSE_RESPONSE = """const real = fetch;
    window.fetch = async (url, options) => {
      const response = await real(url, options);
      if (options.method !== "POST") return response;
      window.fetch = real;
      throw new TypeError("The connection was reset.");
    };"""


def enqueue(queue, **options):
    return ask(DESK, "POST", "jobs", {"worker": "charge", "queue": queue, **options})["id"]


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def jobs_in(queue):
    """Returns the full jobs of a queue, in the order in which they were enqueued."""
    rows = sorted(ask(DESK, "GET", "jobs/search?queue=" + queue)["jobs"], key=lambda row: row["seq"])
    return [ask(DESK, "GET", f"jobs/{row['id']}?payloads=text") for row in rows]


class EnqueueTest(BrowserTest):
    def fill(self, **values):
        for name, text in values.items():
            self.js("arguments[0].focus(); arguments[0].select()", self.find(f"dialog [name={name}]"))
            self.browser.execute_cdp_cmd("Input.insertText", {"text": text})

    def submit(self, error=None):
        self.find("dialog [type=submit]").click()
        if error:
            self.until(lambda: error in self.find("dialog [role=alert]").text, error)
        else:
            self.until(lambda: self.js("return !document.querySelector('dialog')"))

    def copy(self, job):
        self.open(DESK, "jobs/" + job)
        self.button("Copy and edit").click()

    def test_invalid_json_is_rejected_and_a_double_click_enqueues_one_job(self):
        self.open(DESK, "jobs")
        self.button("Enqueue a job").click()
        self.fill(worker="charge", queue="typed", args="{'to': 'ada'}", tags="a\n b", delay="1 h")
        self.submit("Arguments: not valid JSON")
        self.fill(args='{"id": 9007199254740993}')
        ActionChains(self.browser, duration=0).double_click(self.find("dialog [type=submit]")).perform()
        self.until_text("Scheduled to run in")
        self.assertEqual([(job["args_text"], job["tags"]) for job in jobs_in("typed")], [('{"id": 9007199254740993}', ["a", "b"])])

    def test_a_double_click_runs_one_copy(self):
        job = enqueue("rerun")
        ask(DESK, "POST", f"jobs/{job}/cancel")
        self.open(DESK, "jobs/" + job)
        self.js("for (const detail of [1, 2]) arguments[0].dispatchEvent(new MouseEvent('click', {detail}))", self.button("Run a copy"))
        self.until_text("Copy of")
        self.assertEqual(len(jobs_in("rerun")), 2)

    def test_a_copy_names_the_job_that_it_replaces(self):
        old, new = (enqueue("debounced", unique_key="debounced", unique_replace=True) for _ in range(2))
        self.open(DESK, "jobs/" + old)
        self.record_messages()
        self.button("Run a copy").click()
        self.until_message(f"The copy replaced job {new}")
        self.find(".said button").click()

    def test_a_lower_rate_allows_no_burst(self):
        ask(DESK, "PATCH", "queues/lowered", {"rate_count": 3, "rate_period_ms": 86400000})
        for _ in range(3):
            enqueue("lowered")
        ask(DESK, "POST", "jobs/claim", {"queues": ["lowered"], "count": 3})
        self.open(DESK, "queues/lowered")
        self.record_messages()
        self.button("Settings…").click()
        self.fill(rate_count="2")
        self.submit()
        self.until_message("The settings were saved.")
        queue = ask(DESK, "GET", "queues/lowered")
        self.assertEqual((queue["rate_count"], queue["rate_left"]), (2, 0))

    def test_a_copy_keeps_the_options_and_names_those_that_it_leaves_out(self):
        kept = {"worker": "refund", "priority": 7, "tags": ["a,b", "c"], "meta_base64": "/wA=", "group": "ada", "group_ordered": True, "max_attempts": 1}
        left_out = {"unique_key": "order-7", "batch": ask(DESK, "POST", "batches")["id"], "after": [enqueue("first")]}
        self.copy(enqueue("edited", args_text=ORDER, **kept, **left_out))
        self.assertIn("leaves out the original's unique key, batch and dependencies.", self.find("dialog").text)
        self.check("copy-and-edit")
        self.fill(args=self.find("dialog [name=args]").get_property("value").replace("1.10", "2.50"))
        self.submit()
        _, copy = jobs_in("edited")
        self.assertEqual(copy["args_text"], ORDER.replace("1.10", "2.50"))
        self.assertEqual({key: copy[key] for key in kept | left_out if key in copy}, kept)

    def test_unedited_arguments_keep_their_bytes(self):
        for number, args in enumerate((b"", b"\xef\xbb\xbf a\r\nb\rc\n\0", bytes(range(256)) * 64)):
            self.copy(enqueue(f"bytes{number}", args_base64=base64.b64encode(args).decode()))
            self.submit()
            _, copy = jobs_in(f"bytes{number}")
            self.assertEqual(copy["args_text"].encode() if "args_text" in copy else base64.b64decode(copy["args_base64"]), args)

    def test_a_retry_after_a_lost_response_creates_no_second_job(self):
        self.copy(enqueue("lost", args=1))
        self.js(LOSE_RESPONSE)
        self.submit("The job may have been enqueued.")
        self.fill(args="2")
        self.submit("already enqueued the job, without your latest edits")
        self.assertIn("409", "".join(self.errors()))
        self.fill(args="1")
        self.submit()
        self.assertEqual(len(jobs_in("lost")), 2)

    def test_a_button_creates_no_second_job_after_a_lost_response(self):
        job = enqueue("original")
        ask(DESK, "POST", f"jobs/{job}/cancel")
        ask(DESK, "PUT", "schedules/payout", {"cron": "0 0 29 2 *", "job": {"worker": "payout", "queue": "original"}})
        for page, label in (("jobs/" + job, "Run a copy"), ("schedules/payout", "Run now")):
            before = len(jobs_in("original"))
            for is_lost, created in ((True, 1), (False, 1), (False, 2)):
                self.open(DESK, "queues")
                self.open(DESK, page)
                self.js("document.querySelector('.said button')?.click();" + (LOSE_RESPONSE if is_lost else ""))
                self.record_messages()
                self.button(label).click()
                self.until_message("outcome is unknown" if is_lost else "enqueued")
                self.assertEqual(len(jobs_in("original")) - before, created, label)

    def test_a_form_that_is_closed_in_mid_request_reports_the_failure_and_can_be_repeated(self):
        self.copy(enqueue("closed", args=1))
        self.js(LOSE_RESPONSE.replace("throw", "document.querySelector('dialog').close(); throw"))
        self.submit()
        self.assertIn("The job may have been enqueued.", self.find(".said").text)
        self.button("Copy and edit").click()
        self.submit()
        self.assertEqual(len(jobs_in("closed")), 2)

    def test_the_form_follows_the_permissions_of_the_user(self):
        hidden, token = enqueue("drop"), "kth_" + secrets.token_hex(32)
        job = enqueue("team", after=[hidden])
        ask(DESK, "PUT", "users/anonymous", {"rights": ["cluster"]})
        ask(DESK, "PUT", "users/clerk", {"rights": ["manage:team", "enqueue:drop"]})
        ask(DESK, "POST", "users/clerk/tokens", {"hash": sha256(sha256(token + b"kathikon".hex()))})
        self.screen(1440, "light")
        self.browser.get("about:blank")
        self.open(DESK, "jobs/" + job)
        self.button("Sign in").click()
        self.fill(token=token)
        self.submit()
        self.button("Sign out clerk")
        self.until_text("you cannot inspect its queue")
        self.assertNotIn("Copy and edit", self.text())
        self.open(DESK, "jobs")
        self.button("Enqueue a job").click()
        self.fill(worker="charge", queue="team")
        self.submit("enqueue")
        self.fill(queue="drop")
        self.submit()
        self.assertEqual((len(jobs_in("team")), len(jobs_in("drop")), self.js("return location.hash")), (1, 2, "#/jobs"))
        self.js("localStorage.removeItem('session')")
        self.browser.delete_all_cookies()
        self.browser.get("about:blank")
        self.assertIn("403", "".join(self.errors()))
