"""The `@task` decorator, which turns a function into a task that can be enqueued."""
# mypy: enable-incomplete-feature=Unpack
from __future__ import annotations

import functools
import inspect
import sys
import traceback
from collections.abc import Callable, Coroutine, Iterable, Sequence
from dataclasses import dataclass, fields
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, Unpack, overload

from .._base.logs import log
from .._base.pydantic_codec import Codec, codecs
from .._base.settings import delay_ms, seconds
from .._handler.attempt import Attempt
from .._handler.outcome import Outcome, settled
from .._transport.routing import follow_test_cluster, task_clients
from .client import Client, default
from .job import FOREIGN_OPTIONS, Job, NewJob, OptionArguments, Options, changed

if sys.version_info >= (3, 14):
    from annotationlib import Format

    # Annotations are evaluated lazily, so they may use names that only a type checker imports.
    _signature = functools.partial(inspect.signature, annotation_format=Format.FORWARDREF)
else:
    _signature = inspect.signature

P = ParamSpec("P")
C = TypeVar("C")  # the return type of a direct call; a coroutine for an async function
R = TypeVar("R")  # the job's result type


Backoff = Sequence[float | timedelta] | Callable[[int], float | timedelta]


@dataclass(frozen=True)
class HandlerOptions:
    """Handler options. They apply only inside the worker and are not sent to the cluster."""

    time_limit: float | None = None
    discard_on: tuple[type[Exception], ...] = ()
    process: bool = False
    backoff: Backoff | None = None
    on_discard: Callable[[Attempt, BaseException], object] | None = None


class Task(Generic[P, C, R]):
    """A handler function with a name that producers and workers share. Calling the task runs the function directly."""

    _module_code: object = None  # the code of the module that defined the task while it was imported; a reload has new code
    _is_ambiguous = False  # whether this handler has displaced a different one, so that no worker may start
    _is_served = False  # whether a worker has started with this handler, after which the application may replace it

    def __init__(self, name: str, function: Callable[P, C], options: Options, manner: HandlerOptions) -> None:
        self.name = name
        self.function = function
        self.defaults = options
        self.manner = manner
        self._other_queues: Sequence[str] = ()
        self.place = f"{function.__module__}.{function.__qualname__}"
        self._signature = _signature(function)
        for parameter in self._signature.parameters.values():
            if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.VAR_POSITIONAL):
                raise TypeError(f"task {name}: job arguments are passed by name, so the parameter {parameter} is not supported")
        functools.update_wrapper(self, function)
        parameters = self._signature.parameters
        self._plain_names = tuple(parameters) if all(one.kind is one.POSITIONAL_OR_KEYWORD for one in parameters.values()) else None

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> C:
        return self.function(*args, **kwargs)

    if not TYPE_CHECKING:  # a type checker must still reject unknown attributes
        def __getattr__(self, name: str) -> Any:
            if name in ("delay", "apply_async"):
                raise AttributeError(f"'Task' object has no attribute {name!r}; use .enqueue(...), or .options(delay=SECONDS).enqueue(...)")
            return object.__getattribute__(self, name)

    @property
    def _client(self) -> Client:
        return task_clients.get(self.name) or default()

    @property
    def _queues(self) -> list[str]:
        """The queues that a worker discovers from this task."""
        return [self.defaults.queue or "default", *self._other_queues]

    def options(self, **options: Unpack[OptionArguments]) -> Task[P, C, R]:
        """Return a copy of the task with the given job options changed. See `Options`."""
        return Task(self.name, self.function, changed(self.defaults, options), self.manner)

    def job(self, *args: P.args, **kwargs: P.kwargs) -> NewJob[R]:
        """Return a NewJob with these arguments, without enqueuing it."""
        names, codec = self._plain_names, codecs.get(self.name)
        if codec is None and names is not None and len(args) <= len(names) and tuple(kwargs) == names[len(args):]:  # avoids the slow bind()
            return NewJob(self.name, dict(zip(names, args), **kwargs), self.defaults)
        named: dict[str, Any] = {}
        for name, value in self._bind(args, kwargs).items():
            if self._signature.parameters[name].kind is inspect.Parameter.VAR_KEYWORD:
                named.update(value)
            else:
                named[name] = value
        return NewJob(self.name, named if codec is None else codec.encode_args(named), self.defaults)

    def enqueue(self, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Enqueue a job with the task's client. See `Client.enqueue()`."""
        return self._client.enqueue(self.job(*args, **kwargs))

    async def enqueue_async(self, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Async version of `enqueue()`."""
        return await self._client.enqueue_async(self.job(*args, **kwargs))

    def _bind(self, args: Any, kwargs: Any) -> dict[str, Any]:
        """Return a producer's arguments by parameter name, or raise TypeError."""
        try:
            return self._signature.bind(*args, **kwargs).arguments
        except TypeError as error:
            unknown = [name for name in kwargs if name not in self._signature.parameters]
            if not unknown:
                raise
            if any(name in FOREIGN_OPTIONS or name in OptionArguments.__annotations__ for name in unknown):
                raise TypeError(f"{error}; job options go in .options(...), and time_limit goes in @task(...)") from None
            raise TypeError(f"{error}; task {self.name} has no parameter {unknown[0]!r}") from None

    def _accepts(self, args: dict[str, Any]) -> bool:
        """Return whether a job's arguments match the handler's parameters."""
        try:
            self._signature.bind(**args)
        except TypeError:
            return False
        return True

    def _call_on_discard(self, attempt: Attempt, error: BaseException, wait: Callable[[Coroutine[Any, Any, Any]], Any]) -> None:
        """Run the final-failure hook, if any. `wait` runs the coroutine of an async hook."""
        if self.manner.on_discard is not None and inspect.isawaitable(value := self.manner.on_discard(attempt, error)):
            wait(settled(value))

    def with_backoff(self, attempt: int, outcome: Outcome | None) -> Outcome | None:
        """Return the outcome with the task's retry delay added, unless the handler chose a delay."""
        backoff = self.manner.backoff
        if backoff is None or outcome is None or outcome[0] != "fail" or {"permanent", "retry_in_ms", "confirm_cancel"} & outcome[1].keys():
            return outcome
        try:
            after = backoff(attempt) if callable(backoff) else backoff[min(attempt, len(backoff)) - 1]
            return "fail", {**outcome[1], "retry_in_ms": delay_ms(after, "backoff", clamp=True)}
        except BaseException:
            log.exception("task %s: invalid backoff; using the queue's backoff instead", self.name)
            return outcome


class Decorator(Protocol):
    """The decorator that `task(...)` returns."""

    @overload  # an async function matches both overloads, so this one must come first
    def __call__(  # type: ignore[misc]
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Task[P, Coroutine[Any, Any, R], R]: ...

    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R, R]: ...


tasks: dict[str, Task[Any, Any, Any]] = {}


def _succeed(known: Task[Any, Any, Any], new: Task[Any, Any, Any], has_same_client: bool) -> None:
    """Prepare `new` to take the name of `known`. Raises ValueError if their functions are unrelated.

    A reload replaces a task. A different closure, as from an application factory, replaces only a task that a worker has served.
    """
    one, other = inspect.unwrap(known.function), inspect.unwrap(new.function)

    def share(*attributes: str) -> bool:
        return all(getattr(one, name, None) == getattr(other, name, None) for name in attributes)

    has_same_code = one is other or (hasattr(one, "__code__") and share("__code__") and inspect.getfile(one) == inspect.getfile(other))
    if not has_same_code and known.place != new.place:
        raise ValueError(f"task {new.name} has two different handlers, {known.place} and {new.place}; give each its own name")
    if one is not other and known._module_code is not new._module_code:
        return
    is_repeat = new._queues[0] == known._queues[0] and (has_same_code or new._module_code is None)
    if share("__closure__", "__defaults__", "__self__") and (is_repeat or (has_same_code and known.manner == new.manner and has_same_client)):
        new._other_queues = [queue for queue in known._queues if queue != new._queues[0]]
        new._is_ambiguous = known._is_ambiguous
    else:
        new._is_ambiguous = not known._is_served


def task(
    name: str,
    *,
    time_limit: float | timedelta | None = None,
    discard_on: Iterable[type[Exception]] = (),
    process: bool = False,
    backoff: Backoff | Iterable[float | timedelta] | None = None,
    on_discard: Callable[[Attempt, BaseException], object] | None = None,
    client: Client | None = None,
    pydantic: bool = False,
    **options: Unpack[OptionArguments],
) -> Decorator:
    """Register a function as a task: `@task("mail.send", queue="mail", max_attempts=5)`.

    Durations are in seconds or timedeltas.

    time_limit: fail an attempt that runs longer than this, and ask its handler to stop. There is no limit by default.
    discard_on: exception types that fail the job permanently.
    process: run the handler in a separate process. Use this for handlers that are CPU-bound or may crash.
    backoff: retry delays, replacing the queue's backoff. Pass a list such as `[10, 60, 600]`, whose last delay repeats,
    or a function of the failed attempt's number.
    on_discard: called in the worker with the job and its error, once the cluster has discarded the job. It may be async.
    client: the Client of the task's cluster, for producers and workers. The default is configured from the environment.
    pydantic: convert the arguments and the result according to their annotations. Needs Pydantic 2.11.3 or later.

    All other arguments are default `Options` for the task's jobs. Raises ValueError if another function already uses
    the name. If one function is registered for several queues, a worker serves them all.
    """
    if not isinstance(name, str) or not name:
        advice = f'; replace the bare @task with @task("{name.__name__}")' if inspect.isfunction(name) else ""
        raise TypeError(f'a task needs a name, as in @task("mail.send"){advice}')
    limit = None if time_limit is None else seconds(time_limit, "time_limit")
    if isinstance(backoff, (int, float, timedelta)):
        raise TypeError(f"backoff takes a list of delays, such as [60], or a function, not {backoff!r}")
    if backoff is not None and not callable(backoff):
        backoff = [seconds(each, "backoff") for each in backoff]
        if not backoff:
            raise ValueError("backoff must contain at least one delay")
    try:
        isinstance(None, error_types := tuple(discard_on))
    except TypeError:
        raise TypeError(f"discard_on takes a tuple of exception classes, such as (KeyError,), not {discard_on!r}") from None
    if on_discard is not None and not callable(on_discard):
        raise TypeError(f"on_discard must be a function that takes a job and an error, not {on_discard!r}")
    if client is not None and not isinstance(client, Client):
        raise TypeError(f"client must be a Client, not a value of type {type(client).__name__}")
    manner = HandlerOptions(limit, error_types, process, backoff, on_discard)
    defaults = changed(Options(), options, ["client", "pydantic", *(option.name for option in fields(HandlerOptions))])
    defaults.body()  # reports an invalid default now

    def decorate(function: Callable[..., Any], /) -> Task[Any, Any, Any]:
        function = function.function if isinstance(function, Task) else function  # the decorators can be stacked
        new: Task[Any, Any, Any] = Task(name, function, defaults, manner)
        new._module_code = next((frame.f_code for frame, _ in traceback.walk_stack(inspect.currentframe())
                                 if frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") == function.__module__), None)
        if name in tasks:
            _succeed(tasks[name], new, task_clients.get(name) is client)
        codecs.pop(name, None)
        if pydantic:
            codecs[name] = Codec(name, function, _signature(function))
        tasks[name] = new
        task_clients.pop(name, None)
        if client is not None:
            task_clients[name] = client
            follow_test_cluster()
        return tasks[name]

    return decorate
