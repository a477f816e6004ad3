"""Django integration for workers, which run outside Django's request cycle."""
from __future__ import annotations

import asyncio
import functools
import importlib
import os
import sys
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, suppress
from importlib.util import find_spec
from typing import Any

from .._base.logs import log
from .._handler.attempt import Attempt


@functools.cache
def is_used() -> bool:
    return bool(os.environ.get("DJANGO_SETTINGS_MODULE")) and find_spec("django") is not None


def set_up() -> None:
    """Initialize Django if the application uses it. Call this before importing any models."""
    if is_used():
        importlib.import_module("django").setup()


@contextmanager
def for_each_job(job: Attempt) -> Iterator[None]:
    """Close stale database connections before and after each job, as Django does for each request."""
    if not is_used():
        yield
        return
    database = importlib.import_module("django.db")
    database.close_old_connections()
    try:
        yield
    finally:
        database.close_old_connections()


def has_async_queries() -> bool:
    """Return whether the application has set up Django 3.2 or later. This function is internal."""
    is_set_up = "django.db" in sys.modules and importlib.import_module("django.conf").settings.configured
    return bool(is_set_up and sys.modules["django"].VERSION >= (3, 2))


def isolated(handler: Coroutine[Any, Any, Any]) -> Coroutine[Any, Any, Any]:
    """Return a coroutine that runs an async handler with separate database connections, if the application uses Django 3.2 or later."""
    return _with_connections(handler) if has_async_queries() else handler


async def _with_connections(handler: Coroutine[Any, Any, Any]) -> Any:
    """Give the handler's queries a separate thread, as Django does for an async request, and then close its connections.

    By default, all coroutines share one thread. Closing that thread's connections would break the cursors of other jobs.
    """
    sync = importlib.import_module("asgiref.sync")
    async with sync.ThreadSensitiveContext():
        try:
            return await handler
        finally:
            closing = asyncio.ensure_future(sync.sync_to_async(importlib.import_module("django.db").connections.close_all)())
            while not closing.done():  # neither a stop nor an error may replace the handler's outcome
                with suppress(asyncio.CancelledError):
                    await asyncio.wait([closing])
            if not closing.cancelled() and closing.exception():
                log.warning("cannot close a job's database connections: %s", closing.exception())
