"""Which finished jobs a nearly full cluster keeps, and whether they cause rejections."""
from jobs import ENDINGS
from node import DAY_MS, Node, Results, new_id, new_queue, noise, started, wait_for


def upstream(node: Node, job_id: str) -> str:
    before = node.call("GET", f"/v1/jobs/{job_id}/before")
    return f"results {[job['result'] for job in before['jobs']]}, {before['gone']} missing"


def nested_batch(node: Node) -> Results:
    queue = new_queue()
    outer = node.call("POST", "/v1/batches", job={"worker": "callback", "queue": queue})["id"]
    inner = node.call("POST", "/v1/batches", outer=outer)["id"]
    node.enqueue(queue, batch=outer)
    for batch in (inner, outer):
        node.call("POST", f"/v1/batches/{batch}/close")
    node.report(*node.claim(queue), "complete", result=42)
    callback, = node.claim(queue)
    yield "nested batch", upstream(node, callback["id"])
    node.call("DELETE", f"/v1/batches/{inner}")
    yield "nested batch, delete it", upstream(node, callback["id"])


def repeated_batch(node: Node) -> Results:
    def fill(member: dict[str, str]) -> str:
        batch = f"/v1/batches/{node.call('POST', '/v1/batches', id=member['batch'])['id']}"
        status = node.status("POST", "/v1/jobs", **member)
        if status.startswith("2"):
            node.call("POST", f"{batch}/close")
        return f"{status}; the batch is {node.call('GET', batch)['state']}"

    for ending in ("complete", "discard"):
        member = {"id": new_id(), "batch": new_id(), "queue": new_queue(), "worker": "task"}
        fill(member)
        ENDINGS[ending](node, *node.claim(member["queue"]))
        node.call("DELETE", f"/v1/batches/{member['batch']}")
        yield f"{ending} a member, delete its batch, repeat the batch", fill(member)


def cancelled_jobs(node: Node) -> Results:
    queue = new_queue()
    wait_for(lambda: node.metric("payload_bytes_max"))
    ids = [node.enqueue(queue, args=noise(100_000)) for _ in range(10)]
    for job_id in ids:
        node.call("POST", f"/v1/jobs/{job_id}/cancel")
    node.wait_for_tick(1100)  # Every finished job stays for a second.
    yield "full of cancelled jobs, retry the oldest", node.status("POST", f"/v1/jobs/{ids[0]}/retry")
    status = node.status("POST", "/v1/jobs", worker="task", args=noise(500_000))
    yield "full of cancelled jobs, enqueue", f"{status}; the oldest is {node.state(ids[1])}, the newest {node.state(ids[-1])}"


def needed_jobs(node: Node) -> Results:
    queue, key = new_queue(), {"unique_key": "invoice", "unique_until": DAY_MS}
    dependent = node.enqueue(new_queue(), after=[node.enqueue(queue)])
    dead_letter = node.enqueue("failing", after=[node.enqueue(queue)])
    node.enqueue(queue, **key)
    for job in node.claim(queue, 3):
        node.report(job, "complete", result=42)
    ENDINGS["discard"](node, *wait_for(lambda: node.claim("failing")))
    node.call("POST", "/v1/jobs/enqueue", jobs=[{"worker": "task", "queue": queue}] * 220)
    others, result = node.claim(queue, 220), noise(60_000)
    for start in range(0, len(others), 10):
        node.call("POST", "/v1/jobs/complete", jobs=[{"id": job["id"], "token": job["token"], "result": result} for job in others[start:start + 10]])
    wait_for(lambda: node.state(others[0]["id"]) == "gone")
    yield "eviction, a waiting dependent", upstream(node, dependent)
    yield "eviction, a dead letter", upstream(node, dead_letter)
    yield "eviction, reuse a timed key", node.status("POST", "/v1/jobs", worker="task", queue=queue, **key)
    yield "eviction, the newest job", node.state(others[-1]["id"])


def observe(node: Node) -> Results:
    yield from nested_batch(node)
    yield from repeated_batch(node)
    for part, limit in ((cancelled_jobs, {"payload_max": "1M"}), (needed_jobs, {"state_max": "16M"})):
        with started(node.programs, **limit) as small:
            yield from part(small)
