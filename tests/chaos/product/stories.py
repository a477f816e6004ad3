"""The workload. A story is one User's use of a feature, and knows nothing about faults."""
import json
import time
import uuid

import api
from history import UNFINISHED
from user import User
from waiting import Failure, tries, wait_for

SUCCEEDS = {"failures": 0}
DOOMED = {"args": {"failures": 1}, "max_attempts": 1, "may_end": ["discarded"]}
MAY_BE_CANCELLED = ["completed", "cancelled"]


def single_jobs(user):
    for _ in range(10):
        options = user.random.choice([{}, {"schedule_in_ms": 500}, {"size": 60_000}, {"queue": "shell"}, {"queue": "bulk", "lease_ms": 1000}])
        job = user.job(**options)
        if user.offer([job]) in ("stored", "unknown"):
            user.send([job])


def priorities(user):
    user.send([user.job(priority=user.random.randrange(4)) for _ in range(30)])


def bulk_request(user):
    count, size, groups = user.random.choice([(1200, 10, 200), (220, 10_000, 40), (28, 80_000, 4), (3, 750_000, 1)])
    user.send_ordered(count, groups, "bulk" if count > 100 else "work", size=size, args=SUCCEEDS)


def ordered_groups(user):
    queue = user.random.choice(["work", "narrow"])
    user.history.sequences.append([job["id"] for count in (1, 15, 1, 8) for job in user.send_ordered(count, 2, queue)])


def limits(user):
    rules = [{"group_limit": 1}, {"group_limit": 2}, {"group_rate_count": 2, "group_rate_period_ms": 500}, {"queue": "narrow"}]
    user.send([user.job(group=f"{user.name}-{n}", **rule) for _ in range(8) for n, rule in enumerate(rules)])


def expiry(user):
    rules = [{}, {"schedule_in_ms": 100}, {"group": user.name, "group_ordered": True}, {"args": {"failures": 3}}]
    user.send([user.job(expires_in_ms=ms, may_end=MAY_BE_CANCELLED, **rule) for ms in (125, 500, 2000) for rule in rules])


def unique_keys(user):
    rules = [{}, {"unique_until": "start"}, {"unique_replace": True, "may_end": MAY_BE_CANCELLED}]
    for _ in range(15):
        n = user.random.randrange(len(rules))
        user.send([user.job(unique_key=f"key-{n}", schedule_in_ms=user.random.choice([0, 250]), **rules[n])])


def dependencies(user):
    jobs, known = [], user.run.results_to_reuse
    for _ in range(12):
        after = user.random.sample(known, min(len(known), user.random.randrange(4)))
        jobs.append(user.job(**({"after": after} if after else {})))
        known = known + [jobs[-1]["id"]]
    doomed = user.job(**DOOMED)
    user.send([*jobs, doomed])
    user.send([user.job(after=[doomed["id"], known[-1]], if_failed="run"), user.job(after=[doomed["id"]], may_end=["cancelled"])])
    user.run.results_to_reuse = known[-3:]


def messages(user):
    for queue in "messages", "messages.fifo":
        ids = []
        for _ in range(2):
            rules = {"group": user.name, "group_ordered": True, "args": SUCCEEDS} if queue.endswith(".fifo") else {}
            jobs = [user.job(queue, **rules) for _ in range(8)]
            entries = [{"Id": job["id"], "MessageBody": json.dumps(job["args"]),
                        **({"MessageGroupId": user.name, "MessageDeduplicationId": job["id"]} if rules else {})} for job in jobs]
            for _ in tries(lambda: f"SQS to accept messages: {response}"):
                response = api.sqs("SendMessageBatch", queue, str(uuid.UUID(jobs[0]["id"])), Entries=entries)
                if not response.get("Failed"):
                    break
            user.note(jobs, outcome="stored", client="sqs")
            for row in response["Successful"]:
                ids.append(uuid.UUID(row["MessageId"]).hex)
                user.history.jobs[ids[-1]] = user.history.jobs.pop(row["Id"])
        if rules:
            user.history.sequences.append(ids)


def batch(user):
    id, callback = user.new_id(), user.job(args={"upstream": True})
    description = user.history.jobs.pop(callback.pop("id"))
    api.call("POST", "/v1/batches", {"id": id, "when": "ended", "job": callback})
    members = [user.job(batch=id, **user.random.choice([{}, {}, {"group": user.name, "group_limit": 2}, DOOMED])) for _ in range(15)]
    user.send(members)
    api.call("POST", f"/v1/batches/{id}/close", {})
    callback_id = api.call("GET", f"/v1/batches/{id}")["job_id"]
    user.history.jobs[callback_id] = {**description, "outcome": "stored"}
    user.history.batches[callback_id] = [job["id"] for job in members]


def dead_letter_queue(user):
    jobs = user.send_ordered(12, 2, "fragile", args={"needs": user.name, **SUCCEEDS})
    user.send([user.job(after=[jobs[-1]["id"]])])
    wait_for("jobs to reach the dead-letter queue", lambda: api.counts("dead")["available"] == len(jobs))
    (user.run.directory / user.name).touch()
    for _ in tries("redriven jobs to finish"):  # A job that loses its lease becomes a dead letter again.
        if not any(map(api.counts("fragile").get, UNFINISHED)):
            if not api.counts("dead")["available"]:
                return
            api.cli("queues", "redrive", "dead")


def retry_of_discarded_jobs(user):
    jobs = user.send_ordered(10, 1, args={"needs": user.name, **SUCCEEDS}, max_attempts=1)
    user.note(jobs, is_retried=True)
    last = user.job(after=[job["id"] for job in jobs], if_failed="wait")
    user.send([last])
    wait_for("jobs to be discarded", lambda: api.call("GET", f"/v1/jobs/{jobs[-1]['id']}")["state"] == "discarded")
    (user.run.directory / user.name).touch()
    for _ in tries("retried jobs to finish"):  # A job that loses its lease is discarded again.
        api.cli("dead", "retry", "--queue", "work", "--group", jobs[0]["group"])
        if (api.call("GET", f"/v1/jobs/{last['id']}?wait_ms=1000", accept=[404, 410]) or {}).get("state") != "scheduled":
            return


def bulk_actions(user):
    queue = f"parked-{user.name}"  # No worker serves this queue.
    count, groups = user.random.choice([(30, 3), (30, 3), (1100, 100)])
    jobs = user.send_ordered(count, groups, queue, size=10, args=SUCCEEDS)
    if user.random.random() < 0.5:
        user.note(jobs, is_retried=True)
        api.act_on("cancel", {"queue": queue, "state": "available"})
        api.act_on("retry", {"queue": queue, "state": "cancelled"})
    dependent = user.job(after=[jobs[-1]["id"]], tags=[user.name])
    user.send([dependent])
    if user.random.random() < 0.5:
        user.note([dependent], is_retried=True)
        api.act_on("cancel", {"tag": user.name, "state": "scheduled"})
        api.act_on("retry", {"tag": user.name, "state": "cancelled"})
    user.note(jobs[::groups], may_end=["cancelled"], is_deleted=True)
    api.cli("group", "cancel", queue, jobs[0]["group"])
    api.act_on("delete", {"queue": queue, "state": "cancelled"})
    api.cli("queues", "pause", queue)
    api.cli("group", "move", queue, jobs[1]["group"], "work")
    api.act_on("change", {"queue": queue, "state": "available"}, queue="bulk")


def endpoint_outage(user: User) -> None:
    """The endpoint of the push worker restarts in the middle of ordered groups."""
    user.send_ordered(24, 4, "shell")
    user.run.endpoint.kill()
    time.sleep(2 * user.random.random())
    user.run.endpoint.start()


def backlog(user):
    """Enqueues ever smaller jobs, until the cluster rejects even the smallest that count toward its limit."""
    steps = user.random.choice([{}, {"step": True}, {"step": True}])
    for count, queue, size, meta in user.run.limit.backlog:
        args = SUCCEEDS if queue == "bulk" else steps
        for _ in range(1000):
            jobs = [user.job(queue, size, args, meta=user.noise(meta)) for _ in range(count)]
            if user.offer(jobs) == "full":
                break
        else:
            raise Failure("the cluster accepts jobs far beyond its limit")


# These stories end without workers, and a dump contains all that they leave behind.
PORTABLE = [single_jobs, priorities, ordered_groups, limits, expiry, unique_keys, dependencies, messages]
ALL = PORTABLE + [batch, dead_letter_queue, retry_of_discarded_jobs, bulk_actions]
