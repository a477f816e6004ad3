"""The schedules and queue settings that `Client.declare()` applies."""
from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass
from datetime import timedelta
from typing import Any, Literal, TypedDict

from .._base.arguments import check_names
from .._base.settings import milliseconds
from .job import NewJob, rate_fields

# The API's names of the settings that it spells differently.
API_NAMES = {
    "lease": "lease_ms", "backoff_base": "backoff_base_ms", "backoff_cap": "backoff_cap_ms",
    "keep_completed": "completed_count", "keep_cancelled": "cancelled_count", "keep_discarded": "discarded_count",
    "keep_completed_for": "completed_ms", "keep_cancelled_for": "cancelled_ms", "keep_discarded_for": "discarded_ms",
}


@dataclass(frozen=True)
class Cron:
    """A recurring job. The fields are the arguments of `Client.schedule()`."""

    cron: str
    job: NewJob[Any]
    _: KW_ONLY
    zone: str = ""
    missed: str = ""
    skip_overlap: bool = False

    def __post_init__(self) -> None:
        if not isinstance(self.cron, str):
            raise TypeError(f'Cron takes a cron expression, such as "*/5 * * * *" or "@every 10s", not {self.cron!r}')


class QueueSettings(TypedDict, total=False):
    """The settings of a queue. An omitted setting is unchanged, and None restores the default.

    Durations are seconds or timedeltas. `rate` is (count, period). `keep_completed` limits the number of retained jobs,
    and `keep_completed_for` limits their age.
    """

    max_attempts: int | None
    lease: float | timedelta | None
    backoff: Literal["quadratic", "exponential", "fixed"] | None
    backoff_base: float | timedelta | None
    backoff_cap: float | timedelta | None
    jitter_percent: int | None
    executing_max: int | None
    waiting_max: int | None
    rate: tuple[int, float | timedelta] | list[Any] | None
    dead_letter_queue: str | None
    dead_letter_after: int | None
    keep_completed: int | None
    keep_cancelled: int | None
    keep_discarded: int | None
    keep_completed_for: float | timedelta | None
    keep_cancelled_for: float | timedelta | None
    keep_discarded_for: float | timedelta | None


@dataclass(frozen=True)
class Change:
    """A queue or schedule that differed from its declaration."""

    action: Literal["created", "changed", "deleted"]
    kind: Literal["queue", "schedule"]
    name: str


def schedule_body(schedule: Cron) -> dict[str, Any]:
    return {**{name: value for name, value in vars(schedule).items() if value}, "job": schedule.job.later()}


def queue_body(settings: Mapping[str, Any]) -> dict[str, Any]:
    check_names(settings, QueueSettings.__annotations__)
    body: dict[str, Any] = {}
    for name, value in settings.items():
        key = API_NAMES.get(name, name)
        if name != "rate":
            body[key] = milliseconds(value, name) if key.endswith("_ms") and value is not None else value
        else:
            body |= {"rate_count": None, "rate_period_ms": None} if value is None else rate_fields(value, name)
    return body
