"""Scripts that enqueue a large file, delete dependents, show a result or grant a permission."""
import json
import os
import pty
import subprocess
import tty

from node import DAY_MS, HANG_S, Node, Results, new_id, new_queue


def long_line(node: Node) -> Results:
    for count in 3, 6:
        queue = new_queue()
        line = json.dumps([{"worker": "task", "queue": queue, "args": "x" * 1_000_000}] * count)
        with open("jobs.json", "w", encoding="ascii") as file:  # Unlike a pipe, a file is always read in the same pieces.
            print(line, file=file)
        code = node.cli("enqueue --jsonl jobs.json").returncode
        yield f"enqueue an array of {count} MB on one line", f"exit {code}; {node.counts(queue)}"


def deleted_dependents(node: Node) -> Results:
    queue = new_queue()
    last = node.enqueue(queue, schedule_in_ms=DAY_MS)
    for rule in "run", "cancel":
        last = node.enqueue(queue, after=[last], if_failed=rule)
    node.wait_for_tick()
    step = node.call("POST", "/v1/jobs/delete", where={"queue": queue, "state": "scheduled"})
    while step["more"]:
        step = node.call("POST", "/v1/jobs/delete", next=step["next"])
    yield "delete a scheduled job, its cleanup and the cleanup's dependent", node.counts(queue)


def colored_result(node: Node) -> Results:
    queue = new_queue()
    job_id = node.enqueue(queue)
    node.cli(f"work --queue {queue} --max-jobs 1 --exec \"printf '\\033[1mdone'\"", check=True)
    yield "wait for a colored result, in a pipe", ascii(node.cli(f"wait {job_id}", check=True).stdout)
    reader, terminal = pty.openpty()
    tty.setraw(terminal)
    subprocess.run(["kathikon", "wait", job_id], env=node.environment, stdout=terminal, timeout=5 * HANG_S, check=True)
    os.write(terminal, b"\n")
    with open(reader, encoding="ascii") as screen:
        yield "wait for a colored result, on a terminal", ascii(screen.readline().rstrip())
    os.close(terminal)


def wider_permission(node: Node) -> Results:
    queue, session = new_queue(), new_id()
    node.enqueue(queue)
    headers = {"Authorization": f"Bearer {node.cli(f'user set worker claim:{queue}', check=True).stdout.strip()}"}
    node.status("PUT", f"/v1/sessions/{session}", headers, ttl_ms=DAY_MS)
    node.status("POST", "/v1/jobs/claim", headers, queues=[queue], session=session, number=1, lease_ms=DAY_MS)
    node.cli("user set worker claim:*", check=True)
    status = node.status("POST", f"/v1/sessions/{session}/heartbeat", headers)
    yield "heartbeat after a grant of all queues", f"{status}; {node.counts(queue)}"


def observe(node: Node) -> Results:
    for part in (long_line, deleted_dependents, colored_result, wider_permission):
        yield from part(node)
