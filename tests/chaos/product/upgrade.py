"""Upgrades a cluster to the build in argv[1], while a release's workers and producers keep running. Start it with upgrade.sh."""
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[2] / "integration" / name) for name in ("harness", "workers")]

import api
import checks
import producers
from harness import BUILD, FACTOR
from history import SLOTS, History, checksum
from network import Link
from programs import LANGUAGES, Agent
from run import QUEUE_DEFAULTS, Run
from user import User
from waiting import HANG_S, Failure, spawn, wait_for

NEW_BUILD = Path(sys.argv[1])
LEASE_S = 5 + 5 * FACTOR
TIMED = Path("timed")  # The directory of the workers that run the task "timed".


def new_cli(*words: str) -> str:
    return subprocess.check_output([NEW_BUILD / "kathikon", "--yes", *words], env=api.CLIENT_ENV, text=True, timeout=HANG_S)


class Application:
    """The producer and two workers of one client. One worker takes steps and fails, and the other prefetches and holds a lease."""

    def __init__(self, run: Run, name: str, port: int) -> None:
        self.name, self.timed_queue, self.user = name, f"{name}-timed", User(run)
        for queue in name, self.timed_queue:
            api.call("PATCH", f"/v1/queues/{queue}", {**QUEUE_DEFAULTS, "lease_ms": 1000 * LEASE_S})
        self.agent, self.traffic = Agent(name, run.directory, [name]), History()
        self.user.producer = producers.Package(self.agent) if name in LANGUAGES else producers.Cli()
        settings = {"SLOTS": str(SLOTS), "PREFETCH": "32", "POOLS": ""}
        if name in LANGUAGES:
            routes = {port + api.HTTP - api.CLIENT + node: api.HTTP + node for node in api.NODES}
            run.network.listen(routes, Link(self.traffic, run.cluster.now_ms))
            settings["KATHIKON_NODES"] = ",".join(f"127.0.0.1:{port + node}" for node in api.NODES)
        self.timed_agent = Agent(name, TIMED, [self.timed_queue], **settings)
        self.held, = self.enqueue(producers.Cli(), [self.timed_job("hold")])
        wait_for(f"{name} to hold a lease", lambda: self.timed_agent.check_alive() or self.held in self.timed_agent.journal.read_text())

    def timed_job(self, hold: str) -> dict:
        return {**self.user.job(self.timed_queue, 0, worker="timed"), "args": {"ticks": 0, "hold": hold, "crashes": False}}

    def enqueue(self, producer: producers.Package | producers.Cli, jobs: list[dict]) -> list[str]:
        """Returns the ids of the jobs, which the producer must store with a single call."""
        if (outcome := producer.enqueue(jobs)) != "stored":
            raise Failure(f"{producer.name} cannot enqueue: {outcome}")
        self.user.note(jobs, outcome=outcome)
        return [job["id"] for job in jobs]

    def produce(self, stop: threading.Event) -> None:
        while not stop.is_set():
            if self.name in LANGUAGES:
                self.enqueue(producers.Cli(), [self.timed_job("none") for _ in range(5 * SLOTS)])
            for _ in range(4):
                self.enqueue(self.user.producer, [self.user.job(self.name, args={"step": True, "failures": 1})])
                stop.wait(0.3)

    def progress(self) -> int:
        return api.counts(self.name)["completed"]

    def has_prefetched(self, since_ms: int) -> bool:
        return any(claim.number and claim.asked_ms > since_ms and len(claim.tokens) > claim.count for claim in self.traffic.exchanges)


class Upgrade(Run):
    def play(self) -> None:
        self.start()
        TIMED.mkdir()
        (TIMED / "hold").touch()
        self.applications = [Application(self, name, 8000 + 100 * number) for number, name in enumerate([*LANGUAGES, "cli"])]
        self.agents = [agent for each in self.applications for agent in (each.agent, each.timed_agent)]
        stop = threading.Event()
        self.consumers, self.load = [], [spawn(each.produce, stop) for each in self.applications]
        for stage in self.stages():
            self.log(stage)
            self.wait_for_work()
        stop.set()
        for task in self.load:
            task.result(HANG_S)
        time.sleep(LEASE_S)  # The held jobs survive this only if the last leader renews their leases.
        (TIMED / "hold").unlink()
        self.drain()
        self.history.digests = self.cluster.digests()

    def stages(self) -> Iterator[str]:
        """Follows the runbook, and yields after each change to the cluster."""
        yield "all nodes run the release"
        (BUILD / "kathikond").unlink()
        (BUILD / "kathikond").symlink_to(NEW_BUILD / "kathikond")
        for node in api.NODES:
            new_cli("cluster", "transfer", str(node))
            yield f"node {node} leads with the release"
            self.restart(node)
            new_cli("cluster", "transfer", str(node))
            yield f"node {node} leads with the new build"
        yield new_cli("cluster", "upgrade").strip()
        stats = json.loads(new_cli("--json", "stats"))
        if stats["level"] != stats["level_known"]:
            raise Failure(f"the feature level is still {stats['level']}")
        self.cluster.kill([self.cluster.leader()])
        yield "the leader was killed"
        self.cluster.start()
        self.cluster.wait_ready()

    def restart(self, node: int) -> None:
        if code := self.cluster.running.pop(node).kill(signal.SIGTERM):
            raise Failure(f"node {node} exited with {code}")
        self.cluster.start()
        new_cli("cluster", "wait")

    def check_alive(self) -> None:
        for part in self.cluster, *self.agents:
            part.check_alive()
        for task in self.load:
            if task.done():
                task.result()

    def wait_for_work(self) -> None:
        """Waits until each client has completed more jobs, and each package has prefetched."""
        since_ms = self.cluster.now_ms()
        for each, before in [(each, each.progress()) for each in self.applications]:
            wait_for(f"{each.name} to complete jobs", lambda: self.check_alive() or each.progress() >= before + 5)
            if each.name in LANGUAGES:
                wait_for(f"{each.name} to prefetch", lambda: self.check_alive() or each.has_prefetched(since_ms))

    def read_journals(self) -> None:
        super().read_journals()
        for each in self.applications:
            for id, _, event, _ in map(str.split, each.timed_agent.journal.read_text().splitlines()):
                if event == "starts":
                    self.history.runs.append({"job": id, "result": None, "checksum": checksum("")})

    def held_jobs_keep_their_leases(self, history: History) -> Iterator[str]:
        for each in self.applications:
            events = [event["event"] for event in history.events if event["job"] == each.held]
            if events != ["enqueued", "claimed", "completed"]:
                yield f"the held job of {each.name} has the events {events}"


def main() -> bool:
    os.setsid()  # See main.py.
    run = Upgrade(0, Path.cwd())  # Seed 0 sets no limit.
    run.play()
    run.read_cluster()
    run.read_journals()
    run.log(", ".join(f"{count} {name}" for name, count in Counter(event["event"] for event in run.history.events).items()))
    found = checks.violations(run.history, [*checks.ALL, run.held_jobs_keep_their_leases])
    for name, messages in found.items():
        print(f"VIOLATION of {name} ({len(messages)}):", *messages[:3], sep="\n    ")
    return not found


if __name__ == "__main__":
    sys.exit(not main())
