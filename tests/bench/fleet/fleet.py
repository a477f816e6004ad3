"""Three nodes and their simulated workers."""
import contextlib
import http.client
import json
import math
import re
import signal
import statistics
import subprocess
import time
from collections import Counter
from pathlib import Path

from nodes import BUILD, ROOT, enable_tls, harness, servers, three_nodes

GENERATOR = BUILD / "tests/bench/fleet/load_main"
GENERATOR_WORKERS = 2000
POLL_SECONDS = 1.5
WATCH_SECONDS_MAX = 32  # Longer than a lease.
RECOVERED = 0.95  # Some workers are always between two polls.
BUSY_JOB = '{"worker":"work","queue":"busy"}\n'
BUSY_JOBS_PER_SECOND = 50  # For each worker; see JOB_MS in workers.c.
BUSY_SECONDS = 6  # The time that the busy workers get to find the leader.
FILL_JOBS = 5000  # Per request.

Figures = dict[str, float]


class Fleet:
    def __init__(self, stack: contextlib.ExitStack, program: Path, tls: bool, settings: dict[str, object], certificates: bool = False,
                 busy: int = 0) -> None:
        self.busy = busy  # These workers are idle until start_work().
        self.stack, self.nodes = stack, three_nodes(stack, program, **{"election_timeout": 1000, **settings})
        self.tls = enable_tls(self.nodes, certificates) if tls else None
        self.scheme = "https" if tls else "http"
        files = [("CA", "ca.crt")] * tls + [("CERT", "bench.crt"), ("KEY", "bench.key")] * certificates
        self.client_environment = {"KATHIKON_URL": ",".join(f"{self.scheme}://{node.http}" for node in self.nodes),
                                   **{f"KATHIKON_TLS_{name}": f"{self.nodes.directory}/certificates/{file}" for name, file in files}}
        stack.enter_context(self.nodes)
        self.leader, self.ports = self.nodes.index(self.nodes.leader()), [node.http_port for node in self.nodes]
        self.connections = [stack.enter_context(contextlib.closing(self.connect(port))) for port in self.ports]
        self.alive, self.workers, self.cluster_id, self.failed_at = [0, 1, 2], 0, "", 0.0
        self.generators: list[subprocess.Popen[bytes]] = []
        for node in self.alive:
            servers.wait_for("a node to be ready", lambda node=node: self.call(node, "GET", "/v1/cluster"))
        self.empty_kib = self.memory_kib()

    def connect(self, port: int) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", port, timeout=3, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", port, timeout=3)

    def call(self, node: int, method: str, path: str, lines: str | None = None) -> str:
        connection = self.connections[node]
        try:
            connection.request(method, path, lines, {"Content-Type": "application/x-ndjson"} if lines else {})
            response = connection.getresponse()
            body = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise OSError(f"{method} {path}: {error}") from error
        if response.status != 200:
            raise OSError(f"{method} {path}: {response.status} {body[:300]}")
        self.cluster_id = response.getheader("Kathikon-Cluster", self.cluster_id)
        return body

    def waiting(self) -> float:
        """Returns the number of claims that wait on the leader, or NaN if no leader responds."""
        for node in sorted(self.alive * 2, key=lambda node: node != self.leader):  # A full node closes idle connections.
            with contextlib.suppress(OSError):
                metrics = dict(re.findall(r"(?m)^kathikon_(\w+) (\d+)$", self.call(node, "GET", "/metrics")))
                if metrics["is_leader"] == "1":
                    self.leader = node
                    return int(metrics["claims_waiting"])
        return math.nan

    def counters(self) -> Counter[str]:
        for generator in self.generators:
            generator.send_signal(signal.SIGUSR1)
        return sum(map(read_counters, self.generators), Counter())

    def memory_kib(self) -> int:
        return sum(int(Path(f"/proc/{node.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) for node in self.nodes)

    def add(self, count: int, ramp: float, surveys: str) -> None:
        """Starts a load generator, whose workers start during the next `ramp` seconds."""
        jobs = '{"worker":"hold","queue":"held"}\n' * math.ceil(count / 10)
        servers.wait_for("an enqueue", lambda: self.call(self.leader, "POST", "/v1/jobs", jobs))
        command = [GENERATOR, self.workers + 1, count, round(1000 * ramp), self.scheme, self.cluster_id, *self.ports, surveys, self.busy]
        environment = harness.ENVIRONMENT | self.client_environment
        self.generators.append(self.stack.enter_context(servers.process(command, stdout=subprocess.PIPE, env=environment)))
        read_counters(self.generators[-1])
        self.workers += count

    def grow(self, workers: int) -> None:
        """Adds workers up to this total. They start during whole poll periods, so that their polls are spread evenly."""
        while count := min(workers - self.workers, GENERATOR_WORKERS):
            # Faster TLS handshakes would saturate two cores, and the fleet would not be idle when it is measured.
            ramp = POLL_SECONDS * math.ceil(count / (125 if self.tls else 2000))
            self.add(count, ramp, "settled")
            time.sleep(ramp)
        time.sleep(POLL_SECONDS)

    def measure_idle(self, seconds: float) -> Figures:
        def totals() -> Figures:
            return {"connects": self.counters()["connects"], "time": time.monotonic(),
                    "cpu": sum(servers.cpu_us(node.process.pid) for node in self.nodes) / self.workers,
                    "generator_cpu": sum(servers.cpu_us(generator.pid) for generator in self.generators) / self.workers}

        before = totals()
        time.sleep(seconds)
        after = totals()
        rates = {name: (after[name] - before[name]) / (after["time"] - before["time"]) for name in ("cpu", "generator_cpu", "connects")}
        return {"served": self.counters()["served"], "memory": (self.memory_kib() - self.empty_kib) / self.workers, **rates}

    def start_work(self) -> Figures:
        """Gives the busy workers enough jobs to outlast the fault. Returns their figures for the last second of BUSY_SECONDS."""
        if not self.busy:
            return {}
        node = self.nodes[self.leader]
        node.call("POST", "/v1/queues/busy/pause")
        for _ in range(0, self.busy * BUSY_JOBS_PER_SECOND * (BUSY_SECONDS + WATCH_SECONDS_MAX), FILL_JOBS):
            status, result = node.request("POST", "/v1/jobs", BUSY_JOB * FILL_JOBS, {"Content-Type": "application/x-ndjson"})
            if status != 200:
                raise servers.Failure(f"cannot fill the queue of the busy workers: {status} {result}")
        node.call("POST", "/v1/queues/busy/resume")
        time.sleep(BUSY_SECONDS - 1)
        before, began = self.counters(), time.monotonic()
        time.sleep(1)
        after = self.counters()
        return {"direct": after["direct"], "completions": (after["completions"] - before["completions"]) / (time.monotonic() - began)}

    def fail_leader(self, fault: signal.Signals) -> None:
        self.waiting()  # Leadership may have moved.
        self.alive.remove(self.leader)
        self.nodes[self.leader].process.send_signal(fault)
        self.failed_at = time.monotonic()
        for generator in self.generators:
            generator.send_signal(signal.SIGUSR2)

    def is_watching(self) -> bool:
        return time.monotonic() < self.failed_at + WATCH_SECONDS_MAX

    def measure_failover(self) -> float:
        """Returns the milliseconds from the fault until the idle workers wait on the new leader and the busy ones work, or else NaN."""
        while self.is_watching():
            if self.waiting() >= RECOVERED * (self.workers - self.busy) and (not self.busy or self.counters()["working"] >= RECOVERED * self.busy):
                return 1000 * (time.monotonic() - self.failed_at)
            time.sleep(0.01)
        return math.nan

    def measure_survival(self) -> Figures:
        """Watches the fleet after the fault, until a heartbeat has shown every worker whether it still has its session and lease."""
        samples: list[float] = []
        while True:
            time.sleep(0.5)
            if not math.isnan(waiting := self.waiting()):
                samples.append(waiting)
            counters = self.counters()
            unrenewed = self.workers - counters["renewed"] - counters["lost_sessions"]
            if unrenewed == 0 or not self.is_watching():
                return {"waiting": statistics.median(samples[-5:] or [math.nan]), "unrenewed": unrenewed,
                        **{name: counters[name] for name in ("served", "lost_sessions", "leases", *(("working", "direct") if self.busy else ()))},
                        "lost_leases": max(counters["lost_leases"], self.stop_and_count_expired_leases(self.nodes[self.alive[0]]))}

    def stop_and_count_expired_leases(self, witness: harness.Node) -> int:
        """Asks a node, because a worker whose heartbeats get no response never learns that it has lost its lease."""
        for generator in self.generators:
            generator.kill()  # A collapsed node would not respond otherwise.
        return int(witness.call("GET", "/metrics").split("\nkathikon_leases_expired_total ")[1].split()[0])


def program_of(release: str) -> Path:
    """Returns the optimized kathikond of a release, which may also be given as that program's path."""
    if "/" in release:
        return Path(release).resolve()
    return Path(subprocess.check_output([ROOT / "tests/bench/build_release.sh", release], text=True).strip(), "kathikond")


def read_counters(generator: subprocess.Popen[bytes]) -> Counter[str]:
    if not (line := generator.stdout.readline()):
        raise servers.Failure("a load generator has exited")
    return Counter(json.loads(line))
