"""Jobs as a producer sees them: one to be made, and one that was."""
from __future__ import annotations

import hashlib
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from .settings import milliseconds

if TYPE_CHECKING:
    from .client import Client

R = TypeVar("R")


def new_id() -> str:
    return uuid.uuid4().hex


def id_of_key(key: str) -> str:
    """The id that a node makes of an `Idempotency-Key`: the first 16 bytes of its SHA-256, as a UUIDv8."""
    data = key.encode()
    if not 0 < len(data) <= 255:
        raise ValueError(f"key must be 1 to 255 bytes long, not {len(data)}")
    digest = bytearray(hashlib.sha256(data).digest()[:16])
    digest[6] = digest[6] & 0x0F | 0x80
    digest[8] = digest[8] & 0x3F | 0x80
    return digest.hex()


def at_ms(moment: datetime) -> int:
    if moment.tzinfo is None:
        raise ValueError(f"at: {moment} has no time zone; use an aware datetime, such as datetime.now(timezone.utc)")
    return round(moment.timestamp() * 1000)


def _ids(jobs: Sequence[str | Job[Any] | NewJob[Any]]) -> list[str]:
    if not isinstance(jobs, (str, Job, NewJob)):
        return [job if isinstance(job, str) else job.id for job in jobs]
    raise TypeError("after takes a list of jobs or job ids, not a single value")


@dataclass(frozen=True)
class Options:
    """How a job is done. For an option that is None the settings of the queue count, or those of the cluster.

    delay, at: the job does not run before this time: seconds or a timedelta from now, or a datetime with its zone.
    lease: if the cluster does not hear of a worker for so long, the worker loses the job.
    unique: while a job holds this text, no other job with the same text is made. The job holds the text until it is done, or until it has
    started (`unique_until="start"`), or until so many seconds have passed. With `replace` the new job replaces a holder that still waits.
    key: a name for this job alone, such as "welcome-4711". A job that is sent twice under one name is done once.
    after: jobs that have to be completed first, or their ids; 64 at most. If one of them is not, `if_failed` says what happens: "cancel" this job, "run" it,
    or let it "wait".
    """

    queue: str | None = None
    priority: int | None = None
    max_attempts: int | None = None
    lease: float | timedelta | None = None
    delay: float | timedelta | None = None
    at: datetime | None = None
    tags: Sequence[str] | None = None
    meta: Any = None
    unique: str | None = None
    unique_until: str | float | timedelta | None = None
    replace: bool | None = None
    key: str | None = None
    after: Sequence[str | Job[Any] | NewJob[Any]] | None = None
    if_failed: str | None = None
    batch: str | None = None

    def body(self) -> dict[str, Any]:
        """The keys that were set, in the words of the API."""
        until = self.unique_until
        if isinstance(self.tags, str):
            raise TypeError("tags takes a list of strings, not a single string")
        keys = {
            "queue": self.queue,
            "priority": self.priority,
            "max_attempts": self.max_attempts,
            "lease_ms": None if self.lease is None else milliseconds(self.lease, "lease"),
            "schedule_in_ms": None if self.delay is None else milliseconds(self.delay, "delay"),
            "schedule_at_ms": None if self.at is None else at_ms(self.at),
            "tags": None if self.tags is None else list(self.tags),
            "meta": self.meta,
            "unique_key": self.unique,
            "unique_until": until if until is None or isinstance(until, str) else milliseconds(until, "unique_until"),
            "unique_replace": self.replace,
            "after": None if self.after is None else _ids(self.after),
            "if_failed": self.if_failed,
            "batch": self.batch,
        }
        return {key: value for key, value in keys.items() if value is not None}


@dataclass(frozen=True)
class NewJob(Generic[R]):
    """A job that is not sent yet. It has its id already, so you can store the id beside what the job belongs to, and send the job again."""

    worker: str
    args: Mapping[str, Any]
    options: Options = Options()
    id: str = ""

    def __post_init__(self) -> None:
        if not self.id:
            object.__setattr__(self, "id", id_of_key(self.options.key) if self.options.key else new_id())

    def with_options(self, **options: Any) -> NewJob[R]:
        """The same job with other options. It keeps its id, unless the options have a `key`."""
        return replace(self, options=replace(self.options, **options), id="" if "key" in options else self.id)

    def body(self) -> dict[str, Any]:
        return {"id": self.id, **self.later()}

    def later(self) -> dict[str, Any]:
        """For a job that the cluster makes later by itself, under an id of its own."""
        return {"worker": self.worker, **self.options.body(), "args": self.args}


@dataclass
class Job(Generic[R]):
    """A job in the cluster. `outcome` is "new"; "exists" if the job had been sent before; "duplicate": then this is the other job, which
    holds the unique key; or "spooled": then the job is on this machine's disk, and on its way to the cluster."""

    id: str
    state: str
    outcome: str
    client: Client = field(repr=False, compare=False)

    def result(self, timeout: float | timedelta | None = None) -> R:
        """Waits until the job has ended, and returns what its handler returned. Raises JobFailed if the job was discarded or cancelled, and
        TimeoutError if it has not ended after `timeout`."""
        value: R = self.client.result(self.id, timeout, coming=self.outcome == "spooled")
        return value

    async def result_async(self, timeout: float | timedelta | None = None) -> R:
        value: R = await self.client.result_async(self.id, timeout, coming=self.outcome == "spooled")
        return value

    def cancel(self) -> None:
        """Cancels the job. If it runs, it is asked to stop."""
        self.client.cancel(self.id)


@dataclass(frozen=True)
class Made:
    """What became of many jobs: how many were `new`, how many `exists` had been sent before, and how many were `spooled`, if the client has
    a spool. `duplicates` has the id of each job that was not made, and the id of the job that holds its unique key."""

    new: int
    exists: int
    duplicates: Mapping[str, str]
    spooled: int = 0
