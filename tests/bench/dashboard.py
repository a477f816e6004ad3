#!/usr/bin/python3
"""Measures what an open dashboard costs a node with a large backlog, and prints a Markdown table.

Chromium shows each page for a period while the node is otherwise idle, which gives the node's CPU time. The page's requests are then
replayed without pauses beside 64 producers. That makes the loss of throughput larger than the noise, and keeps the browser off the
CPU. The loss is scaled back to the period.
"""
import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import time
import urllib.request
import uuid

sys.dont_write_bytecode = True
sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / "integration" / name) for name in ("dashboard", "harness")]
from chromium import open_browser  # noqa: E402
from harness import BUILD, Cluster  # noqa: E402

PAGES = {"Overview": "", "Queue": "queues/imports", "Tasks": "tasks", "Errors": "errors"}
PERIOD_S = 60  # Covers the rest of the Errors page after a scan of two million jobs.
SLICE_S = 0.4
REPLAY_S = 6  # For each page.
TASKS = 200
UPLOAD = 20000


def fetch(url, rows=None):
    body = None if rows is None else "\n".join(map(json.dumps, rows)).encode()
    with urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/x-ndjson"} if body else {})) as response:
        return response.read()


def stored(url):
    return sum(json.loads(fetch(url + "/v1/cluster?stale=true"))["counts"].values())


def fill(url, cli, size):
    def job(n):
        return {"worker": f"task.{n % TASKS}", "queue": "imports", "group": f"tenant-{n % size.groups}", "args": {"row": n}}

    def upload(query, count, make):
        for first in range(0, count, UPLOAD):
            fetch(f"{url}/v1/jobs{query}", map(make, range(first, min(first + UPLOAD, count))))

    # Each task runs and fails once, which fills the Tasks page and provides a template for the other failed jobs.
    upload("", TASKS, lambda n: {**job(n), "max_attempts": 1})
    subprocess.run([*cli, "work", "--queue", "imports", "--max-jobs", str(TASKS), "--concurrency", "8", "--exec",
                    "echo 'TimeoutError: no response after 30 s' >&2; exit 1"], check=True, capture_output=True)
    failed = json.loads(fetch(url + "/v1/jobs?queue=imports&state=discarded&whole=true&limit=1"))["jobs"][0]
    upload("?import=true&finished=true", size.failed - TASKS, lambda n: {**failed, **job(n), "id": uuid.uuid4().hex})
    upload("", size.jobs - size.failed, job)
    assert stored(url) == size.jobs, "the node has rejected jobs"
    subprocess.run([*cli, "cluster", "snapshot"], check=True, capture_output=True)


def cpu_s(pid):
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def watch(browser, url, pid):
    """Returns the share of a core that the node used while the page was open, and the page's requests."""
    before = cpu_s(pid)
    browser.get(url)
    browser.execute_script("performance.setResourceTimingBufferSize(10000)")
    time.sleep(PERIOD_S)
    requests = browser.execute_script("return performance.getEntriesByType('resource').filter((one) => one.initiatorType === 'fetch').map((one) => one.name)")
    browser.get("about:blank")
    return (cpu_s(pid) - before) / PERIOD_S, requests


def loss(url, requests):
    """Returns the share of the producers' throughput that the requests of one period cost."""
    def run(action):
        jobs, began, rounds = stored(url), time.monotonic(), 0
        while time.monotonic() < began + SLICE_S:
            action()
            rounds += 1
        return stored(url) - jobs, time.monotonic() - began, rounds

    losses, until = [], time.monotonic() + REPLAY_S
    while not losses or time.monotonic() < until:
        alone, alone_s, _ = run(lambda: time.sleep(SLICE_S))
        beside, beside_s, rounds = run(lambda: [fetch(request) for request in requests])
        losses.append((beside_s - beside * alone_s / max(alone, 1)) / rounds / PERIOD_S)
    return statistics.median(losses)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in ("jobs", 2000000), ("groups", 100000), ("failed", 200000):
        parser.add_argument("--" + name, type=int, default=default)
    size = parser.parse_args()
    with Cluster(1, members=None, listen_peer=None, state_max="6G", log_level="error") as [node]:
        url, cli = node.url, [BUILD / "kathikon", "--nodes", node.client, "--timeout", "5m"]
        fill(url, cli, size)
        with open_browser() as browser:
            seen = {name: watch(browser, f"{url}/#/{page}", node.process.pid) for name, page in PAGES.items()}
        producers = subprocess.Popen([*cli, "bench", "--jobs", "10000000", "--concurrency", "64", "--args-size", "8"])
        try:
            time.sleep(1)
            print("| Page | Node's CPU time, of one core | Producers' loss of throughput |\n|---|---|---|")
            for name, (cpu, requests) in seen.items():
                print(f"| {name} | {cpu:.1%} | {loss(url, requests):.1%} |", flush=True)
        finally:
            producers.kill()
            producers.wait()


main()
