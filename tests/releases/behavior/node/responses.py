"""Whole JSON responses of the HTTP API and the CLI. Each value is a separate combination, so an added key is not a difference."""
import json
import re

from node import DAY_MS, ORDERED

# Only the type of these values is compared. They are times, opaque values, and messages for people.
VARYING = re.compile(r"(at_ms|_at|oldest_available_ms|occurrence_ms|run_ms|token|cursor|revision|detail|title)$")
JOB, DEPENDENT, BATCH, SESSION, RUN = (letter * 32 for letter in "abcde")


def values(name, value, varying=VARYING):
    """Yields the path and the normalized text of each value in a JSON document."""
    if isinstance(value, dict):
        for key, member in value.items():
            yield from values(f"{name}.{key}", member, varying)
    elif varying.search(name):
        yield name, type(value).__name__
    elif isinstance(value, list):
        yield name, f"list of {len(value)}"
        for index, item in enumerate(value):
            yield from values(f"{name}[{index}]", item, varying)
    else:
        yield name, json.dumps(value)


def observe(node):
    def show(name, method, path, /, **body):
        status, result = node.request(method, "/v1/" + path, body or None)
        yield name, status
        yield from values(f"{name}, body", result)
        return result

    job = {"id": JOB, "worker": "send", "queue": "mail", "args": {"to": "Zoë"}, "meta_text": "m", "tags": ["a", "b"], "priority": 3,
           "unique_key": "key", "batch": BATCH, "expires_in_ms": 2 * DAY_MS, **ORDERED}
    yield from show("set queue", "PATCH", "queues/mail", executing_max=5, max_attempts=3, backoff="fixed", backoff_base_ms=600_000)
    yield from show("open batch", "POST", "batches", id=BATCH, note="n", job={"worker": "report", "queue": "reports"})
    yield from show("enqueue", "POST", "jobs", **job)
    yield from show("enqueue again", "POST", "jobs", **job)
    yield from show("bulk enqueue", "POST", "jobs/enqueue", jobs=[
        {"id": DEPENDENT, "worker": "log", "queue": "mail", "after": [JOB], "args_base64": "/wA="}, {**job, "id": RUN}, {**job, "args": 1}])
    for key, value in {"priority": -1, "queue": "a b", "group_limit": 2, "unknown": 1, "schedule_at_ms": 1_800_000_000}.items():
        yield from show(f"invalid {key}", "POST", "jobs", **{**job, key: value})
    yield from show("open session", "PUT", f"sessions/{SESSION}", name="w", host="h", pid=1, ttl_ms=600_000)
    for number, (outcome, body) in enumerate({"fail": {"reason": "E: x"}, "complete": {"result": [1]}}.items(), 1):
        claim = yield from show(f"claim {number}", "POST", "jobs/claim", queues=["mail"], session=SESSION, number=number, lease_ms=DAY_MS)
        token = claim["jobs"][0]["token"]
        yield from show(f"checkpoint {number}", "PUT", f"jobs/{JOB}/checkpoint", token=token, number=1, checkpoint=number)
        yield from show(f"progress {number}", "POST", f"jobs/{JOB}/progress", token=token, percent=50, note="half")
        yield from show(f"groups {number}", "GET", "queues/mail/groups")
        yield from show(outcome, "POST", f"jobs/{JOB}/{outcome}", token=token, **body)
        yield from show(f"retry after {outcome}", "POST", f"jobs/{JOB}/retry")
    yield from show("close batch", "POST", f"batches/{BATCH}/close")
    yield from show("set schedule", "PUT", "schedules/leap", cron="0 0 29 2 *", skip_overlap=True, job={"worker": "leap", **ORDERED})
    yield from show("run schedule", "POST", "schedules/leap/run", id=RUN)
    yield from show("pause", "POST", "queues/mail/pause", reason="outage")
    yield from show("delete a queue with jobs", "DELETE", "queues/mail")
    for path in (f"jobs/{JOB}", f"jobs/{DEPENDENT}/before", f"batches/{BATCH}", f"events?job={JOB}", "jobs?state=available&queue=mail",
                 "jobs/search?tag=a", "queues", "queues/mail", "schedules/leap", "sessions", "whoami"):
        yield from show(f"GET {path}", "GET", path)
    for words in (f"show {JOB}", f"before {DEPENDENT}", f"batch show {BATCH}", "jobs --queue mail --state available", "queues",
                  "queues show mail", "groups default", "cron show leap", "workers", "whoami"):
        lines = node.cli(f"{words} --json", check=True).stdout.splitlines()
        yield from values(f"kathikon {words}, lines", [json.loads(line) for line in lines])
