"""The child process that runs handlers with process=True. processes.py is the worker's side."""
from __future__ import annotations

import asyncio
import contextvars
import importlib
import io
import json
import logging
import signal
import socket
import sys
import threading
from collections.abc import Coroutine
from functools import partial
from types import FrameType
from typing import Any

from .. import errors
from .._base import logs
from .._handler import trace
from .._handler.attempt import Attempt
from .._handler.outcome import Outcome, is_deliberate, of_call, of_error
from .._producer.task import tasks
from .._transport.routing import Origin
from . import django, signals
from .django_connections import Connections
from .processes import STOPPING, send


class Runner:
    """Runs the jobs that the worker sends, one at a time."""

    def __init__(self, pipe: socket.socket, notices: socket.socket) -> None:
        self._pipe, self._notices = pipe, notices
        self._lines = pipe.makefile(encoding="utf-8")
        self._lock = threading.Lock()  # a handler's threads share the pipe
        self._attempt: Attempt | None = None  # set while the handler can be interrupted
        self._latest: Attempt | None = None  # set until the job's outcome is sent
        self._calls = 0
        self._connections = Connections(0)

    def serve(self) -> None:
        signal.signal(signal.SIGUSR1, self._interrupt)
        with self._pipe, self._notices, self._lines:
            for message in map(json.loads, self._lines):
                if "job" not in message:  # the reply to a call that Stopped interrupted
                    continue
                outcome, meant = self._run(message)
                self._latest = None
                logs.flush()
                self._send({"outcome": outcome, "meant": meant})

    def _run(self, wanted: dict[str, Any]) -> tuple[Outcome | None, bool]:
        """Return the job's outcome, and whether the handler chose that outcome deliberately."""
        attempt = Attempt(wanted["job"], lambda percent, note: self._send({"progress": [percent, str(note)]}))
        attempt.pages = partial(self._pages, attempt)
        attempt.is_worker_stopping = lambda: STOPPING in self._read_notices()
        attempt.open_store = partial(WorkerStore, self)
        attempt._on_unsavable_step = lambda name: self._send({"unsavable": name})
        attempt._origin = Origin(*wanted["origin"])
        self._latest = attempt
        self._connections.shared = wanted.get("shared_connections", 0)
        attempt._enter()
        discard_on: tuple[type[Exception], ...] = ()
        try:
            importlib.import_module(wanted["module"])
            if wanted["log_level"] is not None:  # this call does nothing if the application has configured logging
                logging.basicConfig(level=wanted["log_level"], format=logs.FORMAT)
            task = tasks[attempt.worker]
            discard_on = task.manner.discard_on
            if task.manner.time_limit is not None:
                self._send({"started": True})
            with trace.continued(wanted.get("span")), django.for_each_job(attempt):
                try:
                    self._attempt = attempt
                    self._interrupt()  # the signal may have arrived during the import
                    return contextvars.copy_context().run(of_call, task, attempt, partial(self._wait, attempt)), False
                finally:
                    self._attempt = None
        except BaseException as error:
            return of_error(error, attempt, discard_on), is_deliberate(error)

    def _wait(self, attempt: Attempt, handler: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run(self._connections.provided_to(attempt._watch(handler), attempt.worker))

    def _read_notices(self) -> list[str]:
        """Return all notices so far. They stay in the socket, because the worker sends no more jobs after a notice."""
        try:
            return self._notices.recv(256, socket.MSG_PEEK | socket.MSG_DONTWAIT).decode().splitlines()
        except OSError:
            return []

    def _interrupt(self, number: int = 0, frame: FrameType | None = None) -> None:
        """Raise Stopped in the handler if the worker has sent a stop reason."""
        reasons = [notice for notice in self._read_notices() if notice != STOPPING]
        if reasons and self._attempt is not None and self._attempt._reason is None:
            self._attempt._reason = reasons[0]
            self._attempt.check()

    def _send(self, message: dict[str, Any]) -> None:
        with self._lock:
            send(self._pipe, message)

    def _call(self, attempt: Attempt, name: str, argument: Any = None) -> Any:
        """Have the worker send a request for the attempt, and return the result."""
        with self._lock:
            if attempt is not self._latest:  # the caller is a thread that a finished job left running
                raise errors.Stopped("lost")
            self._calls += 1
            send(self._pipe, {"call": name, "argument": argument, "number": self._calls})
            while (reply := json.loads(self._lines.readline()))["number"] != self._calls:
                pass  # Stopped interrupted the call that this reply is for
        if "lost" in reply:
            attempt.stop("lost")
            attempt.check()
        if "refused" in reply:
            kind, *about = reply["refused"]
            raise getattr(errors, kind)(*about)
        return reply["value"]

    async def _pages(self, attempt: Attempt, on_loop: bool, cursor: str | None) -> Any:
        return self._call(attempt, "before", cursor)


class WorkerStore:
    """Loads and saves a checkpoint through the worker."""

    def __init__(self, runner: Runner, attempt: Attempt) -> None:
        self._runner, self._attempt = runner, attempt

    def load(self) -> Any:
        return self._runner._call(self._attempt, "load")

    def save(self, value: Any) -> None:
        self._runner._call(self._attempt, "save", value)


@signals.caught()  # a service manager signals all processes of a service, and the worker decides when this one exits
def main() -> None:
    """Run jobs until the worker exits. The arguments are the file descriptors of the two sockets."""
    pipe, notices = (socket.socket(fileno=int(argument)) for argument in sys.argv[1:])
    pipe.set_inheritable(False)
    notices.set_inheritable(False)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # keep the output of a handler that crashes or is killed
    django.set_up()
    Runner(pipe, notices).serve()
