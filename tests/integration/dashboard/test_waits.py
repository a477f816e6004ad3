"""Which tenant floods a queue, and why a job waits, as a follower shows them while a real worker runs."""
import os
import pathlib
import sys
import threading
import time

from browser import BrowserTest, ask

sys.path.insert(0, str(pathlib.Path(__file__).parents[3] / "client/python"))
from kathikon import Client, Worker, task  # noqa: E402

FLOODER = '<img src=x onerror="window.hit=1">'
over = threading.Event()


@task("import.rows")
def import_rows():
    over.wait()


@task("mail.send")
def send_mail(**_):
    return {"provider": "relay-7", "accepted": [1, 2]}


def is_follower(node):
    cluster = ask(node, "GET", "cluster?stale=true")
    return any(one["self"] and one["id"] != cluster["groups"][0]["leader"] for one in cluster["nodes"])


class WaitsTest(BrowserTest):
    @classmethod
    def enqueue(cls, queue, worker="import.rows", **options):
        return ask(cls.node, "POST", "jobs", {"worker": worker, "queue": queue, "args": {}, **options})["id"]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = node = next(filter(is_follower, os.environ["KTH_TENANTS"].split()))
        ask(node, "PATCH", "queues/sms", {"rate_count": 1, "rate_period_ms": 3600000})
        ask(node, "PATCH", "queues/exports", {"executing_max": 1})
        cls.held = {queue: [cls.enqueue(queue) for _ in range(2)][1] for queue in ("sms", "exports", "video")}
        cls.held["mail"] = cls.enqueue("mail", "<b>mail.sned</b>")

        # Each small tenant has one job left after its first. The flooder is the newest group.
        small = {"worker": "mail.send", "queue": "imports", "args": {}, "group_rate_count": 1, "group_rate_period_ms": 3600000}
        ask(node, "POST", "jobs", [{**small, "group": f"tenant-{n % 120}"} for n in range(240)])
        ask(node, "POST", "jobs", [{"worker": "import.rows", "queue": "imports", "args": {}, "group": FLOODER, "group_limit": 2}] * 5001)
        cls.held["imports"] = cls.enqueue("imports", group=FLOODER, group_limit=2)

        # The overview reports only long waits, so these jobs are imported with an age of one hour.
        row = ask(node, "GET", "jobs?queue=video&state=available&whole=true")["jobs"][0]
        old_ms = int(time.time() - 3600) * 1000
        row.update(queue="crawl", group="example.org", group_limit=1, inserted_at_ms=old_ms, available_at_ms=old_ms)
        ask(node, "POST", "jobs?import=true", [{**row, "id": digit * 32} for digit in "123"])

        for queues, concurrency in ((["sms", "exports", "crawl", "imports", "mail"], 16), (["video"], 1)):
            cls.enterClassContext(Worker(client=Client(node), queues=queues, concurrency=concurrency))
        cls.addClassCleanup(over.set)

    def test_the_flooding_tenant_is_the_first_group_of_its_queue(self):
        self.open(self.node, "queues/imports")
        self.until_text("121 groups: 0 ready, 121 blocked. The 20 with the most due jobs are listed.")
        self.assertRegex(self.find("[aria-label=Groups] tbody tr").text, f"(?s)^{FLOODER}.*5,000")
        self.until_text("is at its rate limit of 1 job per 1 h.")
        self.assertNotIn("timed out", self.text())
        self.check("waits-queue")

    def test_an_incomplete_scan_says_so(self):
        ask(self.node, "POST", "jobs", [{"worker": "w", "queue": "wide", "group": str(n)} for n in range(1001)])
        ask(self.node, "POST", "queues/wide/pause")
        self.open(self.node, "queues")
        self.js("const real = fetch; window.fetch = (url, options) => real(url.replace('wide/groups/largest?', '$&run_ms=0&'), options)")
        self.open(self.node, "queues/wide")
        self.until_text("The scan timed out after 1,000 groups, so a larger group may be missing.")

    def test_the_page_of_a_job_blames_workers_only_if_they_are_the_cause(self):
        for queue, cause in (("sms", "The queue is at its rate limit of 1 job per 1 h. The next job can start in"),
                             ("exports", "The queue is at its concurrency limit of 1 job."),
                             ("imports", f"Group '{FLOODER}' is at its concurrency limit of 2 jobs."),
                             ("video", "All workers of the queue are busy."),
                             ("mail", "has no handler for task '<b>mail.sned</b>'")):
            self.open(self.node, "jobs/" + self.held[queue])
            self.until_text(cause)
            self.assertEqual("worker" in self.text(), queue in ("video", "mail"), queue)
            if queue in ("imports", "mail"):
                self.check("waits-job-" + queue)
        self.assertIsNone(self.js("return window.hit"))

    def test_the_overview_names_the_limit_behind_a_long_wait(self):
        self.open(self.node)
        self.until_text("Group 'example.org' is at its concurrency limit of 1 job.")
        self.assertNotIn("worker", self.find(".problem:has([href$='queues/crawl'])").text)
        self.check("waits-now")

    def test_an_unknown_task_is_a_problem_whose_start_survives_a_reload(self):
        start = f".problem.warning:has([href$='{self.held['mail']}']) time"
        self.open(self.node)
        self.until_text("Queue mail has jobs that cannot run. The worker has no handler for task '<b>mail.sned</b>'")
        since = self.until(lambda: self.find(start).get_attribute("datetime"))
        self.browser.refresh()
        self.assertEqual(self.until(lambda: self.find(start).get_attribute("datetime")), since)

    def test_an_error_names_its_worker(self):
        job, session = self.enqueue("blamed", max_attempts=1), "b1" * 16
        ask(self.node, "PUT", "sessions/" + session, {"name": "images", "host": "web-17", "pid": 47})
        [held] = ask(self.node, "POST", "jobs/claim", {"queues": ["blamed"], "session": session, "number": 1})["jobs"]
        ask(self.node, "POST", f"jobs/{job}/fail", {"token": held["token"], "reason": "no space left"})
        ask(self.node, "DELETE", "sessions/" + session)
        self.open(self.node, "jobs/" + job)
        self.until_text("Worker images on web-17 (pid 47)")
        self.browser.get("about:blank")  # The page would request the deleted job.
        ask(self.node, "DELETE", "jobs/" + job)

    def test_text_copied_from_the_page_of_a_job_finds_the_job(self):
        order = {"order": 5653, "to": ["ada@example.org", "bob@example.org"], "note": "é" * 200}
        job = self.enqueue("copied", args=order)
        for verb, body in (("fail", {"reason": "first:\n  refused", "retry_in_ms": 1}),
                           ("fail", {"reason": "second", "retry_in_ms": 1}), ("complete", {"result": {"sent": [7, 8]}})):
            [held] = ask(self.node, "POST", "jobs/claim", {"queues": ["copied"], "wait_ms": 30000})["jobs"]
            ask(self.node, "POST", f"jobs/{job}/{verb}", {"token": held["token"], **body})
        self.open(self.node, "jobs/" + job)
        self.until_text("Completed at")
        for text in [self.find(f"pre[aria-label='{name}']").get_attribute("textContent") for name in ("Arguments", "Result", "Error of attempt 1")]:
            self.open(self.node, "jobs?queue=copied&text=nothing")
            self.until_text("No jobs match.")
            self.js("const box = document.querySelector('#by-text'); box.focus(); box.select()")
            self.browser.execute_cdp_cmd("Input.insertText", {"text": text})
            self.find(f"tbody a[href*='{job}']")
