"""The worker's connection to its watchdog process (process.py). Starts the watchdog and restarts it if it exits."""
from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import threading
from typing import IO, Any

from .._base.logs import log
from .._base.settings import Settings
from .process import Watchdog
from .program import COMMAND, program

START_TIMEOUT = 15.0  # startup timeout in seconds
# Set in the watchdog's environment. If sys.executable is not a Python interpreter, starting the watchdog runs the
# application again, and Worker uses this variable to detect that and exit.
WATCHDOG_MARKER = "KATHIKON_KEEPER"


class Supervisor:
    """Manages the watchdog, given the settings of each pool. Use it only from the engine's event loop."""

    def __init__(self, *pools: Settings) -> None:
        self._pools = pools
        self._process: subprocess.Popen[bytes] | None = None
        self._in_thread = False  # no process can be started, so the watchdog runs in a thread
        self._to: asyncio.WriteTransport | None = None
        self._from: asyncio.ReadTransport | None = None
        self._lines: asyncio.StreamReader | None = None

    async def receive(self) -> Any:
        """Return the watchdog's next message, starting the watchdog if necessary."""
        if self._lines is not None:
            if line := await self._lines.readline():
                return json.loads(line)
            log.warning("the watchdog process exited; restarting it")
            self.close()
            await asyncio.sleep(0.1)
        return await self._start()

    def send(self, fields: dict[str, Any]) -> None:
        if self._to is not None and not self._to.is_closing():
            self._to.write(json.dumps(fields).encode() + b"\n")

    def close(self, at_once: bool = True) -> None:
        """Close the pipes. With `at_once`, kill the watchdog; otherwise it closes the session and exits by itself."""
        for pipe in (self._to, self._from):
            if pipe is not None:
                pipe.close()
        self._to = self._from = self._lines = None
        if self._process is not None and at_once:
            self._process.kill()
            self._process.wait()

    async def _start(self) -> Any:
        if not self._in_thread:
            try:
                return await self._start_process()
            except (OSError, ValueError, TimeoutError) as error:
                self.close()
                self._in_thread = True
                log.warning("cannot start the watchdog process (%s); a handler that holds the GIL may lose its lease",
                            str(error) or type(error).__name__)
        theirs, ours = os.pipe()
        ours_from, theirs_to = os.pipe()

        def run() -> None:
            Watchdog(theirs, theirs_to, 0, [(pool.nodes, pool.tls) for pool in self._pools]).run()
            os.close(theirs)
            os.close(theirs_to)
        threading.Thread(target=run, name="kathikon watchdog", daemon=True).start()
        return await self._connect(open(ours, "wb", 0), open(ours_from, "rb", 0))

    async def _start_process(self) -> Any:
        clusters = [([[node.host, node.port, node.tls] for node in pool.nodes], pool.tls and pool.tls.paths) for pool in self._pools]
        text = program(os.getpid(), clusters)
        self._process = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", COMMAND], bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            start_new_session=True, env={**os.environ, WATCHDOG_MARKER: "1"},
        )
        assert self._process.stdin is not None and self._process.stdout is not None
        async with asyncio.timeout(START_TIMEOUT):
            return await self._connect(self._process.stdin, self._process.stdout, text)

    async def _connect(self, to: IO[bytes], source: IO[bytes], text: bytes = b"") -> Any:
        loop = asyncio.get_running_loop()
        lines = self._lines = asyncio.StreamReader(limit=1 << 26)
        try:
            self._from, _ = await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), source)
        except BaseException:  # the worker has stopped, and no transport owns the other pipe yet
            to.close()
            raise
        self._to, _ = await loop.connect_write_pipe(asyncio.BaseProtocol, to)
        self._to.write(text)
        return json.loads(await lines.readline())
