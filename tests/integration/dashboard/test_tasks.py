"""Which task got slow, and why does it fail? A cluster with a simulated wall clock runs an application with 200 tasks.

The cluster has two nodes, because the outdated clock samples of two peers would outvote the leader's clock."""
import glob
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import time
import urllib.request

from browser import WAIT_S, BrowserTest, ask
from harness import BUILD, ELECTION_MS, Cluster

HOME = pathlib.Path(os.environ["KTH_TIMED"])
CLUSTER = Cluster(2, HOME, election_timeout=ELECTION_MS, metrics_queues="zoo, team.*, team.1", environment={
    "LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME_TIMESTAMP_FILE": HOME / "clock",
    "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1", "TZ": "UTC"})
NODES = {node.id: node.url for node in CLUSTER}
NODE = NODES[1]
MARKUP = '<img src=x onerror="window.hit=1">\\/?#\u202e'
NAMES = ["".join(parts) for parts in itertools.product(("bo", "ki", "mi", "na", "ru"), repeat=3)]
START_S = 1893492000  # 2030-01-01 10:00 UTC
ROWS = "return Array.from(document.querySelectorAll('.page > table tbody tr'), (row) => row.innerText.replace(/\\s+/g, ' ').trim())"


def set_clock(seconds):
    """Stops the nodes' wall clock at this time after the start."""
    (HOME / "next").write_text(time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(START_S + seconds)))
    (HOME / "next").replace(HOME / "clock")


def advance(minute, from_s, to_s):
    """Advances the clock in steps that every node reads, because a node ignores a jump of more than five seconds."""
    for second in (*range(from_s + 4, to_s, 4), to_s):
        set_clock(60 * minute + second)
        for node in NODES.values():
            ask(node, "GET", "cluster?stale=true")
            ask(node, "GET", "cluster?stale=true")  # The event-loop iteration of the first request has now ended.


def invoice():
    return ask(NODE, "GET", "tasks?worker=invoice.pdf&period_ms=300000")["tasks"][0]


def cli(*arguments):
    return subprocess.check_output([BUILD / "kathikon", "--nodes", CLUSTER[0].client, "--timeout", f"{WAIT_S}s", *arguments],
                                   text=True, stderr=subprocess.DEVNULL)


def metrics(node, query=""):
    with urllib.request.urlopen(NODES[node] + "/metrics" + query, timeout=WAIT_S) as response:
        return response.read().decode()


def begin(tasks):
    ask(NODE, "POST", "jobs", [{"worker": task, "queue": "zoo", "lease_ms": 3600000} for task in tasks])
    return [{"id": job["id"], "token": job["token"]} for job in ask(NODE, "POST", "jobs/claim", {"queues": ["zoo"], "count": len(tasks)})["jobs"]]


def run_traffic():
    """Runs 12 minutes of jobs. In the last five, invoice.pdf takes 48 seconds instead of 6. Then two tasks fail."""
    for minute in range(12):
        reports = [f"report.{number}" for number in range(196)] + [MARKUP] if minute in (5, 11) else []
        jobs = begin(["invoice.pdf"] * 12 + ["mail.send"] * (20 + minute % 7) + reports)
        invoice_s = 48 if minute >= 7 else 6
        advance(minute, 0, 6)
        ask(NODE, "POST", "jobs/complete", {"jobs": jobs[12:]})
        advance(minute, 6, invoice_s)
        ask(NODE, "POST", "jobs/complete", {"jobs": jobs[:12]})
        advance(minute, invoice_s, 60 if minute < 11 else 49)
    failures = [("webhook.deliver", f"ConnectionError: Pool(host='hooks.{name}.example', port=443): {why}\n  app.py:9 in deliver")
                for why, count in (("certificate verify failed", 100), (MARKUP, 9)) for name in NAMES[:count]]
    failures += [("mail.send", f"Net::SMTPFatalError: 550 <{name}@example.org> is unknown\n  mail.rb:4") for name in NAMES[:40]]
    jobs = begin([task for task, _ in failures])
    ask(NODE, "POST", "jobs/fail", {"jobs": [{**job, "reason": reason, "permanent": True} for job, (_, reason) in zip(jobs, failures, strict=True)]})
    advance(11, 49, 59)


class TasksTest(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        set_clock(0)
        for node in cls.enterClassContext(CLUSTER):
            cls.addClassCleanup(node.kill, signal.SIGTERM)
        cli("cluster", "wait")
        run_traffic()

    def setUp(self):
        super().setUp()
        self.screen(1440, "light")
        for node in NODES.values():
            self.until(lambda node=node: sum(task["current"]["failed"] for task in ask(node, "GET", "tasks")["tasks"]) == 149)

    def test_a_slow_task_is_a_problem_that_leads_to_its_charts_and_jobs(self):
        self.open(NODE)
        self.until_text("Task invoice.pdf has become slow: a run now takes")
        self.assertEqual(self.text().count("has become slow"), 1)
        self.assertIn("Task webhook.deliver is failing", self.text())
        self.check("tasks-now")
        self.button("View task").click()
        self.until_text("Runs per minute")
        self.assertRegex(self.text(), r"p50 \d\d s\s+1 min\s+30 s\s+0\s")
        self.assertRegex(self.text(), r"all 12\s+failed 0\s+20\s+10\s+0\s")
        self.check("task")
        self.open(NODE, "queues/zoo")
        self.assertRegex(self.text(), "Jobs per (second|minute)")
        self.check("task-queue")
        self.open(NODE, "jobs?state=completed&worker=invoice.pdf")
        self.assertRegex(self.js(ROWS)[0], r" \d\d s .* ago$")
        self.check("task-jobs")
        self.assertRegex(cli("jobs", "--queue", "zoo", "--state", "completed", "--limit", "1"), r"DURATION\n.* [\d.]+s\n")

    def test_the_page_and_the_cli_show_every_task(self):
        self.open(NODE, "tasks?period_ms=300000")
        rows = self.js(ROWS)
        self.assertEqual(len(rows), 200)
        task = invoice()
        median_ms = task["current"]["p50_ms"]
        change = int(100 * median_ms / task["previous"]["p50_ms"] - 99.5)
        self.assertRegex(rows[0], rf"^invoice.pdf slow now \d\d s, usually [\d.]+ s 60 0% {(median_ms + 500) // 1000} s \d\d s \+{change:,}%$")
        self.check("tasks")
        self.find("#by-name").send_keys("IMG")
        self.until(lambda: len(self.js(ROWS)) == 1)
        self.find("td .lead").click()
        self.until_text("A run usually takes")
        self.assertIn(MARKUP, self.text())
        self.assertIsNone(self.js("return window.hit"))
        table = cli("tasks", "--period", "5m")
        self.assertRegex(table, rf"invoice.pdf +60 +0.0% +{median_ms / 1000:.1f}s +[\d.]+s +\+\d+% +[\d.]+x\n")
        self.assertIn(MARKUP[:-1] + "\\u202e", table)
        self.assertEqual(json.loads(cli("--json", "tasks")), ask(NODE, "GET", "tasks"))
        self.assertEqual(json.loads(cli("--json", "tasks", "--queue", "other"))["tasks"], [])

    def test_errors_are_grouped_by_type_and_then_by_message(self):
        self.open(NODE, "errors")
        self.until_text("149 jobs, 3 errors.")
        self.button("Group by exception type").click()
        self.until_text("149 jobs, 2 errors.")
        self.check("errors-types")
        self.button("ConnectionError").click()
        self.until_text("109 jobs, 2 messages.")
        self.assertIn("Pool(host='*', port=*): certificate verify failed", self.js(ROWS)[0])
        self.assertIn(MARKUP, self.js(ROWS)[1])
        self.assertIsNone(self.js("return window.hit"))
        self.check("errors-messages")
        self.button("Retry…").click()
        self.until(lambda: "100 jobs" in self.find("dialog").text)
        self.find("dialog button[type=submit]").click()
        self.until_text("9 jobs, 1 message.")

    def test_the_errors_page_rests_after_a_long_scan(self):
        self.open(NODE, "errors")
        self.js("""const [real_fetch, real_timer] = [fetch, setTimeout];
            window.fetch = (url, options) => new Promise((go) => real_timer(go, url.includes("errors") ? 700 : 0)).then(() => real_fetch(url, options));
            window.setTimeout = (call, ms) => (window.longest_ms = Math.max(window.longest_ms || 0, ms), real_timer(call, ms));""")
        self.button("Refresh").click()
        self.until(lambda: self.js("return window.longest_ms > 30000"))

    def test_the_operator_chooses_the_queues_that_have_metrics(self):
        ask(NODE, "POST", "jobs", [{"worker": "idle", "queue": queue} for queue in (*NAMES, "team.1", "team.2")])
        self.until(lambda: "team.2" in metrics(1))
        self.assertEqual(re.findall(r'kathikon_queue_paused{queue="(.*)"}', metrics(1)), ["zoo", "team.1", "team.2"])
        self.assertIn('kathikon_jobs{queue="",state="available"} 125\n', metrics(1))
        self.assertNotIn("kathikon_task_run_seconds_sum", metrics(1, "?brief=true"))
        subprocess.run(["promtool", "check", "metrics"], input=metrics(1), text=True, check=True)

    def test_figures_survive_a_leader_change_and_a_restart(self):
        before = ask(NODE, "GET", "tasks")["tasks"]
        leader = ask(NODE, "GET", "cluster")["groups"][0]["leader"]
        total = 'kathikon_task_run_seconds_count{worker="invoice.pdf"} %d\n'
        ask(NODE, "POST", "cluster/transfer", {"node": 3 - leader})
        CLUSTER[leader - 1].kill(signal.SIGTERM)
        CLUSTER[leader - 1].start()
        cli("cluster", "wait")
        for node, address in NODES.items():
            self.until(lambda address=address: ask(address, "GET", "tasks")["tasks"] == before)
            self.assertIn(total % (0 if node == leader else 144), metrics(node))
