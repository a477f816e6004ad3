"""Enqueues for the other language and works for it, until a file is there: adds.py QUEUE_OF_MINE QUEUE_OF_THE_OTHER FILE

Prints how many jobs it made once each has ended with the right result, in its first attempt. Then it works on until SIGTERM.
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
