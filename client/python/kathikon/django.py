"""Django integration for workers, which run outside Django's request cycle."""
from __future__ import annotations

import functools
import importlib
import os
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec

from .attempt import Attempt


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
