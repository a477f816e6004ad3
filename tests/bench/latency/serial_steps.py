#!/usr/bin/python3 -B
"""Counts the disk syncs and round trips for which each operation waits in a row. See ../README.md."""
import argparse
import asyncio
import contextlib
import random
import uuid
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from statistics import median
from time import monotonic

from nodes import print_table
from slow_cluster import SlowCluster

# The slow step of each column, and the number of other jobs that are enqueued per step.
COLUMNS = {"Syncs": ("sync", 0), "Syncs under load": ("sync", 8), "Round trips between nodes": ("peer", 0),
           "The same under load": ("peer", 8), "Round trips to the client": ("client", 0)}
TOLERANCE = 0.3
TRIES = 3


def new_name():
    return uuid.uuid4().hex


def job(queue="default", seconds=0, **options):
    return {"worker": "sleep", "queue": queue, "args": {"sent": monotonic(), "seconds": seconds}, **options}


async def duration(cluster, operation, count=13, quiet_s=0):
    """Returns the median duration of operation(), which starts at a random moment within a step."""
    durations = []
    for _ in range(count):
        await asyncio.sleep(quiet_s + random.random() * cluster.step_s)
        start = monotonic()
        await operation()
        durations.append(monotonic() - start)
    return median(durations)


async def produce(cluster, queue, per_step, count):
    for _ in range(count):
        await asyncio.sleep(random.expovariate(per_step / cluster.step_s))
        cluster.spawn(cluster.call("POST", "/v1/jobs", job(queue)))


@contextlib.asynccontextmanager
async def worker(cluster, slots=4):
    """Yields a new queue with an idle worker, and a function that returns the times of the next finished job."""
    queue = new_name()
    async with cluster.driver("work", queue, slots) as next_run:
        await cluster.call("POST", "/v1/jobs", job(queue))
        await next_run()
        await asyncio.sleep(3 * cluster.step_s)
        yield queue, next_run


async def enqueue(cluster, node=0):
    return await duration(cluster, lambda: cluster.call("POST", "/v1/jobs", job(), node))


async def package_enqueue(cluster, clients=1, callers=1, addresses=1):
    async with cluster.driver("enqueue", clients, callers, cluster.step_s, addresses=addresses) as next_client:
        return max([median(await next_client()) for _ in range(clients)])


async def read(cluster):
    added = await cluster.call("POST", "/v1/jobs", job())
    return await duration(cluster, lambda: cluster.call("GET", f"/v1/jobs/{added['id']}"))


async def lone_start(cluster):
    async with worker(cluster) as (queue, next_run):
        return await duration(cluster, lambda: asyncio.gather(cluster.call("POST", "/v1/jobs", job(queue)), next_run()),
                              quiet_s=1.2 * cluster.step_s)


async def steady_start(cluster):
    async with worker(cluster, 16) as (queue, next_run):
        await produce(cluster, queue, 2, 60)
        runs = [await next_run() for _ in range(60)]
    return median(run["start"] - run["sent"] for run in runs)


async def result(cluster):
    async def run_job():
        added = await cluster.call("POST", "/v1/jobs", job(queue))
        await cluster.call("GET", f"/v1/jobs/{added['id']}?wait_ms=9000")

    async with worker(cluster) as (queue, _):
        return await duration(cluster, run_job)


async def gap(cluster, next_run, jobs, at_once):
    """Returns the median time from the end of a job to the start of the job that takes its place."""
    await cluster.call("POST", "/v1/jobs/enqueue", {"jobs": jobs})
    runs = [await next_run() for _ in jobs]
    starts, ends = (sorted(run[key] for run in runs) for key in ("start", "end"))
    return median(start - end for start, end in zip(starts[at_once:], ends))


async def empty_slot(cluster, slots):
    async with worker(cluster, slots) as (queue, next_run):
        return await gap(cluster, next_run, [job(queue, random.uniform(0, 2 * cluster.step_s)) for _ in range(15 * slots)], slots)


async def one_at_a_time(cluster, is_chain=False, executing_max=0, **options):
    async with worker(cluster) as (queue, next_run):
        await cluster.call("PATCH", f"/v1/queues/{queue}", {"executing_max": executing_max})
        jobs = [job(queue, cluster.step_s / 4, id=new_name(), **options) for _ in range(12)]
        if is_chain:
            for upstream, dependent in zip(jobs, jobs[1:]):
                dependent["after"] = [upstream["id"]]
        return await gap(cluster, next_run, jobs, 1)


async def resume(cluster):
    queue = new_name()
    await cluster.call("POST", "/v1/jobs/enqueue", {"jobs": [job(queue)] * 32})
    await cluster.call("POST", f"/v1/queues/{queue}/pause", {})
    claim = {"queues": [queue], "wait_ms": 30000, "lease_ms": 900000}
    claims = asyncio.gather(*(cluster.call("POST", "/v1/jobs/claim", claim) for _ in range(32)))
    return await duration(cluster, lambda: asyncio.gather(claims, cluster.call("POST", f"/v1/queues/{queue}/resume", {})), 1,
                          quiet_s=6 * cluster.step_s)


async def sqs_queue(cluster):
    queue = new_name()
    await cluster.sqs("CreateQueue", queue, QueueName=queue)
    await cluster.sqs("SendMessageBatch", queue, Entries=[{"Id": str(number), "MessageBody": "x"} for number in range(10)])
    return queue


async def sqs_call(cluster, action, count=9, quiet_s=0, **parameters):
    queue = await sqs_queue(cluster)
    return await duration(cluster, lambda: cluster.sqs(action, queue, **parameters), count, quiet_s)


async def sqs_fifo_send(cluster):
    queue = new_name() + ".fifo"
    await cluster.sqs("CreateQueue", queue, QueueName=queue, Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true"})
    return await duration(cluster, lambda: cluster.sqs("SendMessage", queue, MessageBody=new_name(), MessageGroupId="a"))


async def sqs_delete(cluster):
    queue = await sqs_queue(cluster)
    messages = (await cluster.sqs("ReceiveMessage", queue, MaxNumberOfMessages=10))["Messages"]
    return await duration(cluster, lambda: cluster.sqs("DeleteMessage", queue, ReceiptHandle=messages.pop()["ReceiptHandle"]), 10)


# The log has one write in flight, so under load a command also waits for the rest of the previous sync.
ONE_COMMIT = (1, 1.5, 1, 1, 1)
BACK_TO_BACK = (1, 2, 1, 1, 1)
# The measurement of each row, and its target in each column.
ROWS = {
    "Enqueue": (enqueue, ONE_COMMIT),
    "Enqueue through a follower in another zone": (partial(enqueue, node=1), (1, 1.5, 3, 3, 1)),
    "Enqueue, slowest of 6 clients with 3 addresses": (partial(package_enqueue, clients=6, addresses=3), (2, 2, 1, 1, 1)),
    "Enqueue, client with 16 callers": (partial(package_enqueue, callers=16), (1.5, 1.5, 1, 1, 1)),
    "Read": (read, ONE_COMMIT),
    "Enqueue to start, lone job": (lone_start, ONE_COMMIT),
    "Enqueue to start, steady arrivals": (steady_start, (2, 2, 1, 1, 1)),
    "Enqueue to result": (result, (3, 4, 2, 2, 2)),
    "Empty slot, concurrency 1": (partial(empty_slot, slots=1), (2, 2, 1, 1, 1)),
    "Empty slot, concurrency 4": (partial(empty_slot, slots=4), (1.5, 1.5, 1, 1, 1)),
    "Next job of an ordered group": (partial(one_at_a_time, group="a", group_ordered=True), BACK_TO_BACK),
    "Next job of a limited queue": (partial(one_at_a_time, executing_max=1), BACK_TO_BACK),
    "Next job of a chain": (partial(one_at_a_time, is_chain=True), BACK_TO_BACK),
    "Resuming a queue with 32 waiting workers": (resume, (2, 4, 2, 2, 1)),
    "SQS send": (partial(sqs_call, action="SendMessage", MessageBody="x"), ONE_COMMIT),
    "SQS send after a quiet second": (partial(sqs_call, action="SendMessage", count=5, quiet_s=1.1, MessageBody="x"), ONE_COMMIT),
    "SQS send, FIFO": (sqs_fifo_send, ONE_COMMIT),
    "SQS receive": (partial(sqs_call, action="ReceiveMessage", VisibilityTimeout=900), ONE_COMMIT),
    "SQS delete": (sqs_delete, ONE_COMMIT),
}


async def measure_cell(cluster, row, column):
    measure, targets = ROWS[row]
    counts = []
    for _ in range(TRIES):  # A busy machine only adds time.
        counts.append(await measure(cluster) / cluster.step_s)
        if counts[-1] <= targets[column] + TOLERANCE:
            return f"{counts[-1]:.1f}"
    return f"**{min(counts):.1f}** (target: {targets[column]})"


def measure_column(rows, step_s, column):
    slow_step, load = list(COLUMNS.values())[column]

    async def measure(cluster):
        await cluster.start()
        if load:
            cluster.spawn(produce(cluster, "default", load, 1_000_000))
        return [await measure_cell(cluster, row, column) for row in rows]

    with contextlib.ExitStack() as stack:
        return asyncio.run(measure(SlowCluster(stack, slow_step, step_s)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="*", default=[""], help="measure only the rows that contain one of these words")
    parser.add_argument("--step-ms", type=int, default=100, help="the duration of the slow step; raise it on a busy machine")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(word in row for word in options.words)]
    if not rows:
        parser.error("no row contains one of these words")
    with ProcessPoolExecutor(len(COLUMNS)) as pool:
        columns = pool.map(partial(measure_column, rows, options.step_ms / 1000), range(len(COLUMNS)))
        print_table(["Operation", *COLUMNS], zip(rows, *columns))


if __name__ == "__main__":
    main()
