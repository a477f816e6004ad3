"""The phase in which workers fail: supervised workers with random settings run jobs that take time, under worker_faults.py."""
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import api
import leases
import scheduler
import worker_faults
from history import BACKOFF_MS, SESSION_TTL_MS, SLOTS, UNFINISHED
from network import Link
from programs import LANGUAGES, Agent, Endpoint
from user import User
from waiting import Failure, spawn, wait_for

if TYPE_CHECKING:
    from run import Run

LEASES_MS = [2000, 4000, 4000, 8000, 2 * SESSION_TTL_MS]  # After a crash, a job can wait for its whole lease.


class Worker:
    """One worker, with its supervisor, its link to the cluster, and the user who fills its two queues."""

    def __init__(self, fleet: "Fleet", name: str, port: int, **settings: str) -> None:
        self.name, self.run, self.history, self.now_ms = name, fleet.run, fleet.run.history, fleet.run.cluster.now_ms
        self.user, self.hold = User(self.run), fleet.directory / f"{name}.hold"
        self.random, self.queues = self.user.random, [f"{name}-quick", f"{name}-slow"]
        self.link = Link(self.history, self.now_ms)
        settings |= {"SLOTS": str(SLOTS), "KATHIKON_SESSION_TTL_MS": str(SESSION_TTL_MS)}
        if name not in LANGUAGES:
            self.run.network.cli_link = self.link
        else:
            self.run.network.listen({port + api.HTTP - api.CLIENT + node: api.HTTP + node for node in api.NODES}, self.link)
            options = {"PREFETCH": self.random.choice(["0", "32", "32"]), "POOLS": self.random.choice(["", "yes", "yes"])}
            self.run.log(f"  {name}: {options}")
            settings |= {"KATHIKON_NODES": ",".join(f"127.0.0.1:{port + node}" for node in api.NODES), **options}
        for queue in self.queues:
            api.call("PATCH", f"/v1/queues/{queue}", {"backoff": "fixed", "backoff_base_ms": BACKOFF_MS, "jitter_percent": 0})
        self.agent, self.alive_ms = Agent(name, fleet.directory, self.queues, **settings), self.now_ms()
        self.host = self.agent  # The program that runs the handlers.

    def journal(self) -> str:
        return self.host.journal.read_text()

    @contextmanager
    def period(self, kind: str, name: str = "") -> Iterator[None]:
        """Records that a fault of this kind affects the worker, or else the named part, during the block."""
        start = self.now_ms()
        yield
        self.history.troubles.append([name or self.name, kind, start, self.now_ms()])

    def supervise(self) -> None:
        """Restarts the handlers' program if a job has crashed it. Any other exit is a failure."""
        now = self.now_ms()
        if self.host.process.poll() is not None:
            if " crashes " not in self.journal():
                self.host.check_alive()
            self.history.troubles.append([self.host.name, "death", self.alive_ms, self.now_ms()])
            self.host.start()
        self.alive_ms = now

    def wait_for(self, goal: str, condition: Callable[[], object]) -> None:
        wait_for(f"the {self.name} worker to {goal}", lambda: self.supervise() or condition(), pause_max=0.4)

    def job(self, ticks: int, waits: bool = False, crashes: bool = False, **options: object) -> dict:
        """Returns a job that runs for some ticks. If it `waits`, it then continues until the current fault is over."""
        options = {"lease_ms": self.random.choice(LEASES_MS), "max_attempts": self.random.choice([1, 2, 3, 3, 3, 4]), **options}
        job = self.user.job(self.queues[ticks > 0], 0, worker="timed", may_end=["discarded"] + ["completed"] * (not crashes), **options)
        return {**job, "args": {"ticks": ticks, "hold": self.hold.name if waits else "none", "crashes": crashes}}

    def backlog(self) -> list[dict]:
        """Returns enough quick jobs for a package to start prefetching."""
        return [self.job(0, max_attempts=3) for _ in range(40 if self.name in LANGUAGES else 2)]

    def trickle(self, seconds: float) -> None:
        """Enqueues a job about once a second."""
        for _ in range(round(seconds)):
            self.user.send([self.job(self.random.choice([0, 0, 2]))])
            time.sleep(1)
            self.supervise()

    def has_finished(self, job: dict) -> bool:
        return api.call("GET", f"/v1/jobs/{job['id']}")["state"] not in UNFINISHED

    def is_idle(self) -> bool:
        return not any(any(map(api.counts(queue).get, UNFINISHED)) for queue in self.queues)

    def occupy(self) -> None:
        """Gives the worker jobs that outlast a fault, and waits until one of them runs."""
        self.hold.touch()
        jobs = [self.job(self.random.choice([1, 6]), waits=True) for _ in range(3)]
        self.user.send(jobs)
        self.wait_for("run a job", lambda: any(job["id"] in self.journal() for job in jobs) or self.is_idle())

    def drain(self) -> None:
        self.hold.unlink(missing_ok=True)
        self.wait_for("finish its jobs", self.is_idle)

    def endure(self, faults: list[Callable]) -> None:
        self.drain()
        for fault in faults:
            self.occupy()
            self.run.log(f"  {self.name}: {fault.__name__}")
            fault(self)
            self.drain()


class PushWorker(Worker):
    """A worker whose handlers run in an HTTP endpoint. An outage of the endpoint follows the worker's own faults."""

    def __init__(self, fleet: "Fleet", name: str, port: int) -> None:
        endpoint = Endpoint(fleet.directory, port)
        super().__init__(fleet, name, port, **endpoint.worker_settings)
        self.host = endpoint

    def supervise(self) -> None:
        self.agent.check_alive()
        super().supervise()

    def endure(self, faults: list[Callable]) -> None:
        super().endure([*faults, self.random.choice(worker_faults.OF_ENDPOINT)])


class Fleet:
    def __init__(self, run: "Run", names: list[str]) -> None:
        self.run, self.directory = run, run.directory / "fleet-memory"
        self.directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", self.directory], check=True)  # A busy disk would block workers unnoticed.
        self.workers = [(PushWorker if name == "push" else Worker)(self, name, 8000 + 100 * number) for number, name in enumerate(names)]

    def each(self, action: Callable[[Worker], None]) -> None:
        for task in [spawn(action, worker) for worker in self.workers]:
            task.result()

    @contextmanager
    def noting_elections(self) -> Iterator[None]:
        """Records the whole block as a failover if it contains an election, which a busy machine can cause at any time."""
        start, term = self.run.cluster.now_ms(), self.run.cluster.term()
        yield
        if self.run.cluster.term() != term:
            self.run.history.troubles.append(["cluster", "election", start, self.run.cluster.now_ms()])

    def play(self) -> None:
        run = self.run
        with open(self.directory / "delays", "w") as samples:
            meter = subprocess.Popen([sys.executable, "-B", scheduler.__file__], stdout=samples)
        shared, deck = run.random.choice(worker_faults.OF_ALL), run.random.sample(worker_faults.OF_ONE, 2 * len(self.workers))
        try:
            with self.noting_elections():
                self.each(Worker.occupy)
                run.log(f"  {shared.__name__}")
                shared(self)
            with self.noting_elections():
                self.each(lambda worker: worker.endure(deck[self.workers.index(worker)::len(self.workers)]))
            meter.kill()
            if meter.wait() > 0:
                raise Failure("scheduler.py has failed")
            names = {pid: worker.name for worker in self.workers for pid in worker.agent.pids + worker.host.pids}
            run.history.delays = scheduler.read_samples(self.directory / "delays", names, run.cluster.clock_step_ms)
            self.each(worker_faults.kill_machine)
            run.network.cli_link = None
            leases.collect(run.history, self.directory, run.cluster.clock_step_ms)
        finally:
            shutil.copytree(self.directory, run.directory / "fleet", ignore=shutil.ignore_patterns("silence"))
