"""Manual retries of jobs with unique keys."""
from jobs import ENDINGS
from node import DAY_MS, Node, Results, new_queue


def replaced_job(node: Node) -> Results:
    for name, until in ("timed", DAY_MS), ("start", "start"), ("done", "done"):
        queue = new_queue()
        key = {"unique_key": queue, "unique_until": until, "unique_replace": True}
        older = node.enqueue(queue, "older", **key)
        node.enqueue(queue, "newer", **key)
        code = node.cli(f"retry {older}").returncode
        yield f"{name} key, retry a replaced job", f"exit {code}; claims {sorted(job['worker'] for job in node.claim(queue, 2))}"


def retried_holder(node: Node) -> Results:
    for name, until in ("timed", DAY_MS), ("start", "start"), ("done", "done"):
        queue = new_queue()
        key = {"unique_key": queue, "unique_until": until, "unique_replace": True}
        older = node.enqueue(queue, "older", **key)
        ENDINGS["discard"](node, *node.claim(queue))
        node.cli(f"retry {older}", check=True)
        status = node.status("POST", "/v1/jobs", queue=queue, worker="newer", **key)
        yield f"{name} key, replace a retried job", f"{status}; claims {sorted(job['worker'] for job in node.claim(queue, 2))}"


def observe(node: Node) -> Results:
    for part in (replaced_job, retried_holder):
        yield from part(node)
