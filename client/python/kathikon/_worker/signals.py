"""Catches the shutdown signals in one process, without affecting its forks.

A fork inherits signal handlers and the wakeup file descriptor. A child that kept them would survive the SIGTERM that
multiprocessing uses to terminate it. It would also forward that signal to the worker, which would shut down. Each fork
therefore restores the previous handlers. The signals are blocked until then, because the parent can send one before the
child starts running.
"""
from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

COPY_TIME = 0.25  # npm forwards its copy of a signal within this many seconds

_previous: dict[signal.Signals, Any] = {}  # the handlers that caught() has replaced
_forking = threading.local()  # `mask` is the thread's signal mask before the fork


@contextmanager
def caught(wakeup_fd: int = -1) -> Iterator[None]:
    """Catch SIGTERM, SIGINT and SIGHUP, and write their numbers to `wakeup_fd`. Call only from the main thread."""
    numbers = [signal.SIGTERM, signal.SIGINT]
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # keep ignoring SIGHUP under nohup
        numbers.append(signal.SIGHUP)
    for number in numbers:
        _previous[number] = signal.signal(number, _do_nothing) or signal.SIG_DFL  # None means that C code installed the handler
    previous_fd = signal.set_wakeup_fd(wakeup_fd, warn_on_full_buffer=False)
    try:
        yield
    finally:
        _restore(previous_fd)


def without_copies(numbers: bytes, first_at: dict[int, float]) -> Iterator[int]:
    """Yield the signals, except the copy that npm forwards when its process group is signaled. `first_at` starts empty."""
    for number in numbers:
        if number not in first_at:
            first_at[number] = time.monotonic()
        elif "npm_lifecycle_event" in os.environ and time.monotonic() < first_at[number] + COPY_TIME:
            continue
        yield number


def _do_nothing(number: int, frame: FrameType | None) -> None:
    """Ignore a signal. Unlike SIG_IGN, a handler is not inherited by programs that a task executes."""


def _restore(wakeup_fd: int) -> None:
    signal.set_wakeup_fd(wakeup_fd)
    while _previous:
        number, handler = _previous.popitem()
        if signal.getsignal(number) is _do_nothing:  # keep a handler that the application installed later
            signal.signal(number, handler)


def _block() -> None:
    if _previous:
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, list(_previous))


def _unblock() -> None:
    mask = vars(_forking).pop("mask", None)
    if mask is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_child() -> None:
    if _previous:
        _restore(-1)
    _unblock()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_reset_child)
