"""`@task`: a function that can also be sent."""
from __future__ import annotations

import functools
import inspect
import logging
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Generic, ParamSpec, Protocol, TypeVar, overload

from .client import default
from .job import Job, NewJob, Options
from .outcome import Outcome
from .settings import milliseconds, seconds

log = logging.getLogger("kathikon")

P = ParamSpec("P")
C = TypeVar("C")  # what a call returns: for an async function a coroutine
R = TypeVar("R")  # what the job's result is


Backoff = Sequence[float | timedelta] | Callable[[int], float | timedelta]


@dataclass(frozen=True)
class Manner:
    """How a worker of ours runs a task; no other has to know."""

    time_limit: float | None = None
    discard_on: tuple[type[Exception], ...] = ()
    process: bool = False
    backoff: Backoff | None = None


class Task(Generic[P, C, R]):
    """A function with a name that producers and workers share. A plain call runs the function here and now."""

    def __init__(self, name: str, function: Callable[P, C], options: Options, manner: Manner) -> None:
        self.name = name
        self.function = function
        self.defaults = options
        self.manner = manner
        self.place = f"{function.__module__}.{function.__qualname__}"
        self._signature = inspect.signature(function)
        for parameter in self._signature.parameters.values():
            if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.VAR_POSITIONAL):
                raise TypeError(f"task {name}: job arguments are passed by name, so the parameter {parameter} is not supported")
        functools.update_wrapper(self, function)

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> C:
        return self.function(*args, **kwargs)

    def options(self, **options: Any) -> Task[P, C, R]:
        """The same task with other options. `Options` explains them."""
        return Task(self.name, self.function, replace(self.defaults, **options), self.manner)

    def job(self, *args: P.args, **kwargs: P.kwargs) -> NewJob[R]:
        """Makes a job with its id, and does not send it yet."""
        named: dict[str, Any] = {}
        for name, value in self._signature.bind(*args, **kwargs).arguments.items():
            if self._signature.parameters[name].kind is inspect.Parameter.VAR_KEYWORD:
                named.update(value)
            else:
                named[name] = value
        return NewJob(self.name, named, self.defaults)

    def enqueue(self, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Stores a job, by the client that the environment describes. When this returns, the job is on the disks of most nodes."""
        return default().enqueue(self.job(*args, **kwargs))

    async def enqueue_async(self, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        return await default().enqueue_async(self.job(*args, **kwargs))

    def with_backoff(self, attempt: int, outcome: Outcome | None) -> Outcome | None:
        """How that attempt ended, and when the next one comes, unless the handler has said so."""
        backoff = self.manner.backoff
        if backoff is None or outcome is None or outcome[0] != "fail" or {"permanent", "retry_in_ms", "confirm_cancel"} & outcome[1].keys():
            return outcome
        try:
            after = backoff(attempt) if callable(backoff) else backoff[min(attempt, len(backoff)) - 1]
            return "fail", {**outcome[1], "retry_in_ms": milliseconds(after, "backoff")}
        except Exception:
            log.exception("task %s: invalid backoff; using the queue's backoff instead", self.name)
            return outcome


class Decorator(Protocol):
    """What `task(...)` returns."""

    @overload  # an async function is a function too, so the first that fits counts
    def __call__(  # type: ignore[misc]
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Task[P, Coroutine[Any, Any, R], R]: ...

    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R, R]: ...


tasks: dict[str, Task[Any, Any, Any]] = {}


def task(
    name: str,
    *,
    time_limit: float | timedelta | None = None,
    discard_on: tuple[type[Exception], ...] = (),
    process: bool = False,
    backoff: Backoff | None = None,
    **options: Any,
) -> Decorator:
    """Makes a function a task: `@task("mail.send", queue="mail", max_attempts=5)`.

    time_limit: a job that runs for longer fails, and its handler is told to stop. discard_on: a job that fails with one of these exceptions
    is not tried again. process: the handler runs in a process of its own; for handlers that compute for long or may crash. backoff: when a
    job that failed is tried again: `[10, 60, 600]`, of which the last one counts for all further attempts, or a function of the number of
    the attempt that failed. All other arguments are `Options` of the task's jobs.
    """
    if not isinstance(name, str) or not name:
        raise TypeError('a task needs a name, as in @task("mail.send")')
    limit = None if time_limit is None else seconds(time_limit, "time_limit")
    if backoff is not None and not callable(backoff):
        backoff = [seconds(each, "backoff") for each in backoff]
        if not backoff:
            raise ValueError("backoff must contain at least one delay")
    manner = Manner(limit, tuple(discard_on), process, backoff)
    defaults = Options(**options)

    def decorate(function: Callable[..., Any], /) -> Task[Any, Any, Any]:
        place = f"{function.__module__}.{function.__qualname__}"
        known = tasks.get(name)
        if known is not None and known.place != place:
            raise ValueError(f"task {name}: the name is already used by {known.place}")
        tasks[name] = Task(name, function, defaults, manner)
        return tasks[name]

    return decorate
