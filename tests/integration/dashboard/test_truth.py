"""Regression tests: pages show accurate data, and irreversible actions need confirmation."""
import uuid

from browser import BUSY, CROWD, BrowserTest, Keys, ask

FAR = 21000  # More jobs than a node scans for one page.

# Simulates a lagging follower: each stale read repeats its first response.
LATE = """
const ask = window.fetch;
const known = new Map();
window.fetch = async (url, options) => {
  if (!url.includes("stale=true")) return ask(url, options);
  if (!known.has(url)) known.set(url, await ask(url, options));
  window.is_late = true;
  return known.get(url).clone();
};
"""
# Simulates a bulk action with two steps. The first step rejects two jobs.
REFUSED = """
const ask = window.fetch;
let steps = 0;
window.fetch = async (url, options) => {
  if (options.method !== "POST" || options.body.includes('"dry"')) return ask(url, options);
  return Response.json(steps++ ? {done: 1, refused: 0, more: false} : {done: 0, refused: 2, detail: "it runs", more: true, next: "00"});
};
"""
# Simulates full memory: the job with the given id keeps no errors, and only the given number of its events.
FORGETFUL = """
const [id, kept] = arguments;
const ask = window.unchanged_fetch ||= window.fetch;
window.fetch = async (url, options) => {
  const response = await ask(url, options);
  if (!url.split("?")[0].endsWith("jobs/" + id)) return response;
  const job = await response.json();
  return Response.json({...job, errors: [], errors_dropped: 1, history: job.history.slice(3 - kept), history_dropped: 3 - kept});
};
"""
# Simulates a computer that sleeps for ten hours. Requests sent before it wakes never complete. The event restarts every poll,
# so that each one waits for such a request, whether it was idle or halfway through its requests.
SLEEP = """
const wait = window.setTimeout;
window.setTimeout = (task, ms) => (ms < 2000 ? wait(task, ms) : 0);
window.awake = window.fetch;
window.fetch = (url, {signal}) => new Promise((_, fail) => {
  window.stuck = (window.stuck || "") + url;
  signal.addEventListener("abort", () => fail(signal.reason));
});
document.dispatchEvent(new Event("visibilitychange"));
"""
WAKE = """
const clock = Date.now;
Date.now = () => clock() + 36e6;
window.fetch = window.awake;
"""


class TruthTest(BrowserTest):
    def fail_some(self, worker, count, **keys):
        ask(BUSY, "POST", "jobs", [{"worker": worker, "queue": worker}] * count)
        jobs = ask(BUSY, "POST", "jobs/claim", {"queues": [worker], "count": count})["jobs"]
        ask(BUSY, "POST", "jobs/fail", {"jobs": [{"id": job["id"], "token": job["token"], "reason": "550 no such user", **keys} for job in jobs]})

    def counts(self, queue):
        return {state: number for state, number in ask(BUSY, "GET", "queues/" + queue)["counts"].items() if number}

    def dialog(self):
        return self.find("dialog").text

    def test_an_error_has_all_jobs_that_it_hit_and_one_button_retries_them(self):
        self.fail_some("letter", 3, permanent=True)
        self.fail_some("letter", 4, retry_in_ms=3600000)
        self.open(BUSY, "errors?worker=letter")
        self.until_text("7 jobs, 1 error.")
        self.button("Retry…").click()
        self.until(lambda: "7 jobs" in self.dialog() and "retryable or discarded" in self.dialog())
        self.find("dialog button[type=submit]").click()
        self.until(lambda: self.counts("letter") == {"available": 7})
        self.until_text("No retryable or discarded jobs match.")

    def test_a_job_page_shows_that_errors_and_events_were_dropped(self):
        self.fail_some("postcard", 1, retry_in_ms=3600000)
        job = ask(BUSY, "GET", "jobs?state=retryable&queue=postcard")["jobs"][0]["id"]
        self.open(BUSY, "jobs/" + job)
        self.until_text("550 no such user")
        self.assertNotIn("not kept", self.text())
        self.js(FORGETFUL, job, 1)
        self.until_text("1 error was not kept")
        self.until_text("These times cover only the events below.")
        self.js(FORGETFUL, job, 0)
        self.until_text("3 events were not kept")

    def test_selected_jobs_are_deleted_only_if_somebody_is_sure(self):
        self.fail_some("parcel", 3, permanent=True)
        self.open(BUSY, "jobs?state=discarded&queue=parcel")
        self.press("jxjx")
        for button, left in (("button", 3), ("submit", 1)):
            self.button("Delete 2 selected…").click()
            self.until(lambda: "Delete 2 jobs?" in self.dialog() and self.dialog().count("550 no such user") == 2)
            self.assertIn("frees its timed unique key", self.dialog())
            self.assertEqual([one.text for one in self.browser.find_elements("css selector", "dialog button")], ["Back", "Delete 2 jobs"])
            self.find(f"dialog button[type={button}]").click()
            self.until(lambda: not self.js("return document.querySelector('dialog')"))
            self.until(lambda left=left: self.counts("parcel") == {"discarded": left})

    def test_a_run_says_why_jobs_were_refused_however_it_ends(self):
        ask(BUSY, "POST", "jobs", [{"worker": "w", "queue": "stubborn"}] * 3)
        self.open(BUSY, "jobs?state=available&queue=stubborn")
        self.js(REFUSED)
        self.record_messages()
        self.button("Cancel all 3 jobs").click()
        self.until(lambda: self.button("Cancel 3 jobs")).click()
        self.until_message("1 job was cancelled. 2 were rejected: it runs")
        self.browser.refresh()

    def test_those_that_match_are_shown_however_far_behind_they_stand(self):
        ask(BUSY, "POST", "jobs", [{"worker": "often", "queue": "far"}] * FAR + [{"worker": "rare", "queue": "far"}] * 2)
        self.open(BUSY, "jobs?state=available&queue=far&worker=rare")
        self.button("Cancel all 2 jobs").click()
        self.until(lambda: self.dialog().count("rare ") == 2)
        self.find("dialog button[type=button]").click()

    def test_what_was_changed_is_seen_though_this_node_has_not_heard_of_it(self):
        ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "slow"})
        self.open(BUSY, "queues/slow")
        self.js(LATE)
        self.until(lambda: self.js("return window.is_late"))
        self.button("Pause…").click()
        self.find("dialog input").send_keys("<b>it moves</b>", Keys.ENTER)
        self.until_text("Paused, “<b>it moves</b>”. Workers cannot claim jobs.")
        self.browser.refresh()
        self.open(BUSY)
        self.until_text("Queue slow is paused, “<b>it moves</b>”. 1 job is waiting, the oldest for")

    def test_a_job_leads_to_its_worker_and_that_one_to_its_jobs(self):
        session = uuid.uuid4().hex
        ask(BUSY, "PUT", "sessions/" + session, {"name": "printer", "host": "vm7", "ttl_ms": 600000})
        ask(BUSY, "POST", "jobs", [{"worker": "print.page", "queue": "print"}] * 2)
        job, _ = ask(BUSY, "POST", "jobs/claim", {"queues": ["print"], "count": 2, "session": session, "number": 1, "lease_ms": 600000})["jobs"]
        self.open(BUSY, "jobs/" + job["id"])
        self.until_text("on worker printer (vm7). This is attempt 1 of 20.")
        self.assertRegex(self.text(), r"Attempts\s+1 of 20")
        self.button("printer").click()
        self.until_text("Uptime")
        self.until(lambda: self.js(f"return document.querySelector('a[href*=\"{session}\"]')")).click()
        self.until(lambda: self.text().count("print.page") == 2)
        self.assertIn("Only this worker", self.text())

    def test_a_schedule_does_not_say_that_a_job_ran_which_waits(self):
        ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "held"})
        ask(BUSY, "POST", "queues/held/pause")
        ask(BUSY, "PUT", "schedules/held", {"cron": "30 2 * * *", "job": {"worker": "w", "queue": "held"}})
        ask(BUSY, "POST", "schedules/held/run", {"id": uuid.uuid4().hex})
        self.open(BUSY, "schedules/held")
        self.until_text("Queue held is paused, so this schedule's jobs will wait.")
        self.until_text("enqueued a job manually")
        self.open(BUSY, "schedules")
        self.until_text("queue paused")

    def test_a_schedule_says_how_its_last_job_ended(self):
        ask(BUSY, "PUT", "schedules/nightly-sync", {"cron": "30 2 * * *", "job": {"worker": "sync", "queue": "sync"}})
        for verb, words, keys in (("complete", "Completed", {}), ("fail", "Discarded", {"permanent": True})):
            ask(BUSY, "POST", "schedules/nightly-sync/run", {"id": uuid.uuid4().hex})
            job = ask(BUSY, "POST", "jobs/claim", {"queues": ["sync"]})["jobs"][0]
            ask(BUSY, "POST", f"jobs/{job['id']}/{verb}", {"token": job["token"], **keys})
            self.open(BUSY, "schedules")
            self.until(lambda words=words: words in self.js("return document.querySelector('a[href$=nightly-sync]')?.closest('tr').innerText || ''"))
            self.browser.refresh()
        self.open(BUSY, "schedules/nightly-sync")
        self.until(lambda: "Completed" in self.text() and "Discarded" in self.text())

    def test_a_paused_queue_is_told_however_many_there_are(self):
        ask(CROWD, "POST", "jobs", [{"worker": "w", "queue": f"q{i:04d}"} for i in range(1010)])
        ask(CROWD, "POST", "queues/q1009/pause", {"reason": "it moves"})
        self.open(CROWD)
        self.until_text("Queue q1009 is paused, “it moves”.")
        self.button("Resume q1009").click()
        self.until(lambda: "q1009 is paused" not in self.text())
        self.assertFalse(ask(CROWD, "GET", "queues/q1009")["paused"])

    def test_errors_say_whose_they_are(self):
        self.fail_some("stamp", 1, permanent=True)
        self.fail_some("envelope", 2, permanent=True)
        self.open(BUSY, "queues/stamp")
        self.button("View errors").click()
        self.until_text("Only queue stamp")
        self.until_text("1 job, 1 error.")
        self.button("Show all").click()
        self.until_text("envelope")

    def test_a_worker_is_stopped_only_if_somebody_is_sure(self):
        session = uuid.uuid4().hex
        ask(BUSY, "PUT", "sessions/" + session, {"name": "tired", "ttl_ms": 600000})
        wish = lambda: next(one["wish"] for one in ask(BUSY, "GET", "sessions")["sessions"] if one["id"] == session)
        self.open(BUSY, "workers")
        for button, wanted in (("button", None), ("submit", "stop")):
            self.until(lambda: self.js("return document.querySelector('[aria-label=\"Shut down…: tired\"]')")).click()
            self.until(lambda: "Shut down tired?" in self.dialog())
            self.find(f"dialog button[type={button}]").click()
            self.until(lambda: not self.js("return document.querySelector('dialog')"))
            self.until(lambda wanted=wanted: wish() == wanted)

    def test_the_page_of_a_machine_that_slept_is_right_within_two_seconds(self):
        """Timers of two seconds or more are disabled, so the page must update without them."""
        ask(BUSY, "POST", "jobs", {"worker": "w", "queue": "night"})
        for page, asks, right in (("queues/night", "queues/night", "Paused. Workers cannot claim jobs."),
                                  ("jobs?queue=night&state=available", "jobs/search", "No jobs match.")):
            self.open(BUSY, page)
            self.assertNotIn(right, self.text())
            self.js(SLEEP)
            self.until(lambda asks=asks: asks in (self.js("return window.stuck") or ""), "nothing is asked")
            ask(BUSY, "POST", "queues/night/pause")
            if "state" in page:
                ask(BUSY, "POST", "jobs/cancel", {"where": {"queue": "night", "state": "available"}})
            self.js(WAKE)
            self.until_text(right)
            self.browser.refresh()
