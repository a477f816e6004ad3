"""For each changed rule of the job model, the program that the change harms most, with and without the changelog's upgrade step.

The argument selects what to check at $KATHIKON_URL: the results of the `old` release, of a `held` level or of the `new` level, or the
failures that a node has `before` and `after` the raise.
"""
import json
import os
import sys
import time
import urllib.error
import urllib.request
import uuid

HOUR_MS = 3600000
PROGRAMS = []


def send(method, path, body=None):
    """Returns the response's status and content."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{os.environ['KATHIKON_URL']}/v1/{path}", data, {"Content-Type": "application/json"}, method=method)
    try:
        response = urllib.request.urlopen(request, timeout=600)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, json.load(response)


def call(method, path, body=None):
    status, content = send(method, path, body)
    assert status < 300, f"{method} {path}: {content}"
    return content


def state(id, kind="jobs"):
    return call("GET", f"{kind}/{id}")["state"]


def retry(id):
    call("POST", f"jobs/{id}/retry")


def cancel(id):
    call("POST", f"jobs/{id}/cancel")


class App:
    """An application with its own queue and task. The arguments of each job are its name."""

    def __init__(self, queue=None):
        self.queue = queue or uuid.uuid4().hex

    def job(self, name, **options):
        return {"worker": self.queue, "queue": self.queue, "args": name, "lease_ms": HOUR_MS, **options}

    def enqueue(self, name, **options):
        return call("POST", "jobs", self.job(name, **options))["id"]

    def batch(self, member=None, **options):
        """Closes a batch with one member and a callback job. Returns the ids of the batch and of the member."""
        batch = call("POST", "batches", {"job": self.job("callback"), **options})["id"]
        id = uuid.uuid4().hex
        send("POST", "jobs", self.job("member", id=id, batch=batch, **member or {}))  # A duplicate gets 409, but is stored.
        call("POST", f"batches/{batch}/close")
        return batch, id

    def claim(self):
        return next(iter(call("POST", "jobs/claim", {"queues": [self.queue]})["jobs"]), None)

    def fail(self, job=None, **options):
        job = job or self.claim()
        call("POST", f"jobs/{job['id']}/fail", {"token": job["token"], "reason": "broken", **options})

    def discard(self, job=None):
        self.fail(job, permanent=True)

    def work(self, handler=lambda: None, limit=10):
        """Completes the available jobs, and returns their names."""
        names = []
        while len(names) < limit and (job := self.claim()):
            handler()
            call("POST", f"jobs/{job['id']}/complete", {"token": job["token"]})
            names.append(job["args"])
        return names

    def retry_all(self, job_state):
        progress = call("POST", "jobs/retry", {"where": {"queue": self.queue, "state": job_state}})
        while progress["more"]:
            progress = call("POST", "jobs/retry", {"next": progress["next"]})


def expect(found, wanted, what):
    assert found == wanted, f"{what}: expected {wanted}, but found {found}"


def program(old, **results):
    """Registers a program's results. At a `held` level, and with the upgrade `step`, it has its old result by default."""
    return lambda run: PROGRAMS.append((run, {"old": old, "held": old, "step": old, **results}))


@program(old=["render 2", "publish 2"], new=["render 2", "publish 1", "publish 2"])
def each_save_replaces_a_dependency(app, step):
    for save in 1, 2:
        render = app.enqueue(f"render {save}", unique_key="render", unique_replace=True)
        app.enqueue(f"publish {save}", after=[render], **{"unique_key": "publish", "unique_replace": True} if step else {})
    first, *others = app.work()
    return [first, *sorted(others)]


@program(old="failed", new="closed")
def an_edit_replaces_a_member(app, step):
    batch, member = app.batch({"unique_key": "k"})
    if step:
        cancel(member)
    app.enqueue("edit", unique_key="k", unique_replace=True)
    return state(batch, "batches")


@program(old=["charge"], new=["charge", "ship"])
def an_operator_has_done_the_work_of_a_dependent(app, step):
    charge = app.enqueue("charge")
    ship = app.enqueue("ship", after=[charge])
    app.discard()
    if step:
        cancel(ship)
    retry(charge)
    return app.work()


@program(old=(["member"], "failed"), new=(["member", "callback"], "succeeded"), step=(["callback", "member"], "failed"))
def a_page_has_reported_a_failed_batch(app, step):
    batch, member = app.batch(when="ended" if step else "succeeded")
    app.discard()
    expect(state(batch, "batches"), "failed", "the batch")
    ran = app.work()
    retry(member)
    return ran + app.work(), state(batch, "batches")


@program(old=["expired", "ship"], held=["expired"], new=[])
def a_script_forces_cancelled_jobs(app, step):
    jobs = [app.enqueue("ship", after=[app.enqueue("charge")])]
    app.discard()
    jobs.append(app.enqueue("expired", expires_in_ms=1))
    expect(call("GET", f"jobs/{jobs[1]}?wait_ms=500000")["state"], "cancelled", "the expired job")
    if step:
        call("POST", "jobs/retry", {"jobs": [{"id": id} for id in jobs]})
    else:
        app.retry_all("cancelled")
    return sorted(app.work())


@program(old=["member", "callback"], new=[])
def a_member_joins_a_holder_with_bad_arguments(app, step):
    app.enqueue("bad", unique_key="k")
    _, member = app.batch({"unique_key": "k"})
    app.discard()
    if step:
        retry(member)
    return app.work()


@program(old=["first", "second"], new=["first"])
def dead_letters_with_one_key_differ(app, step):
    for name in "first", "second":
        app.enqueue(name, unique_key=name if step else "k")
        app.discard()
    ran = []
    for _ in range(2):
        app.retry_all("discarded")
        ran += app.work()
    return ran


@program(old=["cancelled", "cancelled", "available"], new=["cancelled", "scheduled", "available"])
def a_sweep_runs_during_an_outage(app, step):
    call("PATCH", f"queues/{app.queue}", {"dead_letter_queue": f"{app.queue}-dead", "dead_letter_after": 1})
    jobs = []
    for _ in range(3):
        jobs.append(app.enqueue("sweep", unique_key="k", unique_replace=step))
        app.fail()
    return [state(id) for id in jobs]


@program(old=["index"], new=["index"] * 3)
def a_job_enqueues_itself(app, step):
    app.enqueue("index", unique_key="k", unique_replace=True)
    return app.work(lambda: send("POST", "jobs", app.job("index", unique_key="k", unique_replace=not step)), limit=3)


@program(old=201, new=400)
def a_job_replaces_a_holder_that_it_waits_for(app, step):
    app.enqueue("holder", unique_key="k")
    _, member = app.batch({"unique_key": "k"})
    return send("POST", "jobs", app.job("last", unique_key="other" if step else "k", unique_replace=True, after=[member]))[0]


@program(old=False, new=True, step=True)  # This change has no upgrade step.
def a_duplicate_member_has_a_dependency(app, _):
    app.enqueue("holder", unique_key="k")
    app.batch({"unique_key": "k", "after": [app.enqueue("upload")]})
    return "member" in app.work()


@program(old=["fetch"], new=[])
def a_dead_letter_is_retried_after_its_expiry(app, step):
    for seconds in (0.1 * 2**n for n in range(12)):  # On a busy machine, the job can expire before its claim.
        id = app.enqueue("fetch", expires_in_ms=round(1000 * seconds))
        if job := app.claim():
            break
    app.discard(job)
    time.sleep(seconds)
    app.retry_all("discarded")
    ran = app.work()
    if step:
        retry(id)
    return ran + app.work()


@program(old=["good"], new=[])
def an_ordered_group_has_a_bad_job(app, step):
    if step:
        call("PATCH", f"queues/{app.queue}", {"max_attempts": 20})
    for name in "bad", "good":
        app.enqueue(name, group="g", group_ordered=True)
    for attempt in range(1, 21):
        app.fail(retry_in_ms=0 if attempt < 20 else HOUR_MS)
    return app.work()


@program(old=["second"], new=[])
def an_operator_moves_a_job_out_of_its_group(app, step):
    other = App()
    _, second = (app.enqueue(name, group="g", group_ordered=True) for name in ("first", "second"))
    if step:
        cancel(second)
        other.enqueue("second", group="g", group_ordered=True)
    else:
        send("PATCH", f"jobs/{second}", {"queue": other.queue})
    return other.work()


def check_programs(stage):
    for run, results in PROGRAMS:
        expect(run(App(), False), results[stage], run.__name__)
        if stage == "new":
            expect(run(App(), True), results["step"], f"{run.__name__}, with the upgrade step")


SHIP, BATCH = "1" * 32, "2" * 32


def leave_failures():
    app = App("failures")
    app.enqueue("ship", id=SHIP, after=[app.enqueue("charge")])
    app.batch(id=BATCH)
    app.discard()
    app.discard()


def repair_failures():
    app = App("failures")
    expect(app.work(), [], "the raise")
    app.retry_all("discarded")
    expect((app.work(), state(BATCH, "batches")), (["charge", "member"], "failed"), "the retry of the old dead letters")
    retry(SHIP)
    retry(call("GET", f"batches/{BATCH}")["job_id"])
    expect(app.work(), ["ship", "callback"], "the repair by id")


if __name__ == "__main__":
    {"before": leave_failures, "after": repair_failures}.get(sys.argv[1], lambda: check_programs(sys.argv[1]))()
