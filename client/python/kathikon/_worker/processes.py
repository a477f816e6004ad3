"""The process pool for tasks with process=True. child.py is the program that each process runs."""
from __future__ import annotations

import json
import logging
import math
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .. import errors
from .._handler import trace
from .._handler.attempt import Attempt
from .._handler.outcome import Failed, Outcome, of_stop
from .._producer.task import Task
from .._transport.http1 import now
from .._transport.streams import is_readable
from .._watchdog.process import end_session

POLL_INTERVAL = 0.1  # seconds between checks that a child process is alive and that its job should continue
STOP_TIME = 1.0  # seconds for a stopped handler's `finally` blocks, before its process is killed
EXIT_TIME = 0.5  # seconds for an idle process's exit handlers
STOPPING = "stopping"  # the notice that the worker is shutting down; any other notice is a stop reason


class Processes:
    """A pool of reusable child processes for tasks with process=True. Calls `changed` whenever `leaders` changes.

    A process is replaced after `jobs_max` jobs. Its async Django jobs reuse their connections if `shared_connections` is not 0.
    """

    def __init__(self, changed: Callable[[], object], jobs_max: int | None, shared_connections: int) -> None:
        self._shared_connections = shared_connections
        self._jobs_max = jobs_max or math.inf
        self.leaders: set[int] = set()
        self._changed = changed
        self._idle: list[Child] = []

    def run(self, task: Task[Any, Any, Any], attempt: Attempt) -> Outcome:
        """Run the job in a child process and return its successful outcome. Raises `Failed` otherwise."""
        child = self._take()
        try:
            return child.run(task, attempt, self._shared_connections)
        finally:
            child.jobs += 1
            if not child.is_alive() or attempt._reason is not None:
                self._end(child)
            elif child.jobs < self._jobs_max:
                self._idle.append(child)
            else:
                try:  # exit handlers must not count toward the job's time limit
                    threading.Thread(target=self._retire, args=([child],), name="kathikon recycler", daemon=True).start()
                except RuntimeError:
                    self._end(child)

    def _take(self) -> Child:
        with suppress(IndexError):  # no process is idle
            while not (child := self._idle.pop()).is_alive():
                self._end(child)
            return child
        child = Child()
        self.leaders.add(child.pid)
        self._changed()
        return child

    def _end(self, child: Child) -> None:
        child.end()
        self.leaders.discard(child.pid)
        self._changed()

    def close(self) -> None:
        """Let the idle processes exit, and then kill all processes that remain."""
        idle, self._idle = self._idle, []
        self._retire(idle)
        for leader in list(self.leaders):
            end_session(leader)

    def _retire(self, idle: list[Child]) -> None:
        for child in idle:
            child.ask_to_exit()
        until = time.monotonic() + EXIT_TIME
        while any(child.is_alive() for child in idle) and time.monotonic() < until:
            time.sleep(0.01)
        for child in idle:
            self._end(child)


class Child:
    """A new interpreter (not a fork) that communicates in JSON lines.

    The child is a session leader, so its descendants can be killed with it. A second socket carries notices from the
    worker, which the child can read while its handler is running.
    """

    def __init__(self) -> None:
        self.jobs = 0
        self._buffer = b""
        self._knows_of_shutdown = False
        self._kill_at = math.inf
        self._pipe, their_pipe = socket.socketpair()
        self._notices, their_notices = socket.socketpair()
        with their_pipe, their_notices:
            descriptors = [their_pipe.fileno(), their_notices.fileno()]
            self._process = subprocess.Popen(
                [sys.executable, "-c", "from kathikon._worker import child; child.main()", *map(str, descriptors)],
                stdin=subprocess.DEVNULL,
                pass_fds=descriptors,
                env={**os.environ, "PYTHONPATH": os.pathsep.join(path or os.getcwd() for path in sys.path)},
                start_new_session=True,
            )
        self.pid = self._process.pid

    def is_alive(self) -> bool:
        return self._process.poll() is None

    def run(self, task: Task[Any, Any, Any], attempt: Attempt, shared_connections: int) -> Outcome:
        root = logging.getLogger()
        with suppress(ConnectionError):  # the child has exited
            send(self._pipe, {"module": task.function.__module__, "job": attempt.facts(), "origin": attempt._origin, "span": trace.here(),
                              "log_level": root.level if root.handlers else None, "shared_connections": shared_connections})
            while message := self._next(attempt):
                if "progress" in message:
                    attempt.progress(*message["progress"])
                elif "unsavable" in message:
                    attempt._on_unsavable_step(message["unsavable"])
                elif "started" in message:
                    if on_started := attempt._on_started:
                        on_started()
                elif "call" in message:
                    send(self._pipe, {"number": message["number"], **_serve_call(attempt, message["call"], message["argument"])})
                elif message["outcome"] and message["outcome"][0] == "complete":
                    return "complete", message["outcome"][1]
                elif attempt._reason is not None:
                    break
                else:
                    raise Failed(message["outcome"] and (message["outcome"][0], message["outcome"][1]), message["meant"])
        code = self.end()
        if attempt._reason is not None:
            raise Failed(of_stop(attempt._reason), meant=True)
        how = signal.Signals(-code).name if code < 0 else f"exit code {code}"
        raise Failed(("fail", {"reason": f"its process ended: {how}"}))

    def _next(self, attempt: Attempt) -> Any:
        """Return the child's next message, or None if the child has exited or must be killed. A fork of the child may
        keep the pipe open.
        """
        while b"\n" not in self._buffer:
            self._notify(attempt)
            if time.monotonic() >= self._kill_at:
                return None
            if is_readable(self._pipe, POLL_INTERVAL):
                data = self._pipe.recv(1 << 16)
                if not data:
                    return None
                self._buffer += data
            elif self._process.poll() is not None:
                return None
        line, _, self._buffer = self._buffer.partition(b"\n")
        return json.loads(line)

    def _notify(self, attempt: Attempt) -> None:
        """Send each notice once. A stop also interrupts the handler with a signal."""
        if attempt.stopping and not self._knows_of_shutdown:
            self._knows_of_shutdown = True
            self._notices.sendall(f"{STOPPING}\n".encode())
        if attempt._reason is not None and self._kill_at == math.inf:
            self._kill_at = time.monotonic() + STOP_TIME
            self._notices.sendall(f"{attempt._reason}\n".encode())
            self._process.send_signal(signal.SIGUSR1)

    def ask_to_exit(self) -> None:
        with suppress(OSError):
            self._pipe.shutdown(socket.SHUT_WR)

    def end(self) -> int:
        end_session(self.pid)
        self._pipe.close()
        self._notices.close()
        return self._process.wait()


def send(pipe: socket.socket, what: Any) -> None:
    pipe.sendall(json.dumps(what).encode() + b"\n")


def _serve_call(attempt: Attempt, name: str, argument: Any) -> dict[str, Any]:
    """Send a request for a child process, which has no client, and return the reply for the child."""
    try:
        if name == "before":
            return {"value": now(attempt.pages(False, argument))}
        if name == "load":
            return {"value": attempt.load_checkpoint()}
        attempt.save_checkpoint(argument, external=True)  # the worker's transaction does not cover the child
        return {"value": None}
    except errors.Stopped:
        return {"lost": True}
    except errors.Error as error:
        return {"refused": [type(error).__name__, str(error), error.type, error.status, error.field]}
