"""A scripted HTTP endpoint, with its own queue and push worker."""
import base64
import ctypes
import hmac
import json
import os
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from itertools import count
from pathlib import Path
from typing import Any

HANG_S = 60 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
PORTS = count(8000)
SO_ATTACH_FILTER, BPF_LOAD_LENGTH, BPF_IF_GREATER, BPF_KEEP = 26, 0x80, 0x25, 0x06


def until(condition: Callable[[], Any]) -> Any:
    """Polls until the condition returns a true value, and returns that value."""
    deadline = time.monotonic() + HANG_S
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.1)
    return value


def api(path: str, body: Any = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:7680/v1/{path}", data, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=HANG_S) as response:
        return json.load(response)


def reaches(job_id: str, state: str) -> Any:
    """Waits until the job has the state, and returns the job."""
    return until(lambda: (job := api(f"jobs/{job_id}"))["state"] == state and job)


def secret(key: bytes) -> str:
    return f"whsec_{base64.b64encode(key).decode()}\n"


class Request(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Any

    def handle(self) -> None:
        with suppress(OSError):
            super().handle()

    def do_POST(self) -> None:
        rig = self.server.rig
        rig.before_body()
        body = self.rfile.read(int(self.headers["Content-Length"]))
        message = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode() + body
        signature = "v1," + base64.b64encode(hmac.digest(rig.key, message, "sha256")).decode()
        if signature not in self.headers.get("webhook-signature", "").split(" "):
            self.answer(401, "bad signature")
        elif body == b'{"ping":true}':
            rig.pings += 1
            rig.on_ping(self)
        else:
            self.job = json.loads(body)
            rig.addresses.append(self.address())
            rig.seen.append({**self.job, "headers": self.headers, "path": self.path, "peer": self.client_address})
            rig.on_job(self)

    def answer(self, status: int = 200, body: str = "", headers: dict[str, str] | None = None, is_handled: bool = True) -> None:
        headers = {"Kathikon-Handled": "true", **(headers or {})} if is_handled else headers
        self.send_response_only(status)
        for name, value in {"Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def address(self) -> str:
        return str(self.connection.getsockname()[0])

    def vanish(self, above_bytes: int = 0) -> None:
        """Discards the connection's further packets above this size, like a lost host behind a TCP load balancer."""
        steps = (BPF_LOAD_LENGTH, 0, 0, 0), (BPF_IF_GREATER, 0, 1, above_bytes), (BPF_KEEP, 0, 0, 0), (BPF_KEEP, 0, 0, above_bytes)
        program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
        self.connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", len(steps), ctypes.addressof(program)))

    def drop(self) -> None:
        self.close_connection = True

    def hang(self) -> None:
        """Waits until the worker closes the connection."""
        self.rfile.read(1)
        self.server.rig.hangups += 1

    def flood(self, start: bytes, part: bytes, pause_s: float = 0) -> None:
        """Sends far more than the worker accepts."""
        self.wfile.write(b"HTTP/1.1 200 OK\r\n" + start)
        for _ in range(10_000):
            self.wfile.write(part)
            time.sleep(pause_s)
        self.hang()


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 512
    rig: "Rig"


class Rig:
    """By default, a job's arguments are the arguments of Request.answer()."""

    def __init__(self, name: str) -> None:
        self.queue = name
        self.directory = Path(name).absolute()
        self.directory.mkdir()
        self.key = b"k" * 32
        self.secret_file = self.write("secret", secret(self.key))
        self.port = next(PORTS)
        self.url = f"http://127.0.0.1:{self.port}/jobs"
        self.on_ping: Callable[[Request], None] = lambda request: request.answer(204)
        self.on_job: Callable[[Request], None] = lambda request: request.answer(*request.job["args"])
        self.before_body: Callable[[], object] = lambda: None
        self.seen: list[Any] = []
        self.addresses: list[str] = []
        self.pings = self.hangups = 0
        self.workers: list[subprocess.Popen[bytes]] = []
        self.write("log", "")
        self.listen()

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return str(self.directory / name)

    def listen(self, tls: ssl.SSLContext | None = None) -> None:
        self.server = Server(("", self.port), Request)
        self.server.rig = self
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def unlisten(self) -> None:
        self.server.shutdown()
        self.server.socket.shutdown(socket.SHUT_RDWR)
        self.server.server_close()

    def spawn(self, *command: str, **environment: str) -> None:
        with open(self.directory / "log", "w") as log:
            self.workers.append(subprocess.Popen(command, stderr=log, env=os.environ | environment))

    def work(self, *flags: str, **environment: str) -> None:
        self.spawn("kathikon", "work", "--url", self.url, "--queue", self.queue, "--secret-file", self.secret_file, *flags, **environment)

    def resolve(self, address: str) -> None:
        self.write("hosts", f"{address} app.test\n")

    def work_by_name(self, address: str, sources: str = "files") -> None:
        """Starts a worker that finds the endpoint in a private hosts file, which resolve() changes. The source "dns" always fails."""
        self.resolve(address)
        self.write("nsswitch.conf", f"hosts: {sources}\n")
        self.write("resolv.conf", "nameserver 127.0.0.1\n")
        script = 'for file in hosts nsswitch.conf resolv.conf; do mount --bind "$0/$file" "/etc/$file" || exit; done; exec "$@"'
        self.spawn("unshare", "--mount", "sh", "-c", script, str(self.directory), "kathikon",
                   "work", f"--url=http://app.test:{self.port}/", "--insecure", "--queue", self.queue, "--secret-file", self.secret_file)

    def exit_code(self) -> int:
        return self.workers.pop().wait(HANG_S)

    def stop(self) -> None:
        while self.workers:
            self.workers[-1].terminate()
            assert self.exit_code() == 0

    def enqueue(self, *args: Any, **options: Any) -> str:
        return str(api("jobs", {"worker": "task", "queue": self.queue, "args": args, "max_attempts": 1, **options})["id"])

    def log(self) -> str:
        return (self.directory / "log").read_text()

    def logs(self, text: str) -> None:
        until(lambda: text in self.log())
