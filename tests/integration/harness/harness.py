"""Real nodes on loopback, for tests and benchmarks in Python. This module does not use the Python package, which is under test.

    with Cluster(3, program=old, state_max="16M") as nodes:
        nodes[0].call("POST", "/v1/jobs", {"worker": "mail"})
        nodes.leader().kill()
"""
import fcntl
import json
import os
import random
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import cache
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
BUILD = (ROOT / (os.environ.get("KTH_BUILD") or "build/release")).resolve()
FACTOR = int(os.environ.get("KTH_TIME_FACTOR") or 1)
HANG_S = 120 * FACTOR
ELECTION_MS = 250 + 250 * FACTOR  # With this election_timeout, failovers are quick, but a busy machine causes none.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("KATHIKON_")}
_LOCKS, _BLOCKS, _FIRST_PORT, _BLOCK_PORTS = Path("/tmp/kathikon-port-blocks"), 60, 20000, 200  # As in ports.c.
_parent = ThreadPoolExecutor(1)  # Linux kills a node when the thread that launched it ends. This thread ends with the program.


class Failure(Exception):
    """The test or benchmark cannot continue."""


def wait_for(condition: Callable[[], Any], message: str = "the condition is still false") -> Any:
    """Returns the first true value of condition()."""
    deadline = time.monotonic() + HANG_S
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise Failure(f"after {HANG_S} s, {message}")
        time.sleep(0.05)
    return value


@cache
def _lock_file(block: int) -> int:
    with suppress(FileExistsError):
        _LOCKS.mkdir()
        _LOCKS.chmod(0o1777)
    path = _LOCKS / str(block)
    return os.open(path, os.O_RDONLY if path.exists() else os.O_CREAT, 0o644)  # O_CREAT fails for another user's file.


def reserve_port() -> socket.socket:
    """Returns a bound socket. While it is open, a server can listen on its port, but no other test gets that port."""
    reserved = socket.socket()
    for block in range(_BLOCKS):
        with suppress(BlockingIOError):
            fcntl.flock(_lock_file(block), fcntl.LOCK_SH | fcntl.LOCK_NB)  # Python programs share blocks, because bind() separates them.
            for offset in random.SystemRandom().sample(range(_BLOCK_PORTS), _BLOCK_PORTS):
                with suppress(OSError):
                    reserved.bind(("127.0.0.1", _FIRST_PORT + block * _BLOCK_PORTS + offset))
                    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    return reserved
    raise Failure(f"all ports for tests are taken: {_LOCKS}")


class Node:
    """A node that keeps its ports, data and log across restarts. `settings` are those of kathikond, and None omits a setting.

    `ports` fixes the peer, client and HTTP ports. With `new_session`, Linux can give the node a separate share of the CPU.
    """

    process: subprocess.Popen[bytes]
    tls: ssl.SSLContext | None = None  # The client's context, for a node that serves HTTPS.

    def __init__(self, directory: Path, id: int = 1, *, program: Path = BUILD / "kathikond", ports: Sequence[int] = (),
                 environment: dict[str, object] | None = None, new_session: bool = False, **settings: object) -> None:
        self.id, self.program, self.environment, self.new_session = id, program, environment or {}, new_session
        reserved = ExitStack()
        weakref.finalize(self, reserved.close)
        ports = ports or [reserved.enter_context(reserve_port()).getsockname()[1] for _ in range(3)]
        self.peer_port, self.client_port, self.http_port = ports
        self.peer, self.client, self.http = (f"127.0.0.1:{port}" for port in ports)
        self.url, self.log = f"http://{self.http}", directory / f"node-{id}.log"
        self.settings = {"data": directory / f"node-{id}", "node_id": id, "listen_peer": self.peer, "listen_client": self.client,
                         "listen_http": self.http, **settings}
        directory.mkdir(exist_ok=True)

    def launch(self, **settings: object) -> subprocess.Popen[bytes]:
        """Returns the node's new process without waiting. These settings apply only to that process."""
        command = ["setpriv", "--pdeathsig=KILL", "env", *(f"{name}={value}" for name, value in self.environment.items()), str(self.program),
                   *(f"--{name}={value}" for name, value in (self.settings | settings).items() if value is not None)]
        with self.log.open("ab") as log:
            self.process = _parent.submit(lambda: subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT, start_new_session=self.new_session)).result()
        return self.process

    def start(self) -> None:
        self.launch()
        self.wait_ready()

    def kill(self, how: int = signal.SIGKILL) -> int:
        """Sends the signal, and returns the exit code."""
        self.process.send_signal(how)
        return self.process.wait(HANG_S)

    @contextmanager
    def running(self, **settings: object) -> Iterator["Node"]:
        """Launches the node, and kills it at the end. Prints the end of its log after an error."""
        self.launch(**settings)
        try:
            yield self
        except Exception:
            print(f"{self.log} ends with:", *self.log.read_text().splitlines()[-5:], sep="\n    ", file=sys.stderr)
            raise
        finally:
            self.kill()

    def check_alive(self) -> None:
        if self.process.poll() is not None:
            raise Failure(f"node {self.id} exited with code {self.process.returncode}; see {self.log}")

    def is_ready(self) -> bool:
        self.check_alive()
        with suppress(OSError):
            return self.request("GET", "/readyz")[0] == 200
        return False

    def wait_ready(self) -> None:
        wait_for(self.is_ready, f"node {self.id} is not ready")

    def request(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
        """Returns the status and the body of the response. A body is either JSON or text."""
        connection = HTTPSConnection(self.http, timeout=HANG_S, context=self.tls) if self.tls else HTTPConnection(self.http, timeout=HANG_S)
        with closing(connection):
            connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                               {"Content-Type": "application/json", **(headers or {})})
            response = connection.getresponse()
            text = response.read().decode()
        return response.status, json.loads(text) if "json" in response.getheader("Content-Type", "") else text

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """Returns the body of a response that must be successful."""
        status, result = self.request(method, path, body)
        if status >= 300:
            raise OSError(f"{method} {path}: {status} {result}")
        return result


class Cluster(list[Node]):
    """Nodes with ids from 1, which are ready inside `with`. The options are those of Node, and the default directory is temporary."""

    def __init__(self, size: int, directory: Path | None = None, **options: Any) -> None:
        self._cleanup = ExitStack()
        self.directory = directory or Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-nodes-")))
        super().__init__(Node(self.directory, id, **options) for id in range(1, size + 1))
        for node in self:
            node.settings.setdefault("members", " ".join(f"{member.id}={member.peer}" for member in self))

    def __enter__(self) -> "Cluster":
        with self._cleanup as cleanup:
            for node in self:
                cleanup.enter_context(node.running())
            wait_for(lambda: all([node.is_ready() for node in self]), "the cluster is not ready")  # The list checks each node for an exit.
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *error: Any) -> None:
        self._cleanup.__exit__(*error)

    def leader(self) -> Node:
        """Returns the leader, as soon as the first running node knows one."""
        asked = next(node for node in self if node.process.poll() is None)
        id: int = wait_for(lambda: asked.call("GET", "/v1/cluster")["groups"][0]["leader"], "there is no leader")
        return self[id - 1]
