"""Checks that a bulk action starts no selected job, keeps each ordered group's order, and runs no dependent before its dependency.

A worker long-polls during the action. A proxy also claims every claimable job before each request of the action, and makes each HTTP
request as short as possible. A gap between requests, which an interruption would leave too, is therefore always found.
"""
import argparse
import re
import socket
import socketserver
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

from harness import BUILD, ENVIRONMENT, HANG_S, Cluster, wait_for
from kathikon import Client
from workload import QUEUES, TARGET, TASK, Workload

WAITING = ["scheduled", "available", "retryable"]
SHORTEST = "?run_ms=0&timeout_ms=600000"
# "undo" is a cancel followed by a retry. "state" and "members" are the HTTP filters without `states`.
INTERFACES = {"cancel": "cli http state members python group batch", "delete": "http state", "retry": "cli http python dead",
              "undo": "cli python", "move": "cli http group"}
ACTIONS = [f"{verb}:{interface}" for verb, interfaces in INTERFACES.items() for interface in interfaces.split()]


@contextmanager
def proxy(port, before_request):
    """Yields an address that forwards to `port`."""
    def copy(source, sink, is_request):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(OSError):
            while data := source.recv(1 << 20):
                if is_request:
                    before_request()
                    data = re.sub(rb"^(POST /v1/jobs/\w+)\S*", rb"\1" + SHORTEST.encode(), data)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def serve(client, *_):
        with socket.create_connection(("127.0.0.1", port)) as node:
            threading.Thread(target=copy, args=(node, client, False), daemon=True).start()
            copy(client, node, True)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), serve) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield f"127.0.0.1:{server.server_address[1]}"
        server.shutdown()


class Round:
    def __init__(self, node, seed, verb, interface):
        self.node, self.verb, self.interface = node, verb, interface
        self.load = Workload(node, seed, verb, interface in ("batch", "members"), "g0" if (verb, interface) == ("cancel", "group") else None)
        self.started, self.running, self.is_acting = [], [], False

    def finish(self, leases):
        leases = [lease for lease in leases if not self.load.jobs[lease["id"]].never_ends]
        for verb, fields in ("complete", {}), ("fail", {"reason": "again", "permanent": True}):
            if rows := [lease | fields for lease in leases if self.load.jobs[lease["id"]].fails == (verb == "fail")]:
                self.load.post("jobs/" + verb, jobs=rows)

    def work(self, wait_ms=0):
        """Runs every claimable job. Except in a retry, no job finishes during the action, so each start is the action's doing."""
        while leases := self.load.claim(wait_ms):
            self.started.extend([self.load.jobs[lease["id"]] for lease in leases])
            (self.running.extend if self.is_acting and self.verb != "retry" else self.finish)(leases)

    def is_drained(self):
        is_settled, count = self.load.is_settled(), len(self.started)
        self.work()
        return is_settled and len(self.started) == count

    def act(self, verb, states, before_request):
        moves = verb == "move"
        commands = {"cli": [verb, "--task", TASK, "--state", ",".join(states), *["--to", TARGET] * moves],
                    "group": ["group", verb, QUEUES[0], "g0", *[TARGET] * moves],
                    "batch": ["batch", "cancel", self.load.batch], "dead": ["dead", "retry", "--task", TASK]}
        filters = {"http": {"task": TASK, "states": states}, "state": {"task": TASK, "state": states[0]}, "members": {"batch": self.load.batch}}
        if self.interface in commands:
            with proxy(self.node.client_port, before_request) as address:
                subprocess.run([BUILD / "kathikon", "--nodes", address, "--timeout", f"{HANG_S}s", "--yes", *commands[self.interface]],
                               env=ENVIRONMENT, stdout=subprocess.DEVNULL, timeout=HANG_S, check=True)
        elif self.interface == "python":
            with proxy(self.node.http_port, before_request) as address:
                getattr(Client("http://" + address, timeout=HANG_S).jobs(task=TASK, states=states), verb + "_all")()
        else:
            body = {"where": filters[self.interface], **({"queue": TARGET} if moves else {})}
            for _ in range(10000):
                before_request()
                step = self.load.post(f"jobs/{'change' if moves else verb}{SHORTEST}", **body)
                if not step["more"]:
                    return
                body = {"next": step["next"]}
            raise AssertionError("the action does not end")

    def act_with_worker(self, states):
        def long_poll():
            while self.is_acting:
                self.work(50)
        self.is_acting = True
        with ThreadPoolExecutor() as threads:
            worker = threads.submit(long_poll)
            try:
                self.act(self.verb, states, self.work)
                wait_for(self.is_drained)
            finally:
                self.is_acting = False
            worker.result()

    def faults(self):
        """Runs the action, and yields what went wrong with which job."""
        load, states = self.load, ["discarded", "cancelled"] if self.verb == "retry" else WAITING
        if self.verb == "undo":
            self.act("cancel", WAITING, lambda: None)
            self.verb, states = "retry", ["cancelled"]
        states = states[:1] if self.interface in ("dead", "state") else states
        wanted = {"queue": QUEUES[0], "group": "g0"} if self.interface == "group" else {"worker": TASK}
        selected = {job for job, _ in load.listed(states) if wanted.items() <= job.fields.items()}
        assert selected
        self.act_with_worker(states)
        if self.verb != "retry":
            yield from (("started", job) for job in self.started if job in selected and not job.is_due)
            yield from (("missed", job) for job, queue in load.listed(WAITING) if job in selected and queue != TARGET)
        if self.verb == "delete":
            yield from (("only cancelled", job) for job, _ in load.listed(["cancelled"]) if job in selected)
        if self.verb == "move":
            self.finish(self.running)
            load.wake(jobs[0] for jobs in load.ordered_groups)
        if self.verb in ("move", "retry"):
            wait_for(self.is_drained)
            yield from self.order_faults(selected)

    def order_faults(self, selected):
        position = {job: at for at, job in enumerate(self.started)}
        for jobs in self.load.ordered_groups:
            jobs = [job for job in jobs if job in selected]
            ran = sorted((job for job in jobs if job in position), key=position.get)
            restores_enqueue_order = self.verb == "retry" and ran == sorted(jobs, key=lambda job: job.id)[:len(ran)]
            if ran != jobs[:len(ran)] and not restores_enqueue_order:
                yield "reordered", jobs[0]
        for job, _ in self.load.listed(["cancelled", "discarded"]):
            if job in selected and job not in position and "after" not in job.fields:
                yield "missed", job
        for job in selected & position.keys():
            for first in selected.intersection(map(self.load.jobs.get, job.fields.get("after", ()))):
                has_failed = first.fails or first not in position
                if position.get(first, -1) > position[job] or (has_failed and job.fields["if_failed"] != "run"):
                    yield "overtook its dependency", job


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("actions", nargs="*", default=ACTIONS, help=" ".join(ACTIONS))
    parser.add_argument("--seeds", default="0:1", metavar="FIRST:END")
    options, failures = parser.parse_args(), 0
    for seed in range(*map(int, options.seeds.split(":"))):
        for action in options.actions:
            print(f"--seeds {seed}:{seed + 1} {action}", flush=True)
            with Cluster(1) as [node]:
                for fault in sorted({f"{what}: {job.kind}" for what, job in Round(node, seed, *action.split(":")).faults()}):
                    print("    FAILED:", fault, flush=True)
                    failures += 1
    return failures > 0


if __name__ == "__main__":
    sys.exit(main())
