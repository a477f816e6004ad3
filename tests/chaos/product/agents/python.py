"""The producer and worker that use the Python package."""
import hashlib
import json
import os
import signal
import sys
import time
import uuid

import kathikon

client = kathikon.Client()
journal = open(os.environ["JOURNAL"], "ab", buffering=0)


def outcome_of(error):
    kinds = {kathikon.Full: "full", kathikon.Unavailable: "unavailable", kathikon.OutcomeUnknown: "unknown"}
    return kinds.get(type(error), repr(error))


@kathikon.task("task")
def handle(data, step, failures, upstream, needs):
    job = kathikon.current()
    run = {"job": job.id, "result": uuid.uuid4().hex, "checksum": hashlib.md5(data.encode()).hexdigest()}
    try:
        if step:
            run["step"] = job.step("charge", lambda: run["result"])
        if upstream:
            run["upstream"] = [[other.id, other.result] for other in job.before()]
    except kathikon.ResultsGone:
        run["upstream"] = None
    except kathikon.Error as error:
        run["error"] = outcome_of(error)
        raise
    finally:
        journal.write(json.dumps(run).encode() + b"\n")
    if job.attempt <= failures or not os.path.exists(needs):
        raise kathikon.Retry("planned failure")
    return run["result"]


@kathikon.task("timed")
def timed(ticks: int, hold: str, crashes: bool) -> None:
    job = kathikon.current()

    def note(event: str) -> None:
        journal.write(f"{job.id} {job._token} {event} {time.time_ns() // 10**6}\n".encode())

    note("starts")
    while (ticks := ticks - 1) >= 0 or os.path.exists(hold):
        time.sleep(0.2)
        job.check()
        note("runs")
    note("crashes" if crashes else "returns")
    if crashes:
        os.kill(os.getpid(), signal.SIGKILL)


def new_job(args, options):
    if "group_rate" in options:
        options["group_rate"] = tuple(options["group_rate"])
    return kathikon.NewJob("task", args, id=options.pop("id")).with_options(**options)


def enqueue(jobs):
    try:
        if len(jobs) == 1:
            return client.enqueue(jobs[0]).outcome
        client.enqueue_many(jobs)
        return "stored"
    except kathikon.Error as error:
        return outcome_of(error)


queues = os.environ["QUEUES"].split(",")
if slots := int(os.environ.get("SLOTS", 0)):
    concurrency = dict.fromkeys(queues, slots) if os.environ["POOLS"] else slots
    kathikon.Worker(client, queues=queues, concurrency=concurrency, prefetch=int(os.environ["PREFETCH"]), grace=3).run()
    sys.exit()
with kathikon.Worker(client, queues=queues):
    for line in sys.stdin:
        print(enqueue([new_job(**job) for job in json.loads(line)]), flush=True)
