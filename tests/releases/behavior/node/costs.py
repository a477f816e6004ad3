"""The commits that bulk operations take. The exact counts go to standard error."""
import sys

from node import ORDERED, new_id, new_queue

JOBS = 1000


def rounded(commits):
    """Returns a count that does not depend on timing. Ticks add a few commits, and concurrent calls do not always share a commit."""
    if commits < 100:
        return "fewer than 100"
    return "100 to 500" if commits <= 500 else f"about {round(commits, -3):,}"


def by_filter(node, action, **body):
    for _ in range(JOBS):
        response = node.call("POST", f"/v1/jobs/{action}", **body)
        if not response["more"]:
            return
        body = {"next": response["next"]}
    raise RuntimeError(f"the bulk {action} does not finish")


def observe(node):
    for kind, options in (("unordered", {"group": "tenant"}), ("ordered", ORDERED)):
        old, new = new_queue(), new_queue()
        ids = [new_id() for _ in range(JOBS)]
        jobs = [{"id": job_id, "worker": "task", "queue": old, **options} for job_id in ids]
        for name, queue, operation in (
                ("HTTP enqueue", old, lambda: node.call("POST", "/v1/jobs/enqueue", jobs=jobs)),
                ("kathikon group move", new, lambda: node.cli(f"group move {old} tenant {new} --yes", check=True)),
                ("kathikon group cancel", new, lambda: node.cli(f"group cancel {new} tenant --yes", check=True)),
                ("HTTP retry by filter", new, lambda: by_filter(node, "retry", where={"state": "cancelled", "queue": new}))):
            before = node.metric("batches_total")
            operation()
            commits = node.metric("batches_total") - before
            case = f"{JOBS} {kind} jobs, {name}"
            print(f"{case}: exactly {commits} commits", file=sys.stderr)
            yield case, f"{rounded(commits)} commits"
            yield f"{case}, effect", node.counts(queue)
        rows = node.call("GET", f"/v1/jobs?state=available&queue={new}&limit={JOBS}")["jobs"]
        yield f"{JOBS} {kind} jobs, final order", "kept" if [row["id"] for row in rows] == ids else "changed"
