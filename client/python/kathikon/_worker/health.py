"""A worker's health file, whose existence and age a liveness or readiness probe can check."""
from __future__ import annotations

import asyncio
import os
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from .._base.logs import warn_once
from ..errors import Invalid

INTERVAL = 2.0  # seconds between touches


class HealthFile:
    """Removes the file of an earlier run. Raises Invalid if the path is unusable."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._path = Path(path).absolute()  # a handler may change the working directory
        try:
            if self._path.exists() and not self._path.is_file():
                raise Invalid(f"cannot use {self._path} as the health file: it is not a regular file", field="health_file")
            self._path.unlink(missing_ok=True)
            tempfile.TemporaryFile(dir=self._path.parent).close()
        except OSError as error:
            raise Invalid(f"cannot use {self._path} as the health file: {error.strerror}", field="health_file") from None

    async def maintain(self, ready: asyncio.Event, is_healthy: Callable[[], bool]) -> None:
        """Create the file once the worker is ready, and touch it while the worker is healthy. Remove it on cancellation."""
        await ready.wait()
        try:
            while True:
                if is_healthy():
                    self._touch()
                await asyncio.sleep(INTERVAL)
        finally:
            with suppress(OSError):
                self._path.unlink()

    def _touch(self) -> None:
        try:
            self._path.touch()
        except OSError as error:
            warn_once(f"cannot touch the health file: {error}")
