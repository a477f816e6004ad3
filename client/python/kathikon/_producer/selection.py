"""Lists, counts and changes the jobs that match a filter."""
from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from .._handler.results import PAGE
from ..errors import Invalid, NotFound

WAITING = ("scheduled", "retryable", "available")
FINAL = ("completed", "discarded", "cancelled")
STATES = (*WAITING, "executing", *FINAL)  # in the order in which jobs advance, so that a scan follows them
ANY: Any = object()  # an omitted filter; None is rejected, because a missing value must not select all jobs


@dataclass(frozen=True)
class BulkResult:
    """The numbers of jobs that a bulk action changed and could not change. `reason` explains the first failure."""

    done: int
    refused: int
    reason: str | None
    given_up: int = 0  # stopped jobs that will no longer resume
    resumed: int = 0  # stopped jobs that a retry resumed directly
    stopped: int = 0  # retried jobs that stopped again
    expired: int = 0  # retried jobs that had expired


def rows(request: Callable[..., Any], path: str, **query: Any) -> Iterator[dict[str, Any]]:
    """Yield the rows of a list, one page at a time."""
    while True:
        page = request("GET", path, query={"limit": PAGE, **query})
        yield from page[path.rpartition("/")[2]]
        if page["cursor"] is None:
            return
        query["cursor"] = page["cursor"]


def nonempty(name: str, value: Any) -> str:
    if not isinstance(value, str) or not value:
        raise Invalid(f"{name}: expected a non-empty string, not {value!r}", field=name)
    return value


class Selection:
    """The jobs that match the filters of `Client.jobs()`. Iteration yields their records without arguments and results.

    The bulk actions raise Invalid if there is no filter.
    """

    def __init__(self, request: Callable[..., Any], states: Collection[str], **filters: str) -> None:
        """Internal to `Client.jobs()`."""
        if states is not ANY and not (isinstance(states, Collection) and states and set(states) <= set(STATES)):
            raise Invalid(f"states: expected a list with some of {', '.join(STATES)}, not {states!r}", field="states")
        self._request = request
        self._states = [state for state in STATES if states is not ANY and state in states]
        self._where = {name: nonempty(name, value) for name, value in filters.items() if value is not ANY}
        self._if_unused = suppress(NotFound) if "queue" in self._where else suppress()

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return self._list()

    def __bool__(self) -> bool:
        """Return whether any job matches."""
        return any(self._list(limit=1))

    def full(self) -> Iterator[dict[str, Any]]:
        """Yield the full records, as `Client.get()` returns them. This is slower than plain iteration."""
        return self._list(whole="true")

    def count(self) -> int:
        """Return the number of jobs. The cluster scans them, so prefer `Client.queue()` for a whole queue."""
        return self._run("retry", self._states or STATES, dry=True).done  # a dry cancel would also scan for stopped jobs

    def cancel_all(self) -> BulkResult:
        """Cancel the waiting jobs, give up the stopped jobs, and ask the running jobs to stop."""
        return self._run("cancel", self._states or (*WAITING, "executing"), request=True)

    def retry_all(self) -> BulkResult:
        """Retry the discarded jobs, or the jobs in the selected states."""
        return self._run("retry", self._states or ["discarded"])

    def delete_all(self) -> BulkResult:
        """Delete the finished jobs, or the jobs in the selected states."""
        return self._run("delete", self._states or FINAL)

    def _list(self, **query: Any) -> Iterator[dict[str, Any]]:
        with self._if_unused:
            for state in self._states or STATES:
                yield from rows(self._request, "/v1/jobs", state=state, **self._where, **query)

    def _run(self, action: str, states: Collection[str], **fields: bool) -> BulkResult:
        if not (self._where or self._states or "dry" in fields):
            raise Invalid(f"{action}_all() needs a filter, such as jobs(queue=...)")
        counts = dict.fromkeys(("done", "refused", "given_up", "resumed", "stopped", "expired"), 0)
        reason = None
        with self._if_unused:
            for part in self._responses(action, states, fields):
                counts = {name: count + part.get(name, 0) for name, count in counts.items()}
                if part.get("refused"):
                    reason = reason or part.get("detail")
        return BulkResult(reason=reason, **counts)

    def _responses(self, action: str, states: Collection[str], fields: dict[str, bool]) -> Iterator[dict[str, Any]]:
        """Yield an action's responses. The cluster orders the states of a change."""
        body: dict[str, Any] = {"where": {**self._where, "states": list(states)}, **fields}
        while body:
            # A delete gets its continuation token first, so that a resent request finds the jobs that a failed node has cancelled.
            part = self._request("POST", f"/v1/jobs/{action}", body, {"run_ms": 0} if action == "delete" and "where" in body else None)
            yield part
            body = {"next": part["next"]} if part.get("more") else {}
