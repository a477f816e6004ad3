"""A job while a worker of this process holds it: what its handler can ask and say."""
from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Any

from .errors import Stopped
from .http1 import now
from .results import Pages, Results

FACTS = "id", "worker", "queue", "attempt", "max_attempts", "tags", "batch", "args", "meta"


async def _no_pages(on_loop: bool, cursor: Any) -> dict[str, Any]:
    raise RuntimeError("before() needs a cluster; kathikon.testing.node() starts one")


class Attempt:
    """One try of a job.

    stop_reason: None, or why the handler should stop: "cancelled" by somebody, "lost" to another worker, "time limit", "shutdown".
    """

    def __init__(self, job: Mapping[str, Any], say: Callable[[int, str], None], pages: Pages = _no_pages) -> None:
        self.id: str = job["id"]
        self.worker: str = job["worker"]
        self.queue: str = job["queue"]
        self.attempt: int = job["attempt"]
        self.max_attempts: int = job["max_attempts"]
        self.tags: list[str] = job["tags"]
        self.batch: str | None = job.get("batch")
        self.args: Any = job.get("args")
        self.meta: Any = job.get("meta")
        self.trace: str | None = job.get("trace")  # where it was sent from, as OpenTelemetry writes it
        self.stop_reason: str | None = None
        self.pages = pages  # of what came before
        self._say = say
        self._lock = threading.Lock()
        self._ends: list[Callable[[], object]] = []

    def facts(self) -> dict[str, Any]:
        """All that another process has to know to make the same."""
        return {name: getattr(self, name) for name in FACTS}

    def check(self) -> None:
        """Raises `Stopped` if the handler should stop. The handler may tidy up, and lets the exception pass."""
        if self.stop_reason is not None:
            raise Stopped(self.stop_reason)

    def progress(self, percent: int, note: str = "") -> None:
        """Tells people who look at the job how far it is. This never raises an error: the next call says it again."""
        self._say(percent, note)

    def before(self, partial: bool = False) -> Results:
        """What came before this job: the jobs of the batch that it follows, or those in its option `after`. If some are missing, iterating
        raises ResultsGone, unless `partial` is true. In an async handler use before_async() and `async for`."""
        return Results(self.pages, now(self.pages(False, None)), partial)

    async def before_async(self, partial: bool = False) -> Results:
        return Results(self.pages, await self.pages(True, None), partial)

    def stop(self, reason: str) -> None:
        """Tells the handler to stop. `lost` comes after all others, since nothing that it says counts any more."""
        with self._lock:
            if self.stop_reason is not None and reason != "lost":
                return
            self.stop_reason = reason
            ends, self._ends = self._ends, []
        for end in ends:
            end()

    def when_stopped(self, end: Callable[[], object]) -> None:
        """Has `end` called once the handler should stop, at once if that is so already."""
        with self._lock:
            if self.stop_reason is None:
                self._ends.append(end)
                return
        end()


running: ContextVar[Attempt] = ContextVar("kathikon.attempt")


def current() -> Attempt:
    """The job that this handler works on. Outside of a handler this raises LookupError."""
    try:
        return running.get()
    except LookupError:
        raise LookupError("current() must be called from a job handler") from None
