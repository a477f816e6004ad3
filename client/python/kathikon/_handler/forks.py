"""Terminates a process forked by a handler when that process leaves the handler.

After os.fork(), both processes would return into the worker's code. The child must not, because it would commit the
job's transaction, report the job's outcome, or run the other handlers' event loop.
"""
from __future__ import annotations

import os
import signal
import sys
from types import TracebackType
from typing import NoReturn

from .._base import logs


class Boundary:
    """A `with` block that only the creating process can leave. A forked child exits at the end of the block."""

    def __init__(self) -> None:
        self._pid = os.getpid()

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if os.getpid() != self._pid:
            _exit(SystemExit() if error is None else error)


def _exit(error: BaseException) -> NoReturn:
    """Exit as the interpreter would after this exception, but skip the worker's atexit functions."""
    code = 1
    try:
        if not isinstance(error, SystemExit):
            sys.excepthook(type(error), error, error.__traceback__)
        elif error.code is None or isinstance(error.code, int):
            code = (error.code or 0) & 0xFF
        else:
            print(error.code, file=sys.stderr)
        logs.flush()
        if isinstance(error, KeyboardInterrupt):
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            signal.raise_signal(signal.SIGINT)
    finally:
        os._exit(code)
