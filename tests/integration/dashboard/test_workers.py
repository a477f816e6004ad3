"""Which queues each worker serves, and the warning for a queue that has waiting jobs and no worker."""
import uuid

from browser import EMPTY, FLEET, BrowserTest, ask

MATCH = """const [sessions, claims, done] = arguments;
Promise.all(["serving", "problems"].map((name) => import(`${location.origin}/ui/${name}.js`))).then(([{match_workers}, {is_unserved}]) =>
  done(is_unserved({name: "q", counts: {available: 1}}, match_workers({rows: sessions, is_complete: true}, claims)))).catch((error) => done(error.message));"""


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
            self.assertEqual(self.browser.execute_async_script(MATCH, sessions, claims), is_unserved, name)
