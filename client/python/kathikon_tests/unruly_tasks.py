"""Tasks that misbehave, or that depend on how the worker treats its process."""
import asyncio
import atexit
import logging
import sys
import time
import weakref
from contextvars import ContextVar
from datetime import datetime

from kathikon import current, task

OPTIONS = {"queue": "unruly", "max_attempts": 1, "lease": 3600}


class Unprintable(Exception):
    def __str__(self):
        sys.exit(3)

    def __len__(self):
        return 0  # bool() of this exception is False


ERRORS = {error.__name__: error for error in (SystemExit, KeyboardInterrupt, asyncio.CancelledError, Unprintable)}


@task("raise", backoff=lambda attempt: sys.exit(4), **OPTIONS)
def throw(name):
    raise ERRORS[name]


@task("raise.async", **OPTIONS)
async def throw_async(name):
    throw(name)


@task("raise.subtask", **OPTIONS)
async def throw_in_subtask(name):
    await asyncio.create_task(throw_async(name))


@task("raise.process", process=True, **OPTIONS)
def throw_in_process(name):
    throw(name)


tenant = ContextVar("tenant", default="unset")
tenant.set("set on import")


@task("tenant", **OPTIONS)
def switch_tenant(name):
    previous = tenant.get()
    tenant.set(name)
    return previous


@task("tenant.process", process=True, **OPTIONS)
def switch_tenant_in_process(name):
    return switch_tenant(name)


class Document:
    pass


documents = weakref.WeakSet()


@task("hoard", **OPTIONS)
def hoard():
    document = Document()
    documents.add(document)
    raise ValueError("the document is a local variable of this traceback")


@task("hoard.async", **OPTIONS)
async def hoard_async():
    hoard()


@task("clock", **OPTIONS)
async def clock():
    return datetime.now()


@task("add", **OPTIONS)
def add(a, b):
    return a + b


@task("speak", process=True, **OPTIONS)
def speak():
    print("printed", end=" ")
    logging.getLogger("shop").info("logged")
    atexit.register(print, "exit handler")


@task("checkpoint", **OPTIONS)
def checkpoint():
    current().progress(1)
    while not current().stopping:
        time.sleep(0.01)
    return ["saved", current().stop_reason]


@task("checkpoint.process", process=True, **OPTIONS)
def checkpoint_in_process():
    return checkpoint()


@task("lock", **OPTIONS)
def lock(pause):
    """Never checks whether it should stop."""
    try:
        current().progress(1)
        while True:
            time.sleep(pause)
    finally:
        print(f"unlocked {current().worker} at {current().stop_reason}")


@task("lock.process", process=True, **OPTIONS)
def lock_in_process(pause):
    lock(pause)
