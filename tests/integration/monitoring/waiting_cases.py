"""Gives a real node one queue for each cause of waiting, and prints promtool tests that use the node's metrics."""
import json
import re
import time
import uuid

import yaml
from harness import ROOT, Cluster, wait_for

HOUR_MS = 3_600_000


class Queue:
    """A queue with a separate worker. The worker claims only on request."""

    def __init__(self, node, name):
        self.node, self.name, self.session, self.claims = node, name, uuid.uuid4().hex, 0
        node.call("PUT", f"/v1/sessions/{self.session}", {"name": name, "host": name, "pid": 1, "ttl_ms": HOUR_MS})

    def add(self, count=1, **options):
        for _ in range(count):
            self.last = self.node.call("POST", "/v1/jobs", {"worker": "task", "queue": self.name, "lease_ms": HOUR_MS, **options})["id"]
        return self

    def set(self, **settings):
        self.node.call("PATCH", f"/v1/queues/{self.name}", settings)
        return self

    def claim(self, count=1, *other_queues):
        self.claims += 1
        request = {"queues": [*other_queues, self.name], "count": count, "session": self.session, "number": self.claims}
        self.held = self.node.call("POST", "/v1/jobs/claim", request)["jobs"]
        return self

    def report(self, outcome, **fields):
        for job in self.held:
            self.node.call("POST", f"/v1/jobs/{job['id']}/{outcome}", {"token": job["token"], **fields})
        return self

    def fail(self, retry_in_ms, reason="connection refused"):
        return self.claim(9).report("fail", reason=reason, retry_in_ms=retry_in_ms)

    def crash(self):
        return self.fail(0, "the worker hangs")

    def stop_worker(self):
        self.node.call("DELETE", f"/v1/sessions/{self.session}")
        return self


# Each case has the cause of its last job, the autoscaler's count, whether KathikonJobsWait fires, and the steps that lead there.
CASES = [
    ("scheduled", 0, False, lambda q: q.add(schedule_in_ms=HOUR_MS)),
    ("dependency", 0, False, lambda q: q.add(schedule_in_ms=HOUR_MS).add(after=[q.last])),
    ("snoozed", 0, False, lambda q: q.add().claim().report("snooze", delay_ms=HOUR_MS)),
    ("backoff", 0, False, lambda q: q.add().fail(HOUR_MS)),
    ("unknown_task", 0, False, lambda q: q.add().fail(HOUR_MS, "no handler for task x")),
    ("paused", 1, False, lambda q: q.add(3).fail(0).claim().add().set(paused=True)),
    ("queue_limit", 2, True, lambda q: q.add(2).set(executing_max=1).claim()),
    ("queue_rate", 2, True, lambda q: q.add(2).set(rate_count=1, rate_period_ms=HOUR_MS).claim()),
    ("group_limit", 2, True, lambda q: q.add(2, group="g", group_limit=1).claim()),
    ("group_rate", 2, True, lambda q: q.add(2, group="g", group_rate_count=1, group_rate_period_ms=HOUR_MS).claim()),
    ("group_order", 2, True, lambda q: q.add(2, group="g", group_ordered=True).claim()),
    ("busy_workers", 2, True, lambda q: q.add(2).claim()),
    ("other_queues", 1, True, lambda q: q.add(queue="urgent").add().claim(1, "urgent")),
    ("priority", 3, True, lambda q: q.add(2, priority=9).add().claim()),
    ("group_turn", 3, True, lambda q: q.add(2, group="a").add(group="b").claim()),
    ("no_worker", 2, True, lambda q: q.add(2).stop_worker()),
    ("no_worker", 3, True, lambda q: q.add().fail(HOUR_MS).add(group="g").add(2).fail(1).stop_worker()),
    ("crashes", 2, True, lambda q: q.add(2, max_attempts=3).crash().crash().claim().claim()),
]


def scrape(node):
    """Returns the node's metrics as 20 minutes of series, in which the waiting times keep growing."""
    time.sleep(0.002)  # Every due job then has a waiting time above 0.
    samples = re.findall(r"^(kathikon_\w+)(?:\{(.*)\})? (\S+)$", node.call("GET", "/metrics"), re.M)
    return [{"series": f'{name}{{kathikon_cluster="jobs/kathikon",{labels}}}',
             "values": f"{value}+{60 if name == 'kathikon_queue_oldest_seconds' and float(value) else 0}x20"}
            for name, labels, value in samples]


def expect(query, samples):
    return {"expr": query, "eval_time": "20m", "exp_samples": [{"labels": labels, "value": value} for labels, value in samples]}


def expect_backlog(queue, count):
    scaler = yaml.safe_load((ROOT / "deploy/kubernetes/autoscale.yaml").read_text())
    return expect(scaler["spec"]["triggers"][0]["metadata"]["query"].replace('"mail"', f'"{queue}"'), [("{}", count)])


def prepare(node, name, cause, steps):
    job = steps(Queue(node, name)).last
    wait_for(lambda: node.call("GET", f"/v1/jobs/{job}/cause")["cause"] == cause, f"the last job of {name} has another cause")


def main():
    cases = {f"{case[0]}-{case[1]}": case for case in CASES}
    with Cluster(1) as (node,):
        for name, (cause, _, _, steps) in cases.items():
            prepare(node, name, cause, steps)
        series = scrape(node)
        causes = {row["queue"]: row.get("cause") for row in node.call("GET", "/v1/causes")["causes"]}
    assert (causes["crashes-2"], causes["no_worker-3"]) == ("crashes", "no_worker"), causes
    alerts = expect('group by (alertname, queue) (ALERTS{alertstate="firing", queue!=""})',
                    [(f'{{alertname="KathikonJobsWait", queue="{name}"}}', 1) for name, (_, _, fires, _) in cases.items() if fires]
                    + [('{alertname="KathikonUnknownTask", queue="unknown_task-0"}', 1)])
    print(json.dumps({"rule_files": [str(ROOT / "deploy/monitoring/alerts.yaml")], "tests": [
        {"name": "waiting jobs", "interval": "1m", "input_series": series,
         "promql_expr_test": [alerts, *(expect_backlog(name, count) for name, (_, count, _, _) in cases.items())]},
    ]}))


if __name__ == "__main__":
    main()
