"""Every page with an empty, a busy and a leaderless cluster, and common user workflows (case C76)."""
import os
import uuid

from browser import BUSY, EMPTY, LOST, BrowserTest, Keys, ask

MARKUP = """<img src=x onerror="window.hit=1"><script>window.hit=1</script>'"&amp;"""
NUMBER = "1970670598291982290"  # A double would round this number.
BULK = int(os.environ.get("KTH_BULK", "5000"))
PAGES = ("", "queues", "jobs", "tasks", "errors", "schedules", "batches", "workers", "cluster", "events", "users")


def fill():
    """Creates one object of each kind, with HTML in every user-supplied field. Returns the paths of their pages."""
    job, batch, session = (uuid.uuid4().hex for _ in range(3))
    ask(BUSY, "PUT", "sessions/" + session, {"name": MARKUP[:60], "host": "<b>host</b>", "ttl_ms": 600000})
    ask(BUSY, "POST", "batches", {"id": batch, "note": MARKUP})
    ask(BUSY, "POST", "jobs", {"id": job, "worker": MARKUP, "queue": "mail", "tags": [MARKUP[:60]], "batch": batch, "unique_key": MARKUP,
                               "args_text": '{"text":"<b>bold</b>","number":%s}' % NUMBER, "meta": MARKUP, "max_attempts": 2})
    claimed = ask(BUSY, "POST", "jobs/claim", {"queues": ["mail"], "session": session, "number": 1})["jobs"][0]
    ask(BUSY, "POST", f"jobs/{job}/fail", {"token": claimed["token"], "reason": MARKUP + "\n  at line 2", "permanent": True})
    ask(BUSY, "PUT", "schedules/nightly", {"cron": "30 2 * * *", "zone": "Europe/Berlin", "job": {"worker": MARKUP}})
    ask(BUSY, "POST", "schedules/nightly/run")
    states = [{"worker": f"mail.{kind}", "queue": queue, **({"schedule_in_ms": 3600000} if kind == "later" else {})}
              for kind in ("send", "digest", "later") for queue in ("mail", "reports") for _ in range(20)]
    ask(BUSY, "POST", "jobs", states)
    ask(BUSY, "POST", "queues/reports/pause")
    return {"job": "jobs/" + job, "batch": "batches/" + batch, "queue": "queues/mail", "schedule": "schedules/nightly"}


class PagesTest(BrowserTest):
    def test_each_page_of_a_busy_cluster(self):
        ones = fill()
        for name, page in {**{page or "now": page for page in PAGES}, "failed": "jobs?state=discarded", **ones}.items():
            self.open(BUSY, page)
            self.check(name)
            self.assertIsNone(self.js("return window.hit"))
            if name in ("job", "batch", "workers", "failed"):
                self.until_text(MARKUP[:60])
            if name == "cluster":
                self.until_text("Log writes")
                self.until_text("Arguments on disk")
                self.until_text("Pinned jobs given up")
            if name == "job":
                self.until_text(f'"number": {NUMBER}')
                self.assertIn("at line 2", self.text())

    def test_each_page_of_an_empty_cluster(self):
        for page in PAGES:
            self.open(EMPTY, page)
            self.check("empty-" + (page or "now"))
        self.open(EMPTY)
        self.until_text("No problems detected.")

    def test_what_a_node_knew_is_shown_while_nobody_leads(self):
        self.open(LOST)
        self.until_text("The cluster has no leader, so jobs cannot be enqueued, claimed or completed. Nodes 2 and 3 are unreachable. Restart them.")
        self.check("lost-now")
        self.open(LOST, "queues/mail")
        self.until_text("This page shows the last known state of node 1.")
        pause = self.find("main .buttons button")
        self.assertFalse(pause.is_enabled())
        self.assertEqual(pause.get_attribute("title"), "The cluster has no leader, so changes are disabled")
        self.check("lost-queue")
        self.open(LOST, "jobs")
        self.until_text("mail.send")


# Limits each request of a bulk action to one page of jobs, no matter how fast the node is.
PAGE_BY_PAGE = """
const ask = window.fetch;
window.fetch = (url, options) => ask(url.replace(/run_ms=[0-9]+/, "run_ms=0"), options);
"""
# Delays the second request of a bulk action until Stop has been pressed.
HOLD = """
const ask = window.fetch;
window.fetch = async (url, options) => {
  const goes_on = options.method === "POST" && options.body.startsWith('{"next"');
  while (goes_on && !document.querySelector(".run button:disabled")) await new Promise((done) => setTimeout(done, 10));
  return ask(url, options);
};
"""


class WaysTest(BrowserTest):
    def test_by_keyboard_from_a_paused_queue_to_one_that_goes_on(self):
        ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "keys"})
        ask(BUSY, "POST", "queues/keys/pause")
        self.open(BUSY)
        self.press("gq")
        self.until(lambda: self.focus() == "Queues", "the title has no focus")
        self.until_text("keys")
        while self.focus() != "keys":
            self.press("j")
        self.press(Keys.ENTER)
        self.until(lambda: self.focus() == "keys" and "Paused" in self.text())
        self.press(Keys.TAB)
        self.assertEqual(self.focus(), "Resume: keys")
        self.press(Keys.ENTER)
        self.until_text("Active.")
        self.assertFalse(ask(BUSY, "GET", "queues/keys")["paused"])

    def test_selected_jobs_are_cancelled_by_keyboard(self):
        ask(BUSY, "POST", "jobs", [{"worker": f"pick.{i}", "queue": "pick"} for i in range(3)])
        self.open(BUSY, "jobs?state=available&queue=pick")
        self.press("jx")
        self.press("jjx")
        self.button("Cancel 2 selected").send_keys(Keys.ENTER)
        self.until(lambda: ask(BUSY, "GET", "queues/pick")["counts"]["cancelled"] == 2)
        self.until_text("pick.1")

    def die(self, count, priority=0):
        """Creates this many discarded jobs in the queue "bulk"."""
        ask(BUSY, "POST", "jobs", [{"worker": "w", "queue": "bulk", "priority": priority}] * count)
        while count > 0:
            jobs = ask(BUSY, "POST", "jobs/claim", {"queues": ["bulk"], "count": min(count, 1000)})["jobs"]
            ask(BUSY, "POST", "jobs/fail", {"jobs": [{"id": job["id"], "token": job["token"], "reason": "no", "permanent": True} for job in jobs]})
            count -= len(jobs)

    def test_a_run_over_all_that_match_is_stopped_and_gone_on_with_after_a_reload(self):
        counts = lambda: ask(BUSY, "GET", "queues/bulk")["counts"]
        self.die(BULK)
        self.open(BUSY, "jobs?state=discarded&queue=bulk")
        self.js(PAGE_BY_PAGE)
        self.button("Retry all").click()
        self.until(lambda: f"{BULK:,} jobs" in self.find("dialog").text)
        self.js(HOLD)
        self.find("dialog button[type=submit]").click()
        self.button("Stop").click()
        self.until_text("Retry was stopped after")
        self.until_text("left: discarded, queue bulk")
        done = counts()["available"]
        self.until_text(f"Retry all {BULK - done:,} jobs…")
        self.assertTrue(0 < done < BULK, done)
        self.die(2, priority=1)  # These are claimed before the retried jobs.
        self.browser.refresh()
        self.until_text("Retry was stopped after")
        self.assertEqual(counts()["available"], done)
        self.check("stopped")
        self.record_messages()
        self.button("Continue").click()
        self.until_message(f"{BULK:,} jobs were retried.")
        self.assertEqual((counts()["available"], counts()["discarded"]), (BULK, 2))

    def test_what_is_no_time_is_told_and_nothing_changes(self):
        job = ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "typed", "schedule_in_ms": 3600000})["id"]
        self.open(BUSY, "jobs/" + job)
        self.button("Edit…").click()
        self.find("dialog input[name=priority]").send_keys("7")
        self.find("dialog input[name=wait]").send_keys("tomorrow", Keys.ENTER)
        self.until(lambda: "Run in: enter a duration such as 30 s" in self.find("dialog").text)
        self.assertEqual(ask(BUSY, "GET", "jobs/" + job)["priority"], 0)
        self.find("dialog button[type=button]").click()

    def test_a_batch_is_cancelled_and_says_so(self):
        batch = uuid.uuid4().hex
        ask(BUSY, "POST", "batches", {"id": batch})
        job = ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "typed", "batch": batch})["id"]
        self.open(BUSY, "batches/" + batch)
        self.button("Cancel…").click()
        self.find("dialog button[type=submit]").click()
        self.until_text("Failed (cancelled)")
        self.assertEqual(ask(BUSY, "GET", "jobs/" + job)["state"], "cancelled")

    def test_arguments_that_would_fill_the_memory_stay_as_they_are(self):
        self.open(EMPTY)
        same = self.browser.execute_async_script("""const done = arguments[0];
            const deep = "[".repeat(1000) + "1,".repeat(100000) + "1" + "]".repeat(1000);
            import(location.origin + "/ui/json.js").then(({indent}) => done([indent(deep) === deep, indent('[1,{"a":2}]')]))""")
        self.assertEqual(same, [True, '[1, {"a": 2}]'])
