"""A worker's command-line flags, for `python3 -m kathikon` and for an application's own command."""
from __future__ import annotations

from argparse import Action, ArgumentError, ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Mapping
from functools import partial
from typing import Any

from ._worker.plan import CONCURRENCY
from ._worker.worker import GRACE


class _OneValue(Action):
    """Store a flag's value, and reject a different value on the same command line."""

    _namespace: Namespace | None = None  # The command line that had this flag most recently.

    def __call__(self, parser: ArgumentParser, namespace: Namespace, values: Any, option_string: str | None = None) -> None:
        if namespace is self._namespace and values != getattr(namespace, self.dest):
            raise ArgumentError(self, "has two different values; give it only once")
        self._namespace = namespace
        setattr(namespace, self.dest, values)


def add_to(parser: ArgumentParser) -> None:
    """Add the worker's flags to a parser."""
    add = partial(parser.add_argument, action=_OneValue)
    add("--queue", action="append", dest="queues", metavar="NAME[=WEIGHT]", help="a queue to serve; repeatable (default: the tasks' queues)")
    add("--concurrency", type=_concurrency, default=CONCURRENCY, metavar="N|QUEUE=N,...",
        help="maximum number of concurrent jobs, in total or per queue (default: 4)")
    add("--prefetch", type=int, default=0, metavar="N", help="maximum number of extra jobs to claim (default: 0)")
    add("--grace", type=float, default=GRACE, metavar="SECONDS", help="time for jobs to finish after SIGTERM (default: 8)")
    add("--health-file", metavar="PATH", help="a file that the worker touches regularly, for health probes")
    add("--max-jobs-per-process", type=int, metavar="N", help="replace a handler process after N jobs (default: never)")
    add("--shared-connections", type=int, metavar="N", help="let async Django jobs share N database connections (default: 0, one for each job)")


def worker_options(parsed: Mapping[str, Any]) -> dict[str, Any]:
    """Return the keyword arguments for `Worker`, given the parsed flags."""
    options = {name: parsed[name] for name in ("queues", "concurrency", "prefetch", "grace", "health_file", "max_jobs_per_process")}
    if parsed.get("shared_connections") is not None:
        options["shared_connections"] = parsed["shared_connections"]
    return options


def _concurrency(text: str) -> int | dict[str, int]:
    try:
        if "=" not in text:
            return int(text)
        pairs = [part.split("=") for part in text.split(",")]
        limits = {name.strip(): int(number) for name, number in pairs}
    except ValueError:
        raise ArgumentTypeError(f"expected a number, or limits such as mail=10,video=2, not {text!r}") from None
    if len(limits) < len(pairs):
        raise ArgumentTypeError(f"{text!r} names a queue twice")
    return limits
