"""Optional OpenTelemetry tracing. Each attempt gets a span whose parent is the span that enqueued the job."""
from __future__ import annotations

import functools
import importlib
import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import Any

from .._base.reason import text_of, type_name
from .attempt import Attempt

TRACE_BYTES = 640  # the cluster's limit on a trace context
_NO_SPAN: AbstractContextManager[Callable[[BaseException], None]] = nullcontext(lambda error: None)

# The import is late because OpenTelemetry reads its settings then. A fork waits for it, or the child would inherit the import's lock.
_importing = threading.RLock()


def _before_fork() -> None:
    _importing.acquire()  # eventlet replaces this lock, so the hooks cannot be its bound methods


def _after_fork() -> None:
    with suppress(RuntimeError):  # uWSGI can call this hook without the other one
        _importing.release()


if hasattr(os, "register_at_fork"):  # Windows has no fork
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork)


@functools.cache
def _api() -> tuple[Any, Any] | None:
    try:
        with _importing:
            return importlib.import_module("opentelemetry.trace"), importlib.import_module("opentelemetry.propagate")
    except ImportError:
        return None


def here() -> str | None:
    """Return the current `traceparent`, followed by a space and the `tracestate` if it fits. Return None outside a
    trace.
    """
    api = _api() if "opentelemetry.trace" in sys.modules else None  # no span can exist without that module
    carrier: dict[str, str] = {}
    if api is not None:
        api[1].inject(carrier)
    parent, whole = carrier.get("traceparent"), f"{carrier.get('traceparent')} {carrier.get('tracestate', '')}".strip()
    return whole if parent and len(whole) <= TRACE_BYTES else parent


def span(attempt: Attempt) -> AbstractContextManager[Callable[[BaseException], None]]:
    """Return a context manager for an attempt's span. It yields a function that records an exception in the span."""
    api = _api()
    return _NO_SPAN if api is None else _span(api, attempt)


def continued(context: str | None) -> AbstractContextManager[Any]:
    """Return a context manager that continues the worker's span in a handler process. `context` comes from `here()`."""
    api = _api() if context else None
    manager: AbstractContextManager[Any] = nullcontext() if api is None else api[0].use_span(api[0].get_current_span(_extract(api[1], context)))
    return manager


def _extract(propagate: Any, context: str | None) -> Any:
    parent, _, state = (context or "").partition(" ")
    return propagate.extract({"traceparent": parent, "tracestate": state} if parent else {})


@contextmanager
def _span(api: tuple[Any, Any], attempt: Attempt) -> Iterator[Callable[[BaseException], None]]:
    trace, propagate = api
    sender = _extract(propagate, attempt.trace)
    facts = {"messaging.system": "kathikon", "messaging.operation.name": "process", "messaging.operation.type": "process",
             "messaging.destination.name": attempt.queue, "messaging.message.id": attempt.id}
    tracer = trace.get_tracer("kathikon")
    with tracer.start_as_current_span(attempt.worker, context=sender, kind=trace.SpanKind.CONSUMER, attributes=facts) as job:

        def failed(error: BaseException) -> None:
            job.set_attribute("error.type", type_name(error))
            job.set_status(trace.Status(trace.StatusCode.ERROR, text_of(error)))
            with suppress(Exception):  # OpenTelemetry calls the exception's __str__, which may raise
                job.record_exception(error)

        yield failed
