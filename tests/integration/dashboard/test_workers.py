"""Which queues each worker serves, and the warning for a queue that has waiting jobs and no worker."""
import uuid

from browser import FLEET, WAIT_S, BrowserTest, ask


def start_worker(name, queues):
    """Opens a session that claims one job. The job stays with the session, so the worker is busy for the rest of the test."""
    session = uuid.uuid4().hex
    ask(FLEET, "PUT", "sessions/" + session, {"name": name, "host": "web3", "pid": 4711, "ttl_ms": 3600000})
    ask(FLEET, "POST", "jobs", {"worker": "w", "queue": queues[0]})
    ask(FLEET, "POST", "jobs/claim", {"queues": queues, "session": session, "number": 1, "lease_ms": 3600000})
    return session


class WorkersTest(BrowserTest):
    def test_a_queue_without_a_worker_is_reported_until_a_worker_claims_from_it(self):
        start_worker("environment.rb", ["default", "low"])
        ask(FLEET, "POST", "jobs", [{"worker": "w", "queue": queue} for queue in ("default", "mailers", "mailers")])
        warning = "No worker is serving the queue."
        self.open(FLEET)
        self.until(lambda: self.js("return [...document.querySelectorAll('.problem.warning')].some((one) => one.innerText.includes(arguments[0]))", warning))
        self.assertIn("Queue mailers: 2 jobs are waiting", self.text())
        self.assertNotIn("queue default", self.text())
        self.check("no-worker-now")
        self.open(FLEET, "workers")
        self.until(lambda: "environment.rb (web3)" in self.text() and "default, low" in self.text())
        self.check("no-worker-workers")
        self.open(FLEET, "queues")
        self.until_text("mailers no worker")
        self.check("no-worker-queues")
        self.open(FLEET, "queues/mailers")
        self.until_text(warning)
        self.check("no-worker-queue")
        session = start_worker("<b>mailer</b>", ["mailers"])
        self.until(lambda: "No worker" not in self.text() and "<b>mailer</b> (web3) pid 4711" in self.text())
        self.check("served-queue")
        ask(FLEET, "POST", f"sessions/{session}/quiet")
        self.until_text(warning)

    def test_a_job_says_when_the_lease_of_its_lost_worker_expires(self):
        session = uuid.uuid4().hex
        job = ask(FLEET, "POST", "jobs", {"worker": "export", "queue": "abandoned"})["id"]
        ask(FLEET, "PUT", "sessions/" + session, {"name": "exporter", "ttl_ms": WAIT_S * 100})
        self.addCleanup(ask, FLEET, "POST", f"jobs/{job}/cancel")
        self.addCleanup(ask, FLEET, "DELETE", "sessions/" + session)
        ask(FLEET, "POST", "jobs/claim", {"queues": ["abandoned"], "session": session, "number": 1, "lease_ms": 3600000})
        self.open(FLEET, "jobs/" + job)
        self.until_text("The job's worker has stopped responding.")
        self.until_text("The lease expires in")

    def test_pooled_sessions_are_shown_as_one_worker(self):
        ask(FLEET, "POST", "jobs", [{"worker": "w", "queue": "polled"}] * 2)
        self.addCleanup(ask, FLEET, "POST", "queues/polled/pause")
        for session in (uuid.uuid4().hex, uuid.uuid4().hex):
            ask(FLEET, "PUT", "sessions/" + session, {"name": "http", "ttl_ms": 86400000})
            ask(FLEET, "POST", "jobs/claim", {"queues": ["polled"], "session": session, "number": 1, "lease_ms": 3600000})
        self.open(FLEET, "workers")
        self.until_text("polled")
        self.assertEqual(self.text().count("shared by"), 1)
        self.open(FLEET, "queues/polled")
        self.assertEqual(self.until(lambda: self.js("return document.querySelectorAll('ul.plain a[href*=workers]').length")), 1)

    def test_a_silent_worker_without_a_session_is_reported_while_another_is_busy(self):
        for queue in ("silent", "long"):
            ask(FLEET, "POST", "jobs", [{"worker": "w", "queue": queue}] * 2)
            self.addCleanup(ask, FLEET, "POST", f"queues/{queue}/pause")
        job = ask(FLEET, "POST", "jobs/claim", {"queues": ["silent"]})["jobs"][0]
        ask(FLEET, "POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
        self.open(FLEET, "queues/silent")
        self.until_text("No worker has claimed from the queue for")
        ask(FLEET, "POST", "jobs/claim", {"queues": ["long"], "lease_ms": 3600000})
        self.browser.get("about:blank")
        self.open(FLEET, "queues")
        self.until_text("silent no worker")
        self.assertNotIn("long no worker", self.text())
        self.open(FLEET, "workers")
        row = self.until(lambda: self.js("return Array.from(document.querySelectorAll('tr'), (row) => row.innerText).find((text) => /^http/.test(text))"))
        self.assertIn("shared by SQS consumers and workers without a session", row)
        self.assertNotRegex(row, "Quiet|Shut down")
        self.check("pooled-workers")
