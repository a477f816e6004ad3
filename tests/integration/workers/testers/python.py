"""The conformance tester for the Python package."""
import os
import sys

from kathikon import Client, OutcomeUnknown, Unavailable, current, task
from kathikon.testing import cluster, recorded

client = Client()
unknown = []


@task("charge")
def charge(names):
    job, name = current(), names.pop()
    print(f"ran {name}, attempt {job.attempt}, step {job.step('a', lambda: job.attempt)}")
    if name == "parent":
        client.enqueue(job_of("child", job.id))


def job_of(name, key=None):
    return charge.options(key=key or name).job([name])


def respond(helper, verb, *words):
    match verb:
        case "enqueue" | "resend":
            return client.enqueue(job_of(*words) if words else unknown.pop()).outcome
        case "bulk":
            made = client.enqueue_many(map(job_of, words))
            return f"{made.new} new, {made.exists} exist"
        case "batch":
            with client.batch(then=charge.job(["callback"])) as batch:
                batch.enqueue(job_of("member"))
            return "ok"
        case "fail":
            helper.fail_next(OutcomeUnknown if "unknown" in words else Unavailable)
            return "ok"
        case "kill" if "leader" in words:
            helper.kill_leader()
        case _:
            getattr(helper, verb)(*map(int, words))
    return "a leader" if helper.leader() else "no leader"


def serve(helper):
    for line in sys.stdin:
        try:
            print(respond(helper, *line.split()), flush=True)
        except Unavailable:
            print("unavailable", flush=True)
        except OutcomeUnknown as error:
            unknown.append(error.job)
            print("unknown", flush=True)


if os.environ["HELPER"] == "cluster":
    with cluster(settings=os.environ["SETTINGS"]) as nodes:
        serve(nodes)
else:
    with recorded() as jobs:
        serve(jobs)
        jobs.run(callbacks=True, twice=True)
