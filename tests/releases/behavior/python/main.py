"""The combinations for the Python package in a Django application."""
import compileall
import os
import shutil
import sys
from pathlib import Path

from database_driver import clients
from database_driver.jobs import Jobs, combine
from processes import Node, output, start, stop
from version import CLIENT, since

HERE = Path(__file__).parent
HOOKS, TASKS = ["no hook", "transaction"], ["def", "async"]
PRODUCER = sys.executable, HERE / "producer.py"


def report_connections(node):
    for task in TASKS:
        ids = [node.enqueue(f"{task} query", {"together": 8}, queue="plain") for _ in range(8)]
        print(f"8 {task} jobs at once: database connections={len({node.finished(id)['result'] for id in ids})}")
    used = {node.finished(node.enqueue("async query", {}, queue="plain"))["result"] for _ in range(8)}
    print(f"8 async jobs in turn: database connections={len(used)}")
    node.finished(node.enqueue("disconnect", {}, queue="plain"))
    print("async job after a dead database connection:", node.finished(node.enqueue("async query", {}, queue="plain"))["state"])


def report_two_clients(node: Node) -> None:
    """Counts the running jobs after the same worker has run 40 other jobs in turn. Each pool needs only one claim to fill its slots."""
    queues = {queue: [node.enqueue(f"{queue} 0", {}, queue=queue, lease_ms=120_000) for _ in range(9)] for queue in ("video", "mail")}
    worker = start(sys.executable, HERE / "two_clients.py")
    for _ in range(40):
        node.finished(node.enqueue("tick", {}, queue="tick"))
    for queue, concurrency in ("video", "queue's concurrency of 1"), ("mail", "worker's concurrency of 4"):
        print(f"two clients for one cluster, {concurrency}: executing={sum(node.job(id)['state'] == 'executing' for id in queues[queue])}")
    stop(worker)


def report_traces(node: Node) -> None:
    worker = start(sys.executable, "-m", "kathikon", "traced")
    for task in "thread", "process":
        parent = node.finished(node.enqueue(task, {}, queue="traced", max_attempts=1, trace=f"00-{'1' * 32}-{'2' * 16}-01"))
        print(f"enqueue in a handler {task}, trace context:", node.job(parent["result"]).get("trace", "none"))
    stop(worker)


compileall.compile_dir(shutil.copytree(CLIENT / "python", "package"), quiet=1)  # once, instead of in every process
os.environ.update(PYTHONPATH=f"{Path.cwd()}/package:{HERE}", DJANGO_SETTINGS_MODULE="settings")
node = Node()
jobs = Jobs(node)
workers = [start(sys.executable, "-m", "kathikon", "tasks", "--queue", "plain", "--concurrency", "20", "--grace", "4")]
if since("0.3.0"):
    workers.append(start(sys.executable, HERE / "hooked_worker.py"))

jobs.run(combine(HOOKS, TASKS, ["row", "charge step", "row step", "external step", "checkpoint"], ["fail"]))
jobs.run(combine(HOOKS, TASKS, ["row", "charge step"], ["success", "snooze"]))
jobs.run(combine(HOOKS, TASKS, ["row"], ["retry", "discard", "large result"]))
jobs.run(combine(HOOKS, TASKS, ["handled large step"], ["success", "fail"]))
jobs.run(combine(["no hook"], TASKS, ["large step"], ["success"]))
jobs.run(combine(["own transaction", "swallowing hook"], ["def"], ["row", "charge step", "row step"], ["fail"]))
jobs.run(combine(["failing commit"], ["def"], ["row", "charge step", "row step", "external step"], ["success"]))
report_connections(node)

if "KATHIKON_COMPAT" in os.environ:  # only one later combination has a conflict
    jobs.cancel(combine(["transaction"], ["def"], ["charge step"], ["cancel"]))
    stop(*workers)
    jobs.report()
    sys.exit()

jobs.begin(combine(["transaction"], ["def"], ["nothing"], ["time limit", "ignored time limit"]))
jobs.cancel(combine(HOOKS, TASKS, ["nothing", "charge step"], ["cancel"]) + combine(HOOKS, TASKS, ["nothing"], ["ignored cancel"]))
with jobs.outage(combine(HOOKS, TASKS, ["nothing"], ["outage", "ignored outage"]) if since("0.3.0") else []):
    spooled = since("0.3.0") and clients.spool(PRODUCER)
jobs.begin(combine(["no hook"], TASKS, ["charge step"], ["shutdown"]))
stop(*workers)
jobs.report()

clients.report(node, "direct", clients.produce(PRODUCER), has_traces=since("0.3.0"))
clients.report_costs(node, PRODUCER)
if spooled:
    clients.relay()
    clients.report(node, "spool", spooled)
if since("0.5.0"):
    clients.two_clusters(node, [sys.executable, HERE / "two_clusters.py"])
    del os.environ["DJANGO_SETTINGS_MODULE"]  # these workers start faster without Django
    report_two_clients(node)
    report_traces(node)
    print(output(sys.executable, HERE / "embedded.py"), end="")
if since("0.6.0"):
    print(output(sys.executable, HERE / "surveys.py"), end="")
if since("0.7.0"):
    print(output(sys.executable, HERE / "records.py"), end="")
