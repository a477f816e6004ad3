"""The HTTP endpoint of the push worker. While the file `status` exists, every request gets the status in that file."""
import base64
import contextlib
import hmac
import json
import os
import select
import signal
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import api
from history import TICK_MS, checksum

LOST = (404, 409, 410)  # A handler can outlive its lease, and even its job.
key = base64.b64decode(Path("secret").read_text().removeprefix("whsec_"))
journal = open(os.environ["JOURNAL"], "ab", buffering=0)


def call(method: str, job: dict, route: str, body: dict | None = None) -> dict:
    response = api.call(method, f"/v1/jobs/{job['id']}/{route}", body, accept=LOST)
    if response is None:
        raise ConnectionAbortedError
    return response


def run_step(job: dict, result: str) -> str:
    """Saves a step in the format of the packages, which may run the job's other attempts."""
    if saved := call("GET", job, "checkpoint").get("checkpoint"):
        return saved["charge"]
    call("PUT", job, "checkpoint", {"token": job["token"], "number": 1, "checkpoint": {"charge": result}})
    return result


def read_upstream(job: dict) -> list | None:
    page = call("GET", job, "before")
    return None if page["gone"] or page["kind"] == "nothing" else [[other["id"], other.get("result")] for other in page["jobs"]]


class Handler(BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            super().handle()

    def read_job(self) -> dict:
        size = int(self.headers.get("Content-Length", 1))
        if len(body := self.rfile.read(size)) < size:
            raise ConnectionAbortedError
        signed = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode() + body
        if self.headers["webhook-signature"] != "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode():
            self.log_error("the signature is wrong")
            os._exit(1)
        return json.loads(body)

    def respond(self, status: int, body: str = "") -> None:
        self.send_response(status)
        self.send_header("Kathikon-Handled", "true")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_POST(self) -> None:
        job = self.read_job()
        with contextlib.suppress(FileNotFoundError):
            if status := Path("status").read_text():
                self.respond(int(status))
                return
        if "ping" in job:
            self.respond(204)
        else:
            {"task": self.task, "timed": self.timed}[job["worker"]](job, **job["args"])

    def task(self, job: dict, data: str, step: bool, failures: int, upstream: bool, needs: str) -> None:
        run = {"job": job["id"], "result": uuid.uuid4().hex, "checksum": checksum(data)}
        try:
            if step:
                run["step"] = run_step(job, run["result"])
            if upstream:
                run["upstream"] = read_upstream(job)
        finally:
            journal.write(json.dumps(run).encode() + b"\n")
        self.respond(500 if job["attempt"] <= failures or not os.path.exists(needs) else 200, json.dumps(run["result"]))

    def timed(self, job: dict, ticks: int, hold: str, crashes: bool) -> None:
        def note(event: str) -> None:
            journal.write(f"{job['id']} {job['token']} {event} {time.time_ns() // 10**6}\n".encode())

        note("starts")
        while (ticks := ticks - 1) >= 0 or os.path.exists(hold):
            if select.select([self.connection], [], [], TICK_MS / 1000)[0]:
                raise ConnectionAbortedError  # The worker stops a handler by closing its connection.
            note("runs")
        note("crashes" if crashes else "returns")
        if crashes:
            os.kill(os.getpid(), signal.SIGKILL)
        self.respond(204)


server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler)
print("listening", flush=True)
server.serve_forever()
