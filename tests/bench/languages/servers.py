"""The servers that the language benchmark runs against: Kathikon, Redis and PostgreSQL."""
import contextlib
import functools
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "integration/harness"))
import harness

ROOT, BUILD, Failure = harness.ROOT, harness.BUILD, harness.Failure
QUEUE = "bench"
JOB = json.dumps({"worker": "noop", "queue": QUEUE, "args": {"t": 0, "pad": "x" * 84}}).encode() + b"\n"
FILL_JOBS = 5000  # Jobs per request when the benchmark fills the queue.
PACKAGES = {"conda": ["redis-server=8.8", "nodejs=26"], "npm": ["bullmq@6.9", "ioredis@6.2", "pg-boss@12.45", "graphile-worker@0.18"]}


@functools.cache
def installed(kind: str) -> Path:
    """Returns the directory of the packages from conda-forge or npm. The first call on a machine installs them."""
    return Path(subprocess.check_output([ROOT / "tests/support/environment", kind, *PACKAGES[kind]], text=True).strip())


def wait_for(what, condition, seconds=60):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.02)
    raise Failure(f"waited {seconds} s for {what}")


def cpu_us(pid):
    """Returns the CPU time of a process and its running descendants, including threads that have ended."""
    try:
        total = time.clock_gettime_ns((~pid << 3) | 2) / 1000  # Linux's id of the process's CPU clock.
        children = [int(child) for path in Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split()]
    except OSError:
        return cpu_us(pid) if Path(f"/proc/{pid}").exists() else 0  # A thread or the process has just ended.
    return total + sum(map(cpu_us, children))


@contextlib.contextmanager
def process(command, stop=signal.SIGKILL, **options):
    """Runs a command in its own process group, and kills that group at the end."""
    child = subprocess.Popen([str(word) for word in command], start_new_session=True, **{"stdin": subprocess.DEVNULL, **options})
    try:
        yield child
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, stop)
        child.wait()


def reserve_ports(stack: contextlib.ExitStack, count: int) -> list[int]:
    return [stack.enter_context(harness.reserve_port()).getsockname()[1] for _ in range(count)]


class Site:
    """The disks and the network of one side's servers. These are the machine's own, whereas imitated_site.py imitates slower ones."""

    parent: str | None = None

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack

    def directory(self) -> str:
        """Returns a new directory for the servers' data."""
        return self.stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-", dir=self.parent))

    def disk(self) -> dict[str, str]:
        """Returns the environment variables that give a new server its disk."""
        return {}

    def routes(self, ports: list[int]) -> dict[int, int]:
        """Maps each of the servers' ports to the port through which the other processes reach it."""
        return {port: port for port in ports}

    def syncs(self) -> list[tuple[int, int]]:
        """Returns the number of syncs and their total nanoseconds for each imitated disk."""
        return []


class Cluster:
    """Nodes with default settings. The packages get the URLs of all nodes. With `near`, they reach one follower without a delay."""

    def __init__(self, stack: contextlib.ExitStack, site: Site, size: int = 3, near: bool = False, program: Path = BUILD / "kathikond") -> None:
        nodes = harness.Cluster(size, Path(site.directory()), new_session=True, program=program)
        routes = site.routes([port for node in nodes for port in (node.peer_port, node.client_port, node.http_port)])
        members = " ".join(f"{node.id}=127.0.0.1:{routes[node.peer_port]}" for node in nodes)
        for node in nodes:
            node.settings.update(members=members, advertise_client=f"127.0.0.1:{routes[node.client_port]}")
            node.environment.update(site.disk())
        stack.enter_context(nodes)
        self.processes, self.leader = [node.process for node in nodes], nodes.leader()
        self.followers = [node for node in nodes if node is not self.leader]
        if near:
            routes[self.followers[0].http_port] = self.followers[0].http_port
        self.environment = {"KATHIKON_URL": ",".join(f"http://127.0.0.1:{routes[node.http_port]}" for node in nodes)}

    def status(self):
        return self.leader.call("GET", "/v1/cluster")

    def waiting(self):
        return self.status()["counts"]["available"]

    def finished(self):
        return self.status()["completed_total"]

    def counters(self) -> dict[str, int]:
        """Returns the commands that the leader has received, those that came through a follower, and the log entries."""
        leader, *followers = (dict(re.findall(r"(?m)^kathikon_(\w+) (\d+)$", node.call("GET", "/metrics?brief=true")))
                              for node in (self.leader, *self.followers))
        return {"requests": int(leader["client_requests_total"]), "entries": int(leader["log_last_index"]),
                "forwarded": sum(int(follower["client_requests_total"]) for follower in followers)}

    def fill(self, count):
        for _ in range(0, count, FILL_JOBS):
            status, result = self.leader.request("POST", "/v1/jobs", JOB * FILL_JOBS, {"Content-Type": "application/x-ndjson"})
            if status != 200:
                raise Failure(f"cannot fill the queue: {status} {result}")

    def open_queue(self, is_open):
        self.leader.call("POST", f"/v1/queues/{QUEUE}/{'resume' if is_open else 'pause'}")


class Redis:
    """`synced` servers that sync each write, or with 0, one server that persists nothing. No server ever rewrites its log."""

    LISTS = {"bullmq": f"bull:{QUEUE}:wait", "celery": QUEUE, "sidekiq": f"queue:{QUEUE}"}

    def __init__(self, stack, site, system, synced):
        self.port, *self.replicas = reserve_ports(stack, max(synced, 1))
        self.list = self.LISTS[system]
        primary = site.routes([self.port])[self.port]
        self.environment = {"REDIS_PORT": str(primary), "REDIS_SYNCED": str(synced)}
        self.processes = []
        for port in self.port, *self.replicas:
            self.processes.append(stack.enter_context(process(
                [installed("conda") / "bin/redis-server", "--port", port, "--bind", "127.0.0.1", "--dir", site.directory(), "--save", "",
                 "--appendonly", "yes" if synced else "no", "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0,
                 "--repl-diskless-sync-delay", 0, *(["--replicaof", "127.0.0.1", primary] if port != self.port else [])],
                stdout=subprocess.DEVNULL, env=os.environ | site.disk())))
            wait_for("Redis to be ready", lambda port=port: self.call("PING", port) == "PONG")
        wait_for("the replicas of Redis", self.is_replicated)

    def is_replicated(self) -> bool:
        """Returns true if every replica is attached and appends to its log."""
        logging = "aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0", "master_link_status:up"
        return (self.call("INFO replication").count("state=online") == len(self.replicas)
                and all(set(logging) <= set(self.call("INFO", port).split()) for port in self.replicas))

    def finish(self) -> dict[str, str]:
        """Returns the server's version. Fails if the driver's writes were not replicated as the row claims."""
        if self.replicas and not (self.is_replicated() and "cmdstat_wait:" in self.call("INFO commandstats")):
            raise Failure("Redis has lost a replica, or the driver has not waited for one")
        return {"Redis": re.findall(r"redis_version:(\S+)", self.call("INFO server"))[0]}

    def call(self, command, port=None):
        with socket.create_connection(("127.0.0.1", port or self.port), 60) as connection, connection.makefile("rb") as response:
            connection.sendall(command.encode() + b"\r\n")
            line = response.readline().decode().strip()
            return response.read(int(line[1:])).decode() if line.startswith("$") else line[1:]

    def waiting(self):
        return int(self.call(f"LLEN {self.list}"))

    def finished(self):
        """Returns a number that grows by one for each job that a worker takes, while no jobs are added."""
        return -self.waiting()

    def counters(self) -> dict[str, int]:
        """Returns the reads from client connections, so a pipeline counts as one request."""
        return {"requests": int(re.search(r"total_reads_processed:(\d+)", self.call("INFO stats"))[1])}


class Postgres:
    """`synced` servers. A commit waits for the primary's sync, and for the sync of one standby if there are any."""

    WAITING = {"pgboss": "pgboss.job where state = 'created'", "graphile": "graphile_worker._private_jobs where locked_at is null"}

    def __init__(self, stack: contextlib.ExitStack, site: Site, system: str, synced: int) -> None:
        self.programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        self.port, *self.standbys = reserve_ports(stack, synced)
        self.rows = self.WAITING[system]
        primary = site.routes([self.port])[self.port]
        self.environment = {"POSTGRES_PORT": str(primary)}
        folder = site.directory()
        user = "postgres" if os.getuid() == 0 else None  # PostgreSQL does not run as root.
        if user:
            shutil.chown(folder, user)
        run = functools.partial(subprocess.run, user=user, cwd=folder, stdout=subprocess.DEVNULL, check=True)
        run([self.programs / "initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--locale=C", str(self.port)])
        for port in self.standbys:
            run(["cp", "-a", str(self.port), str(port)])
            run(["touch", f"{port}/standby.signal"])
        run(["sync", "-f", "."])  # Otherwise the kernel writes these files during a measurement.
        self.processes = []
        for port in self.port, *self.standbys:
            role = (f"--primary_conninfo=host=127.0.0.1 port={primary} user=postgres" if port != self.port
                    else f"--synchronous_standby_names={'ANY 1 (*)' if self.standbys else ''}")
            self.processes.append(stack.enter_context(process(
                [self.programs / "postgres", "-D", port, "-p", port, "-h", "127.0.0.1", "-k", "", "--jit=off", role],
                stop=signal.SIGQUIT,  # SIGKILL would leave its children running.
                user=user, cwd=folder, stderr=subprocess.DEVNULL, env=os.environ | site.disk())))
            wait_for("PostgreSQL to be ready", lambda: self.synchronous_standbys() == len(self.processes) - 1)

    def call(self, statement: str) -> str:
        result = subprocess.run([self.programs / "psql", "-XAt", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-c", statement],
                                capture_output=True, text=True, timeout=60)
        if result.returncode:
            raise OSError(result.stderr)
        return result.stdout.strip()

    def synchronous_standbys(self) -> int:
        return int(self.call("select count(*) from pg_stat_replication where state = 'streaming' and sync_state = 'quorum'"))

    def finish(self) -> dict[str, str]:
        """Returns the server's version. Fails if a standby is missing."""
        if self.synchronous_standbys() != len(self.standbys):
            raise Failure("PostgreSQL has lost a standby")
        return {"PostgreSQL": self.call("show server_version").split()[0]}

    def waiting(self) -> int:
        return int(self.call(f"select count(*) from {self.rows}"))

    def vacuum(self) -> None:
        """Removes dead rows and updates the planner's statistics, because autovacuum would not start within a short run."""
        self.call(f"vacuum (analyze, index_cleanup on, truncate off) {self.rows.split()[0]}")

    def counters(self) -> dict[str, int]:
        """Returns 0 requests, because PostgreSQL updates its counters only once a second."""
        return {"requests": 0}
