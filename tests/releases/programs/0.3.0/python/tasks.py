"""The tasks of a program written for release 0.3.0."""
import asyncio
import os
import time
from datetime import timedelta

from kathikon import Discard, Retry, Snooze, current, task

snoozed = set()


@task("add", queue="work")
def add(a: int, b: int = 1) -> int:
    return a + b


@task("add.async", queue="work", time_limit=timedelta(hours=1))
async def add_async(a, b):
    await asyncio.sleep(0)
    return a + b


@task("pid", queue="work", process=True)
def pid():
    return os.getpid()


@task("describe", queue="work")
def describe():
    job = current()
    job.progress(40, "page 4 of 10")
    job.check()
    return [job.id, job.worker, job.queue, job.attempt, job.max_attempts, job.tags, job.meta, job.batch, job.stop_reason]


@task("stumble", queue="work", backoff=[0], discard_on=(KeyError,))
def stumble(how):
    job = current()
    if how == "snooze" and job.id not in snoozed:
        snoozed.add(job.id)
        raise Snooze(0.01)
    if how == "retry" and job.attempt == 1:
        raise Retry("busy", after=0)
    if how == "raise" and job.attempt == 1:
        raise RuntimeError("broken")
    if how == "discard":
        raise Discard("no such user")
    if how == "key":
        raise KeyError("missing")
    return job.attempt


@task("total", queue="work")
def total():
    return sum(one.result for one in current().before() if one.error is None)


@task("forever", queue="work")
def forever():
    while True:
        current().check()
        time.sleep(0.01)
