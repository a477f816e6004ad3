"""The two sides of a comparison. Each subject has its own server, and is idle except during its measure() calls."""
import functools
import json
import os
import select
import shutil
import signal
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from imitated_site import ImitatedSite
from servers import BUILD, ROOT, Cluster, Failure, Postgres, Redis, Site, cpu_us, installed, process, wait_for

DRIVERS = "tests/bench/languages/drivers"
CACHE = ROOT / "build/bench-languages"
LEAD_IN_S = 0.25  # The start of each slice is not measured. After a pause, a package needs 30 responses to be busy again.


def output_of(*command, **options):
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True, **options).stdout


@functools.cache
def earlier_tree(revision):
    """Returns a directory with the packages of a release or a git revision, and with the current drivers."""
    releases = dict(line.split() for line in output_of("tests/releases/build", "--list", text=True).splitlines())
    archive = output_of("git", "archive", releases.get(revision, revision), "client")
    tree = CACHE / "earlier"
    shutil.rmtree(tree, ignore_errors=True)
    shutil.copytree(ROOT / DRIVERS, tree / DRIVERS)
    output_of("tar", "-x", "-C", tree, input=archive)
    return tree


@functools.cache
def driver(language, tree):
    """Returns the command of a language's driver for the packages in `tree`. Compiles the driver first if necessary."""
    drivers, build = tree / DRIVERS, tree / "build/bench-languages" / language
    build.parent.mkdir(parents=True, exist_ok=True)
    if language == "go":
        environment = {**os.environ, "GOFLAGS": "-mod=mod", "GOPROXY": "off", "GOWORK": "off"}
        subprocess.run(["go", "build", "-o", build, drivers / "go/main.go"], cwd=tree / "client/go", env=environment, check=True)
        return [build]
    if language == "elixir":
        shutil.rmtree(build / "driver", ignore_errors=True)
        environment = {**os.environ, "MIX_ENV": "prod", "MIX_BUILD_PATH": build, "MIX_HOME": build, "ERL_LIBS": build / "lib"}
        subprocess.run(["mix", "compile"], cwd=tree / "client/elixir", env=environment, stdout=subprocess.DEVNULL, check=True)
        subprocess.run(["elixirc", "-o", build / "driver", drivers / "elixir.ex"], env=environment, check=True)
        return ["elixir", "-pa", build / "lib/kathikon/ebin", "-pa", build / "driver", "-e", "Driver.main(System.argv())", "--"]
    if language == "javascript":
        return [installed("conda") / "bin/node", drivers / "javascript.mjs"]
    return {"python": ["/usr/bin/python3", "-B", drivers / "python.py"], "ruby": ["ruby", "-W0", drivers / "ruby.rb"]}[language]


class Subject:
    """A driver and its server. A subclass starts the load, and defines jobs(), the counter that measure() reads."""

    def __init__(self, stack, row, system):
        tree, language, programs = ROOT, row.language, BUILD
        if system == "javascript":
            language, system = system, "kathikon"
        elif system not in ("kathikon", *Redis.LISTS, *Postgres.WAITING):
            tree, system = earlier_tree(system), "kathikon"
            if row.their_nodes:
                programs = Path(output_of("tests/bench/build_release.sh", row.their_nodes, text=True).strip())
        self.stack, self.system, self.command = stack, system, [*driver(language, tree), system]
        self.site = (ImitatedSite if row.imitated else Site)(stack)
        if system == "kathikon":
            self.server = Cluster(stack, self.site, row.synced or 3, row.near, programs / "kathikond")
        else:
            self.server = (Redis if system in Redis.LISTS else Postgres)(stack, self.site, system, row.synced)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("KATHIKON_")}
        self.environment = {**inherited, **self.server.environment,
                            "PYTHONPATH": str(tree / "client/python"), "RUBYLIB": str(tree / "client/ruby/lib")}
        if row.language == "javascript" and system != "kathikon":
            self.environment["NODE_PATH"] = str(installed("npm") / "node_modules")
        self.clients = []

    def start(self, *words, stdout=subprocess.DEVNULL, **options):
        self.clients.append(self.stack.enter_context(process([*self.command, *words], env=self.environment, stdout=stdout, **options)))

    def finish(self) -> dict[str, str]:
        """Checks that the servers are intact, and returns the versions of the other queue, its runtime and its server."""
        self.check()
        if self.system == "kathikon":
            return {}
        return {**json.loads(output_of(*self.command, "versions", env=self.environment, timeout=60)), **self.server.finish()}

    def set_running(self, is_running):
        os.killpg(self.clients[-1].pid, signal.SIGCONT if is_running else signal.SIGSTOP)

    def check(self):
        for child in self.clients + self.server.processes:
            if child.poll() is not None:
                raise Failure(f"{' '.join(child.args)} has exited with code {child.returncode}")

    def await_first_job(self, before):
        wait_for(f"the first job of {self.system}", lambda: self.check() or self.jobs() != before)
        self.set_running(False)

    def server_us(self):
        return sum(cpu_us(child.pid) for child in self.server.processes)

    def settle(self):
        """Waits up to three seconds for the server's background work, which would slow down the other subject."""
        for _ in range(100):
            before = self.server_us()
            time.sleep(0.03)
            if self.server_us() - before < 3000:
                return

    def is_starved(self):
        """Returns true if the load has run out of jobs."""
        return False

    def sample(self):
        return {**self.server.counters(), "jobs": self.jobs(), "took": time.monotonic(),
                "client_us": sum(cpu_us(child.pid) for child in self.clients), "server_us": self.server_us()}

    def measure(self, seconds):
        """Runs the load for one slice. Returns its rate as `value`, and its costs per job."""
        self.set_running(True)
        time.sleep(LEAD_IN_S)
        syncs, before = self.site.syncs(), self.sample()
        time.sleep(seconds)
        wait_for(f"a job of {self.system}", lambda: self.check() or self.jobs() > before["jobs"] or self.is_starved())
        costs = {name: total - before[name] for name, total in self.sample().items()}
        jobs, took = costs.pop("jobs"), costs.pop("took")
        disks = {"sync_ms": self.site.sync_ms(syncs)} if syncs else {}
        self.set_running(False)
        self.settle()
        return {"value": jobs / took, **disks, **{name: total / max(jobs, 1) for name, total in costs.items()}}


class Producer(Subject):
    def __init__(self, stack, row, system):
        super().__init__(stack, row, system)
        self.start("enqueue", row.concurrency)
        self.await_first_job(0)

    def jobs(self):
        return self.server.waiting()


class Worker(Subject):
    """A worker that drains a backlog. The backlog is refilled between slices."""

    def __init__(self, stack, row, system):
        super().__init__(stack, row, system)
        self.rate = 1000  # The highest rate so far, in jobs per second.
        self.refill(2)
        before = self.jobs()
        self.start("work", row.concurrency, row.prefetch, *([row.job_ms] if row.job_ms else []))
        self.await_first_job(before)

    def jobs(self):
        return self.server.finished()

    def set_running(self, is_running):
        if self.system == "kathikon":
            self.server.open_queue(is_running)  # A stopped worker would conclude that its handlers are too slow to prefetch.
        else:
            super().set_running(is_running)

    def refill(self, seconds):
        wanted, waiting = int(2 * self.rate * seconds), self.server.waiting()
        if waiting >= wanted:
            return
        if self.system == "kathikon":
            self.server.fill(wanted - waiting)
        else:  # Starting a peer's producer is slow, so it fills the queue for several slices.
            subprocess.run([*self.command, "fill", str(2 * wanted - waiting)], env=self.environment, check=True, timeout=120)
        self.settle()

    def is_starved(self):
        return self.server.waiting() == 0

    def measure(self, seconds):
        for _ in range(8):
            self.refill(LEAD_IN_S + seconds)
            result = super().measure(seconds)
            if not self.is_starved():
                self.rate = max(self.rate, result["value"])
                return result
            self.rate *= 3
        raise Failure(f"the worker of {self.system} keeps emptying its backlog")


class Latency(Subject):
    """An idle worker that prints each job's latency, and a producer that pauses for 5 ms between jobs."""

    def __init__(self, stack, row, system):
        super().__init__(stack, row, system)
        self.output = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kathikon-bench-")), "latencies")
        self.start("work", row.concurrency, 0, stdout=stack.enter_context(self.output.open("wb")))
        self.start("pace")
        self.await_first_job(0)

    def jobs(self):
        return self.output.read_text().count("\n")

    def measure(self, seconds):
        """Runs the load for one slice. Returns the median latency in milliseconds as `value`."""
        self.set_running(True)
        time.sleep(LEAD_IN_S)
        first = self.jobs() + 1  # The job in progress may have been enqueued before the pause.
        time.sleep(seconds)
        wait_for(f"a job of {self.system}", lambda: self.check() or self.jobs() > first)
        self.set_running(False)
        return {"value": statistics.median(map(float, self.output.read_text().split("\n")[first:-1]))}


class CountingDriver(Subject):
    """A driver of a PostgreSQL queue. It prints its count of jobs on request, because counting rows would slow the database."""

    def start(self, *words: object) -> None:
        super().start(*words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def jobs(self) -> int:
        if not self.clients:
            return 0
        child = self.clients[0]
        child.stdin.write(b"\n")
        if not select.select([child.stdout], [], [], 60)[0] or not (count := child.stdout.readline()):
            raise Failure(f"the driver of {self.system} does not print its count")
        return int(count)


class PostgresProducer(CountingDriver, Producer):
    pass


class PostgresWorker(CountingDriver, Worker):
    def refill(self, seconds: float) -> None:
        if not self.clients:
            output_of(*self.command, "fill", "0", env=self.environment, timeout=60)  # Creates the tables.
        super().refill(seconds)
        self.server.vacuum()
        self.settle()


class Native:
    """`kathikon bench`, which uses libkathikon with one job per request."""

    def __init__(self, stack, row):
        self.server, self.concurrency = Cluster(stack, Site(stack)), row.concurrency
        self.phase = "complete" if row.load == "work" else "enqueue"
        self.rate = 1000

    def measure(self, seconds):
        jobs = max(int(self.rate * seconds), 10 * self.concurrency)
        output = subprocess.run([BUILD / "kathikon", "bench", "--json", f"--jobs={jobs}", f"--concurrency={self.concurrency}",
                                 "--batch=1", "--nodes", self.server.leader.client], capture_output=True, check=True, timeout=300)
        self.rate = next(phase["jobs_per_second"] for phase in json.loads(output.stdout)["phases"] if phase["phase"] == self.phase)
        return {"value": self.rate}

    def finish(self) -> dict[str, str]:
        return {}


def subject(stack, row, system):
    """Starts one side of a row. `system` is kathikon, another queue, javascript for that package, or the revision of earlier packages."""
    if system == "libkathikon":
        return Native(stack, row)
    if system in Postgres.WAITING:
        return {"work": PostgresWorker, "enqueue": PostgresProducer}[row.load](stack, row, system)
    return {"work": Worker, "enqueue": Producer, "latency": Latency}[row.load](stack, row, system)
