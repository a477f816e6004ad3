"""Paginated job outcomes: a job's upstream results, or the results of a batch."""
from __future__ import annotations

import base64
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from .._transport.http1 import now
from .._transport.transport import Transport
from ..errors import ResultDropped, ResultsGone

DROPPED = "kathikon_dropped_result"  # the only key of the marker that replaces a result
PAGE = 1000  # jobs per page; a node returns fewer if the results are large

# Fetches the page at a cursor (None for the first page). The flag is true if the caller runs on an event loop.
Pages = Callable[[bool, Any], Coroutine[Any, Any, dict[str, Any]]]


@dataclass(frozen=True)
class Outcome:
    """A job's outcome. `result` is the handler's return value. `error` is the last error of a job that did not
    complete. `args` are the job's arguments. Reading `result` raises ResultDropped if the result could not be stored.
    """

    id: str
    worker: str
    state: str
    result: Any
    error: str | None
    args: Any = field(default=None, compare=False)


class _WithoutResult(Outcome):
    """The outcome of a job whose result was dropped."""

    def __getattribute__(self, name: str) -> Any:
        return result_of(vars(self)) if name == "result" else super().__getattribute__(name)

    def __repr__(self) -> str:
        return repr(Outcome(**vars(self)))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Outcome) and vars(self) == vars(other)

    def __hash__(self) -> int:
        return hash(self.id)


class Results:
    """An iterable of `Outcome` objects that fetches pages on demand. In async code, use `async for`.

    state: the batch's state, such as "succeeded" or "failed". None if the jobs are not a batch.
    counts: the batch's record, with the counts `completed`, `cancelled` and `discarded`. None if the jobs are not a
    batch.
    gone: the number of missing jobs. It is final only after iteration ends.
    """

    def __init__(self, pages: Pages, first: dict[str, Any], partial: bool) -> None:
        self.counts: dict[str, Any] | None = first.get("batch")
        self.state: str | None = self.counts and self.counts["state"]
        self.gone: int = first["gone"]
        self._pages, self._first, self._partial = pages, first, partial

    def __iter__(self) -> Iterator[Outcome]:
        page: dict[str, Any] | None = self._first
        while page is not None:
            yield from self._outcomes(page)
            page = None if page["cursor"] is None else now(self._pages(False, page["cursor"]))

    async def __aiter__(self) -> AsyncIterator[Outcome]:
        page: dict[str, Any] | None = self._first
        while page is not None:
            for one in self._outcomes(page):
                yield one
            page = None if page["cursor"] is None else await self._pages(True, page["cursor"])

    def _outcomes(self, page: dict[str, Any]) -> Iterator[Outcome]:
        # Check for missing jobs only on the first and last pages. On other pages, the count of missing jobs includes
        # jobs that an earlier page returned and that were removed afterward.
        if page is self._first or page["cursor"] is None:
            self.gone = page["gone"]
            if not self._partial and page["kind"] == "nothing":
                raise ResultsGone("this job has no upstream results, or its batch was removed")
            if not self._partial and self.gone > 0:
                raise ResultsGone(f"missing jobs: {self.gone}. They were removed, are running again, or are in queues that you may not inspect or claim from; "
                                  "pass partial=True to get the others")
        return map(_outcome, page["jobs"])


def pages_of(transport: Transport, path: str) -> Pages:
    """Return a function that fetches the pages of the results at `path`."""
    async def pages(on_loop: bool, cursor: Any) -> dict[str, Any]:
        pool = await transport.streams() if on_loop else transport.blocking
        query = {"limit": PAGE} if cursor is None else {"limit": PAGE, "cursor": cursor}
        page: dict[str, Any] = await transport.ask(pool, "GET", path, query=query)
        return page
    return pages


def before(transport: Transport, id: str) -> Pages:
    """Return a function that fetches pages of a job's upstream results."""
    return pages_of(transport, f"/v1/jobs/{quote(id, '')}/before")


def _outcome(job: Mapping[str, Any]) -> Outcome:
    error = job["errors"][-1]["reason"] if job["errors"] and job["state"] != "completed" else None
    kind = _WithoutResult if is_dropped(job.get("result")) else Outcome
    return kind(job["id"], job["worker"], job["state"], payload(job, "result"), error, payload(job, "args"))


def is_dropped(result: object) -> bool:
    return isinstance(result, dict) and len(result) == 1 and isinstance(result.get(DROPPED), str)


def result_of(job: Mapping[str, Any]) -> Any:
    """Return a completed job's result, or raise ResultDropped."""
    if is_dropped(result := payload(job, "result")):
        raise ResultDropped(f"job {job['id']} has completed, but its result was dropped: {result[DROPPED]}")
    return result


def payload(job: Mapping[str, Any], name: str) -> Any:
    """Return a job's `args`, `result` or `meta` as decoded JSON, a string, bytes or None."""
    if name in job:
        return job[name]
    if f"{name}_base64" in job:
        return base64.b64decode(job[f"{name}_base64"])
    return job.get(f"{name}_text")
