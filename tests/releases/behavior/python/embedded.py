"""An embedded worker with more overdue handlers than slots. The handlers then return."""
import threading
from contextlib import suppress
from pathlib import Path
from time import sleep

from kathikon import Client, JobFailed, Worker, task

may_return, health, errors = threading.Event(), Path("health"), []
overdue = task("overdue", queue="embedded", time_limit=0.1, max_attempts=1)(lambda: may_return.wait())
later = task("later", queue="embedded")(lambda: None)

with Worker(concurrency=1, health_file=health, on_error=lambda error, job: job or errors.append(error)):
    for job in overdue.enqueue(), overdue.enqueue():
        with suppress(JobFailed):
            job.result()
    may_return.set()
    job = later.enqueue()
    while health.exists() and not (errors and Client().get(job.id)["state"] == "completed"):
        sleep(0.1)
print(f"embedded worker, job after overdue handlers: {Client().get(job.id)['state']}; worker errors={len(errors)}")
