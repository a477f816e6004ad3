"""The handlers. database_driver/jobs.py describes their arguments and effects."""
import asyncio
import time
from contextlib import nullcontext, suppress
from pathlib import Path

from asgiref.sync import sync_to_async
from django.db import connection, transaction
from kathikon import Discard, Invalid, Retry, Snooze, Stopped, current, task

STOPS = "cancel", "lost lease", "outage", "shutdown", "time limit"
POLLS, POLL_SECONDS = 6000, 0.2


def note(name, effect):
    """Records an effect, and returns whether it is the first of its kind."""
    path = Path("effects", name)
    with path.open("a") as file:
        print(effect, file=file)
    return path.read_text().split().count(effect) == 1


def do(name, work):
    if "row" in work:
        note(name, "insert")
        connection.cursor().execute("INSERT INTO invoices (name) VALUES (%s)", [name])
    elif "large" in work:
        note(name, "fetch")
        return "x" * 40_000
    elif work != "nothing":
        note(name, "charge")
    return 1


def step_options(work):
    return {"external": True} if work == "external step" else {}


def step_errors(work):
    return suppress(Invalid) if work == "handled large step" else nullcontext()


def end(event):
    errors = {"fail": OSError("the mail server is down"), "snooze": Snooze(0.001), "retry": Retry(0.001), "discard": Discard("invalid")}
    if event in errors:
        raise errors[event]
    return "x" * 70_000 if event == "large result" else None


def wait_for_stop(job, name, work, event):
    try:
        note(name, "wait")
        for _ in range(POLLS):
            job.check()
            time.sleep(POLL_SECONDS)
    except Stopped:
        note(name, job.stop_reason)
        if "step" in work:
            job.step("undo", lambda: note(name, "refund"))
        if "ignored" not in event:
            raise


async def wait_for_stop_async(job, name, work, event):
    try:
        note(name, "wait")
        await asyncio.sleep(POLLS * POLL_SECONDS)
    except asyncio.CancelledError:
        note(name, job.stop_reason)
        if "step" in work:
            await job.step_async("undo", lambda: note(name, "refund"))
        if "ignored" not in event:
            raise


@task("def")
def handle(name, hook, work, event):
    job, is_first = current(), note(name, "run")
    with transaction.atomic() if hook == "own transaction" else nullcontext():
        if "step" in work:
            with step_errors(work):
                job.step("work", lambda: do(name, work), **step_options(work))
        elif work != "checkpoint":
            do(name, work)
        elif not job.load_checkpoint():
            job.save_checkpoint(do(name, work))
        if is_first:
            return wait_for_stop(job, name, work, event) if event.endswith(STOPS) else end(event)


@task("async")
async def handle_async(name, hook, work, event):
    job, is_first, do_async = current(), note(name, "run"), sync_to_async(do)
    if "step" in work:
        with step_errors(work):
            await job.step_async("work", lambda: do_async(name, work), **step_options(work))
    elif work != "checkpoint":
        await do_async(name, work)
    elif not await job.load_checkpoint_async():
        await job.save_checkpoint_async(await do_async(name, work))
    if is_first:
        return await wait_for_stop_async(job, name, work, event) if event.endswith(STOPS) else end(event)


task("process", process=True)(handle.function)
task("limited process", process=True, time_limit=5)(handle.function)
task("limited def", time_limit=5)(handle.function)
task("limited async", time_limit=5)(handle_async.function)

queries = {"def": [], "async": []}  # the sqlite3 connection of each query


def query(kind):
    """Returns a number that identifies the database connection."""
    connection.cursor().execute("SELECT 1")
    queries[kind].append(connection.connection)
    return queries[kind].index(connection.connection)


@task("def query")
def query_together(together):
    number = query("def")
    for _ in range(POLLS):
        if len(queries["def"]) >= together:
            return number
        time.sleep(POLL_SECONDS)


@task("async query")
async def query_together_async(together=1):
    number = await sync_to_async(query)("async")
    for _ in range(POLLS):
        if len(queries["async"]) >= together:
            return number
        await asyncio.sleep(POLL_SECONDS)


@task("disconnect")
async def disconnect():
    """Closes the connection without Django's knowledge, as a restart of the database does."""
    def close():
        connection.ensure_connection()
        dead = connection.connection
        dead.close()
        wrapper = transaction.get_connection()
        wrapper.is_usable = lambda: wrapper.connection is not dead  # only the SQLite backend lacks this check

    await sync_to_async(close)()
