"""Combines the features of a job with each way in which its attempt can end, over HTTP."""
import itertools

from node import DAY_MS, ORDERED, new_id, new_queue

ENDINGS = {
    "complete": lambda node, job: node.report(job, "complete"),
    "fail": lambda node, job: node.report(job, "fail", reason="x", retry_in_ms=DAY_MS),
    "discard": lambda node, job: node.report(job, "fail", reason="x", permanent=True),
    "snooze": lambda node, job: node.report(job, "snooze", delay_ms=DAY_MS),
    "release": lambda node, job: node.report(job, "release"),
    "cancel": lambda node, job: node.status("POST", f"/v1/jobs/{job['id']}/cancel"),
    "request a cancel": lambda node, job: node.status("POST", f"/v1/jobs/{job['id']}/cancel", request=True),
}


# Each feature enqueues a job, and returns a function that describes the feature's effect.
def ordered_group(node, queue):
    node.enqueue(queue, "first", **ORDERED)
    node.enqueue(queue, "second", **ORDERED)
    return lambda: f"group blocked by {[group['blocked_by'] for group in node.call('GET', f'/v1/queues/{queue}/groups')['groups']]}"


def unique_key(node, queue):
    node.enqueue(queue, "first", unique_key=queue)
    return lambda: "same key " + node.status("POST", "/v1/jobs", queue=queue, worker="second", unique_key=queue)


def dependents(node, queue):
    first = node.enqueue(queue, "first")
    ids = [node.enqueue(f"{queue}.after", after=[first], if_failed=rule) for rule in ("cancel", "run", "wait")]
    return lambda: "dependents " + " ".join(map(node.state, ids))


def batch(node, queue, if_failed="end"):
    batch_id = node.call("POST", "/v1/batches", if_failed=if_failed, job={"worker": "callback", "queue": f"{queue}.after"})["id"]
    node.enqueue(queue, "first", batch=batch_id)
    node.call("POST", f"/v1/batches/{batch_id}/close")
    return lambda: f"batch {node.call('GET', f'/v1/batches/{batch_id}')['state']}, callback {node.counts(f'{queue}.after')}"


def waiting_batch(node, queue):
    return batch(node, queue, "wait")


def queue_limit(node, queue):
    node.call("PATCH", f"/v1/queues/{queue}", waiting_max=1, executing_max=1)
    node.enqueue(queue, "first")
    return lambda: "enqueue " + node.status("POST", "/v1/jobs", queue=queue, worker="second")


def attempts(node):
    features = (ordered_group, unique_key, dependents, batch, waiting_batch, queue_limit)
    for feature, has_dead_letters, (ending, end) in itertools.product(features, (False, True), ENDINGS.items()):
        queue = new_queue()
        if has_dead_letters:
            node.call("PATCH", f"/v1/queues/{queue}", dead_letter_queue=f"{queue}.dead", dead_letter_after=1)
        effect = feature(node, queue)
        job, = node.claim(queue)
        node.call("PUT", f"/v1/jobs/{job['id']}/checkpoint", token=job["token"], number=1, checkpoint="saved")
        name = f"{feature.__name__}, {'dead-letter rule, ' * has_dead_letters}{ending}"
        yield name, f"{end(node, job)}; {node.state(job['id'])}; {effect()}; dead letters {node.counts(f'{queue}.dead')}"
        retry = node.status("POST", f"/v1/jobs/{job['id']}/retry")
        claimed = [(each["worker"], each["attempt"], node.checkpoint(each)) for each in node.claim(queue, 5)]
        yield f"{name}, retry", f"{retry}; claims {claimed}; first lease token {node.report(job, 'complete')}; {effect()}"


def retried_dependents(node):
    for action, ending in itertools.product(("retry", "rerun"), ("complete", "snooze", "discard")):
        first, second = new_queue(), new_queue()
        dependent = node.enqueue(second, after=[node.enqueue(first)])
        node.call("POST", f"/v1/jobs/{dependent}/cancel")
        ENDINGS[ending](node, *node.claim(first))
        yield f"{ending} a dependency, {action} its dependent", f"{node.status('POST', f'/v1/jobs/{dependent}/{action}')}; {node.counts(second)}"


def schedules(node):
    for ending, end in ENDINGS.items():
        queue = new_queue()
        node.call("PATCH", f"/v1/queues/{queue}", dead_letter_queue=f"{queue}.dead", dead_letter_after=1)
        node.call("PUT", f"/v1/schedules/{queue}", cron="0 0 29 2 *", job={"worker": "task", "queue": queue, "unique_key": queue})
        node.call("POST", f"/v1/schedules/{queue}/run")
        end(node, *node.claim(queue))
        yield f"unique schedule, dead-letter rule, {ending}, run", f"{node.status('POST', f'/v1/schedules/{queue}/run')}; {node.counts(queue)}"


def rate_limits(node):
    for deletes_queue in (False, True):
        queue, rate = new_queue(), {"group": "tenant", "group_rate_count": 1, "group_rate_period_ms": DAY_MS}
        first = node.enqueue(queue, **rate)
        node.report(*node.claim(queue), "complete")
        node.call("DELETE", f"/v1/jobs/{first}")
        if deletes_queue:
            node.call("DELETE", f"/v1/queues/{queue}")
        node.wait_for_tick()
        node.enqueue(queue, **rate)
        yield f"used group rate, delete the {'queue' if deletes_queue else 'job'}, enqueue", f"claims {len(node.claim(queue))}"


def permissions(node):
    for right in ("enqueue", "claim", "inspect", "manage"):
        token = node.cli(f"user set {right} {right}:team.*", check=True).stdout.strip()
        for owner in ("team", "other"):
            queue = f"{owner}.{right}"
            job_id = node.enqueue(queue, unique_key=queue)
            for name, method, path, body in (
                    ("depend", "POST", "", {"worker": "task", "queue": "team.new", "after": [job_id], "id": new_id()}),
                    ("reuse the key", "POST", "", {"worker": "task", "queue": "team.new", "unique_key": queue}),
                    ("show", "GET", f"/{job_id}", {}),
                    ("move away", "PATCH", f"/{job_id}", {"queue": "elsewhere"}),
                    ("claim", "POST", "/claim", {"queues": [queue], "lease_ms": DAY_MS}),
                    ("cancel", "POST", f"/{job_id}/cancel", {})):
                status = node.status(method, "/v1/jobs" + path, {"Authorization": f"Bearer {token}"}, **body)
                yield f"{right} permission, {owner} queue, {name}", f"{status}; {node.counts(queue)}"


def observe(node):
    for part in (attempts, retried_dependents, schedules, rate_limits, permissions):
        yield from part(node)
