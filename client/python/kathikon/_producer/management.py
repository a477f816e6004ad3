"""The client's methods that declare, inspect and manage queues, schedules and sets of jobs."""
from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import quote

from .._base.arguments import checks_names
from .._transport.routing import checked
from .._transport.transport import Transport
from ..errors import NotFound
from .declaration import Change, Cron, QueueSettings, queue_body, schedule_body
from .selection import ANY, STATES, Selection, nonempty, rows


def _path(kind: str, name: str, verb: str = "") -> str:
    return f"/v1/{kind}/{quote(nonempty('name', name), '')}{verb}"


class Management:
    """A part of `Client`. Records are dictionaries in the format of the HTTP API."""

    request: Callable[..., Any]
    transport: Transport

    @checks_names
    def declare(self, prefix: str | None = None, *, schedules: Mapping[str, Cron] | None = None,
                queues: Mapping[str, QueueSettings] | None = None, dry_run: bool = False) -> list[Change]:
        """Apply queue settings and schedules, and return the changes. Call this once per deployment.

        Each schedule's name gets the `prefix`, such as "shop.". All other schedules with that prefix are deleted. Pauses
        are kept, and invalid input changes nothing. With `dry_run`, the changes are only returned.
        """
        for schedule in (schedules or {}).values():
            checked(self.transport, schedule.job)
        body = {"prefix": prefix, "dry": dry_run, "queues": {name: queue_body(settings) for name, settings in (queues or {}).items()},
                "schedules": None if schedules is None else {name: schedule_body(schedule) for name, schedule in schedules.items()}}
        return [Change(one["action"], one["kind"], one["name"]) for one in self.request("POST", "/v1/declare", body).get("changes", ())]

    @checks_names
    def jobs(self, *, queue: str = ANY, task: str = ANY, tag: str = ANY, group: str = ANY, batch: str = ANY,
             states: Collection[str] = ANY) -> Selection:
        """Select the jobs that match all the given filters. Raises Invalid if a filter is None or empty."""
        return Selection(self.request, states, queue=queue, task=task, tag=tag, group=group, batch=batch)

    @checks_names
    def find(self, *, unique: str, queue: str = ANY, task: str = ANY) -> dict[str, Any] | None:
        """Return the full record of the job that holds a unique key, or None. `queue` and `task` limit the search."""
        query = {"key": nonempty("unique", unique), "queue": "" if queue is ANY else nonempty("queue", queue)}
        if task is not ANY:
            query["worker"] = nonempty("task", task)
        job: dict[str, Any] | None = self.request("GET", "/v1/unique", query=query)["job"]
        return job

    def queue(self, name: str) -> dict[str, Any]:
        """Return a queue's `counts` by state, `paused` and settings. An unused queue has zero counts and no settings."""
        try:
            return dict(self.request("GET", _path("queues", name)))
        except NotFound:
            return {"name": name, "counts": dict.fromkeys(STATES, 0), "paused": False}

    def queues(self) -> Iterator[dict[str, Any]]:
        """Yield the record of each queue."""
        return rows(self.request, "/v1/queues", whole="true")

    @checks_names
    def pause_queue(self, name: str, *, reason: str = "") -> None:
        """Stop workers from claiming a queue's jobs. Operators see the `reason`."""
        self.request("POST", _path("queues", name, "/pause"), {"reason": reason})

    def resume_queue(self, name: str) -> None:
        """Let workers claim a queue's jobs again."""
        self.request("POST", _path("queues", name, "/resume"))

    def schedules(self) -> Iterator[dict[str, Any]]:
        """Yield the record of each schedule."""
        return rows(self.request, "/v1/schedules")

    def pause_schedule(self, name: str) -> None:
        """Skip a schedule's runs until it is resumed. `name` includes the prefix."""
        self.request("POST", _path("schedules", name, "/pause"))

    def resume_schedule(self, name: str) -> None:
        """Resume a paused schedule."""
        self.request("POST", _path("schedules", name, "/resume"))

    def delete_schedule(self, name: str) -> None:
        """Delete a schedule. Does nothing if the schedule does not exist."""
        with suppress(NotFound):
            self.request("DELETE", _path("schedules", name))

    def workers(self) -> list[dict[str, Any]]:
        """Return each worker's `name`, `host`, `pid`, `queues` and number of `jobs`."""
        queues: dict[str, list[str]] = {}
        for row in rows(self.request, "/v1/sessions/queues"):
            queues.setdefault(row["session"], []).append(row["queue"])
        return [{**worker, "queues": sorted(queues.get(worker["id"], ()))} for worker in rows(self.request, "/v1/sessions")]
