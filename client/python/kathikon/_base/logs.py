"""The worker's logger, and the output of worker processes."""
from __future__ import annotations

import logging
import math
import sys
import time
import traceback
from contextlib import suppress
from typing import Any

FORMAT = "%(asctime)s %(levelname)s %(name)s: %(message)s"
# The packages through which the worker command imports a module or calls a handler.
PLUMBING = {"kathikon", "__main__", "asyncio", "collections", "concurrent", "contextlib", "importlib", "runpy"}


def _package(module: object) -> str:
    return str(module).partition(".")[0]


class UserCodeFirst(logging.Formatter):
    """The worker command's formatter, which starts a stack trace at the application's code. The exception is unchanged,
    because error trackers group exceptions by their frames.
    """

    def formatException(self, info: Any) -> str:
        kind, error, trace = info
        if trace is None and _package(type(error).__module__) == "kathikon":  # such as mismatched arguments, where no handler ran
            return "".join(traceback.format_exception_only(kind, error)).rstrip()
        first = trace
        while first is not None and _package(first.tb_frame.f_globals.get("__name__")) in PLUMBING:
            first = first.tb_next
        return super().formatException((kind, error, first if first or isinstance(error, (ImportError, SyntaxError)) else trace))


class GuardedLogger(logging.LoggerAdapter):  # type: ignore[type-arg]
    """A logger that never raises. Log filters and handlers are application code, which must not stop a worker."""

    def log(self, level: int, msg: object, *args: object, **kwargs: Any) -> None:
        try:
            self.logger.log(level, msg, *args, stacklevel=2, **kwargs)
        except BaseException:
            with suppress(Exception):
                traceback.print_exc()


log = GuardedLogger(logging.getLogger("kathikon"))
_warned: set[str] = set()


def warn_once(text: str) -> None:
    """Log a warning that is not repeated. A process logs up to 100 different texts."""
    if text not in _warned and len(_warned) < 100:
        _warned.add(text)
        log.warning("%s", text)


class Throttled:
    """Limits how often a recurring message is logged."""

    def __init__(self) -> None:
        self._logged_at: dict[str, float] = {}

    def warn(self, key: str, seconds: float, text: str, *fields: object, level: int = logging.WARNING) -> bool:
        """Log a message at most once per `seconds` for each key. Return whether it was logged."""
        now = time.monotonic()
        if now < self._logged_at.get(key, -math.inf) + seconds:
            return False
        if len(self._logged_at) >= 1000:
            self._logged_at.clear()
        self._logged_at[key] = now
        log.log(level, text, *fields)
        return True


def flush() -> None:
    """Flush the standard streams, before an exit that would lose their buffers."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(AttributeError, OSError, ValueError):  # the stream may be None, broken or closed
            stream.flush()
