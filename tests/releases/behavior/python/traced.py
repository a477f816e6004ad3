"""Handlers that enqueue a job. Debian does not package OpenTelemetry, so this module imitates it, with a span's carrier as the span."""
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import SimpleNamespace

from kathikon import Client, NewJob, Options, task

current: ContextVar[dict[str, str]] = ContextVar("span")


@contextmanager
def use_span(span: dict[str, str]) -> Iterator[None]:
    token = current.set(span)
    yield
    current.reset(token)


def enqueue() -> str:
    return Client().enqueue(NewJob("idle", {}, Options())).id


tracer = SimpleNamespace(start_as_current_span=lambda name, context, **options: use_span(context))
sys.modules["opentelemetry.trace"] = SimpleNamespace(
    get_tracer=lambda name: tracer, get_current_span=dict, use_span=use_span, SpanKind=SimpleNamespace(CONSUMER=None))
sys.modules["opentelemetry.propagate"] = SimpleNamespace(extract=dict, inject=lambda carrier: carrier.update(current.get({})))
task("thread", queue="traced")(enqueue)
task("process", queue="traced", process=True)(enqueue)
