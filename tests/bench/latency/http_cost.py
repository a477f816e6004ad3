#!/usr/bin/python3 -B
"""Measures the CPU time per enqueued job of the leader's HTTP thread and event loop. See ../README.md."""
import argparse
import base64
import contextlib
import os
import resource
import socket
import statistics
from dataclasses import dataclass
from pathlib import Path

from nodes import BUILD, body_size, enable_tls, print_table, request, sqs_request, three_nodes

TURNS = 7
JOB = {"worker": "noop", "args": {"text": "x" * 89}}
BASE64 = base64.b64encode(os.urandom(10000)).decode()


@dataclass
class Load:
    message: bytes = request("POST", "/v1/jobs", JOB)
    connections: int = 64
    rounds: int = 60  # In a round, each connection sends one request.
    jobs: int = 1  # Jobs per request.
    long_polls: int = 0
    tls: bool = False
    client_certificate: bool = False


LOADS = {
    "plain": Load(),
    "single": Load(connections=1, rounds=400),
    "polls": Load(connections=1, rounds=400, long_polls=2500),
    "bulk": Load(request("POST", "/v1/jobs/enqueue", {"jobs": [JOB] * 100}), 8, 20, jobs=100),
    "sqs": Load(sqs_request("SendMessage", QueueUrl="/0/messages", MessageBody="x" * 100)),
    "tls": Load(rounds=20, tls=True),
    "mtls": Load(rounds=20, tls=True, client_certificate=True),
    "text": Load(request("POST", "/v1/jobs", {"worker": "noop", "args": {"text": BASE64[:10000]}}), 16, 15),
    "base64": Load(request("POST", "/v1/jobs", {"worker": "noop", "args_base64": BASE64}), 16, 15),
}


def read_response(connection):
    received = b""
    while data := connection.recv(1 << 16):
        received += data
        head, complete, body = received.partition(b"\r\n\r\n")
        if complete and len(body) == body_size(head):
            return
    raise ConnectionError("the node closed the connection")


class Subject:
    """A cluster of one program, with open connections to its leader."""

    def __init__(self, stack, program, load):
        self.stack, self.load, nodes = stack, load, three_nodes(stack, program)
        self.tls = enable_tls(nodes, load.client_certificate) if load.tls else None
        self.leader = stack.enter_context(nodes).leader()
        for _ in range(load.long_polls):
            self.connect().sendall(request("POST", "/v1/jobs/claim", {"queues": ["empty"], "wait_ms": 300000}))
        self.connections = [self.connect() for _ in range(load.connections)]
        self.send_round(sqs_request("CreateQueue", QueueName="messages"))

    def connect(self):
        connection = socket.create_connection(("127.0.0.1", self.leader.http_port), 60)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self.stack.enter_context(self.tls.wrap_socket(connection, server_hostname="127.0.0.1") if self.tls else connection)

    def send_round(self, message):
        for connection in self.connections:
            connection.sendall(message)
        for connection in self.connections:
            read_response(connection)

    def measure(self):
        """Returns the microseconds per job of the HTTP thread, which is the busiest one beside the event loop, and of that loop."""
        pid = self.leader.process.pid
        before = cpu_us_by_thread(pid)
        for _ in range(self.load.rounds):
            self.send_round(self.load.message)
        jobs = self.load.rounds * self.load.connections * self.load.jobs
        used = {thread: (us - before.get(thread, 0)) / jobs for thread, us in cpu_us_by_thread(pid).items()}
        loop = used.pop(pid)
        return max(used.values()), loop


def cpu_us_by_thread(pid):
    return {int(task.name): int((task / "schedstat").read_text().split()[0]) / 1000 for task in Path(f"/proc/{pid}/task").iterdir()}


def measure_row(name, programs):
    with contextlib.ExitStack() as stack:
        subjects = [Subject(stack, program, LOADS[name]) for program in programs]
        turns = [[subject.measure() for subject in subjects] for _ in range(TURNS)]
    cells = [name]
    for thread in (0, 1):
        cell = f"{statistics.median(turn[0][thread] for turn in turns):.1f} µs"
        if len(programs) > 1:
            cell += f" (× {statistics.median(ours[thread] / theirs[thread] for ours, theirs in turns):.2f})"
        cells.append(cell)
    return cells


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("loads", nargs="*", default=list(LOADS), help=", ".join(LOADS))
    parser.add_argument("--against", metavar="KATHIKOND", help="alternate with this program, and also print the ratios to it")
    options = parser.parse_args()
    if unknown := set(options.loads) - set(LOADS):
        parser.error(f"unknown load {unknown.pop()}")
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    programs = [BUILD / "kathikond", *filter(None, [options.against])]
    print_table(["Load", "HTTP thread", "Event loop"], [measure_row(name, programs) for name in options.loads])


if __name__ == "__main__":
    main()
