"""Enqueues jobs for another language and runs its own jobs, until FILE exists.

    adds.py OWN_QUEUE OTHER_QUEUE FILE

Prints the number of enqueued jobs once all have completed correctly on their first attempt. Then keeps working until SIGTERM.
"""
import os
import sys
import threading
import time

from kathikon import Client, NewJob, Worker, task


@task("add", queue=sys.argv[1])
def add(n: int) -> int:
    return n + 1


client = Client()


def produce():
    made = []
    while not os.path.exists(sys.argv[3]):
        time.sleep(0.01)
        made.append(client.enqueue(NewJob("add", {"n": len(made)}).with_options(queue=sys.argv[2])).id)
    for n, id in enumerate(made):
        assert client.result(id) == n + 1
        job = client.get(id)
        assert (job["attempts"], job["errors"]) == (1, []), job
    print(len(made), flush=True)


threading.Thread(target=produce, daemon=True).start()
Worker(client, concurrency=8).run()
