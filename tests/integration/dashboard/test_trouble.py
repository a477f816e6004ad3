"""The Now page for a shop whose mail server is down and whose reports queue is paused."""
import random
import time

from browser import PICTURES, SHOP, BrowserTest, ask

WORK = {"mail.send": "mail", "charge.card": "payments", "invoice.render": "invoices", "webhook.post": "webhooks"}
REASONS = {"mail.send": "connection refused: smtp.example.org:25", "webhook.post": "HTTP 502 from hooks.example.net"}
PICTURE_S = 240  # Seconds of load, so that the screenshot's charts have data.


def work(jobs, count, failing):
    """Finishes these jobs, failing most jobs of the failing tasks. Then enqueues more jobs, claims them and returns them."""
    ends = {"complete": [], "fail": []}
    for i, job in enumerate(jobs):
        fails = job["worker"] in failing and i % 10
        ends["fail" if fails else "complete"].append({"id": job["id"], "token": job["token"], **({"reason": REASONS[job["worker"]]} if fails else {})})
    for verb, rows in ends.items():
        if rows:
            ask(SHOP, "POST", "jobs/" + verb, {"jobs": rows})
    ask(SHOP, "POST", "jobs", [{"worker": worker, "queue": queue} for worker, queue in WORK.items() for _ in range(count)])
    return ask(SHOP, "POST", "jobs/claim", {"queues": list(WORK.values()), "count": 1000})["jobs"]


class TroubleTest(BrowserTest):
    def test_what_is_wrong_is_said_with_the_button_that_is_usually_right(self):
        ask(SHOP, "PUT", "sessions/" + "5" * 32, {"name": "shop", "ttl_ms": 600000})
        ask(SHOP, "POST", "jobs", [{"worker": "report.daily", "queue": "reports"} for _ in range(312)])
        ask(SHOP, "POST", "queues/reports/pause")
        end = time.monotonic() + (PICTURE_S if PICTURES else 0)
        jobs = work([], 40, [])
        random.seed(1)
        while time.monotonic() < end:
            jobs = work(jobs, random.randint(3, 9), ["mail.send"] if time.monotonic() > end - PICTURE_S / 2 else [])
            time.sleep(1)
        work(jobs, 3, ["mail.send"] if PICTURES else ["mail.send", "webhook.post"])
        self.open(SHOP)
        self.until_text("Task mail.send is failing:")
        self.until_text("“connection refused: smtp.example.org:25”")
        self.until_text("Queue reports is paused. 312 jobs are waiting, the oldest for ")
        self.screen(1200, "light")
        if PICTURES:
            self.picture("dashboard", 1200, 540)
        self.button("Resume reports").click()
        self.until(lambda: "is paused" not in self.text())
        self.assertFalse(ask(SHOP, "GET", "queues/reports")["paused"])
