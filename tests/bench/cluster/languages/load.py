"""Usage: load.py enqueue|work JOBS. Prints CPU microseconds per job, and jobs per second."""
import sys
import threading
import time

from kathikon import Client, NewJob, Worker, task

count = int(sys.argv[2])
left = iter(range(count - 1))
done = threading.Event()


@task("bench", queue="bench-python")
def bench() -> None:
    if next(left, None) is None:
        done.set()


client = Client()
client.request("GET", "/v1")
cpu, begun = time.process_time(), time.monotonic()
if sys.argv[1] == "enqueue":
    for _ in range(count):
        client.enqueue(NewJob("bench", {"n": 1}).with_options(queue="bench"))
    seconds = time.monotonic() - begun
else:
    with Worker(client):
        done.wait()
        seconds = time.monotonic() - begun
print((time.process_time() - cpu) * 1e6 / count, count / seconds)
