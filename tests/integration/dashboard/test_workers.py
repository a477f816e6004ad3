"""Which queues each worker serves, and the warning for a queue that has waiting jobs and no worker."""
import uuid

from browser import EMPTY, FLEET, BrowserTest, ask

MATCH = """const [sessions, claims, executing, done] = arguments;
Promise.all(["serving", "problems"].map((name) => import(`${location.origin}/ui/${name}.js`))).then(([{match_workers}, {is_unserved}]) =>
  done(is_unserved({name: "q", counts: {available: 1}}, match_workers({rows: sessions, is_complete: true}, claims, new Set(executing)))))
  .catch((error) => done(error.message));"""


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
        warning = "No worker is serving queue mailers. 2 jobs are waiting."
        self.open(FLEET)
        self.until(lambda: warning in self.find(".problem.warning").text)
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

    def test_no_worker_is_reported_only_if_that_is_certain(self):
        self.open(EMPTY)
        idle, busy = ({"id": "a", "jobs": jobs, "wish": None} for jobs in (0, 1))
        cases = (
            ("no session", [], [], False, True),
            ("an idle worker", [idle], [("q", 9999)], True, False),
            ("a crashed worker", [idle], [("q", 10000)], True, True),
            ("a busy worker", [busy], [("q", 3600000)], True, False),
            ("a worker for another queue", [busy], [("other", 0)], True, True),
            ("a busy worker after a failover", [busy], [], True, False),
            ("a new or older leader", [idle], [], False, False),
        )
        for name, sessions, rows, is_complete, is_unserved in cases:
            claims = {"rows": [{"session": "a", "queue": queue, "idle_ms": idle_ms} for queue, idle_ms in rows], "is_complete": is_complete}
            self.assertEqual(self.browser.execute_async_script(MATCH, sessions, claims, []), is_unserved, name)

    def test_a_pooled_session_serves_only_the_queues_of_its_current_workers(self):
        self.open(EMPTY)
        cases = (
            ("another worker holds the job", None, [("q", 60000), ("other", 20000)], ["other"], True),
            ("a busy worker with two queues", None, [("q", 60000), ("other", 60000)], ["other"], False),
            ("a busy worker after a failover", None, [("other", 0)], ["q"], False),
            ("a control request", "quiet", [("q", 0)], [], False),
        )
        for name, wish, rows, executing, is_unserved in cases:
            session = {"id": "a", "name": "http", "host": "", "ttl_ms": 86400000, "jobs": 1, "wish": wish}
            claims = {"rows": [{"session": "a", "queue": queue, "idle_ms": idle_ms} for queue, idle_ms in rows], "is_complete": True}
            self.assertEqual(self.browser.execute_async_script(MATCH, [session], claims, executing), is_unserved, name)

    def test_a_silent_worker_without_a_session_is_reported_while_another_is_busy(self):
        for queue in ("silent", "long"):
            ask(FLEET, "POST", "jobs", [{"worker": "w", "queue": queue}] * 2)
            self.addCleanup(ask, FLEET, "POST", f"queues/{queue}/pause")
        job = ask(FLEET, "POST", "jobs/claim", {"queues": ["silent"]})["jobs"][0]
        ask(FLEET, "POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
        self.open(FLEET, "queues/silent")
        self.until_text("Queue silent has no active worker. 1 job is waiting. Worker http last claimed from it")
        ask(FLEET, "POST", "jobs/claim", {"queues": ["long"], "lease_ms": 3600000})
        self.browser.get("about:blank")
        self.open(FLEET, "queues")
        self.until_text("silent no worker")
        self.assertNotIn("long no worker", self.text())
        self.open(FLEET, "workers")
        row = self.until(lambda: self.js("return Array.from(document.querySelectorAll('tr'), (row) => row.innerText).find((text) => /^http/.test(text))"))
        self.assertIn("shared by workers without a session", row)
        self.assertNotRegex(row, "Quiet|Shut down")
        self.check("pooled-workers")
