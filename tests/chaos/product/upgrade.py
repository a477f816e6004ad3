"""Upgrades a loaded cluster of the previous release as the runbook describes, and accounts for all work. Start it with upgrade.sh.

The arguments are the scenario, the release's source tree, and today's build.
"""
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[2] / "integration" / name) for name in ("harness", "workers")]

import api
import checks
import producers
from harness import BUILD, FACTOR, ROOT
from history import SLOTS, History, checksum
from network import Link
from programs import LANGUAGES, Agent
from run import QUEUE_DEFAULTS, Run
from user import User
from waiting import HANG_S, Failure, spawn, wait_for

SCENARIO, TREES = sys.argv[1], {"old": Path(sys.argv[2]), "new": ROOT}
BUILDS = {"old": TREES["old"] / "build/release", "new": Path(sys.argv[3])}
LEASE_S, HOUR_MS, DAY_MS = 15 + 5 * FACTOR, 3_600_000, 86_400_000
STAGES_MAX = 20
ELECTION_MS = 60_000  # Half of this time can be skipped at once.
HOLD, READY = Path("hold").resolve(), Path("ready").resolve()  # Held jobs run while HOLD exists, and parked jobs fail until READY does.


def install(program: str, release: str) -> None:
    (BUILD / program).unlink(missing_ok=True)
    (BUILD / program).symlink_to(BUILDS[release] / program)


def cli(*words: str) -> str:
    """Runs today's CLI once."""
    return subprocess.check_output([BUILDS["new"] / "kathikon", "--yes", *words], env=api.CLIENT_ENV, text=True, timeout=HANG_S)


def cluster_status() -> dict:
    return json.loads(cli("--json", "cluster", "status"))


def start_agent(name: str, release: str, directory: str, queues: list[str], **settings: str) -> Agent:
    """Starts the agent that the release's own tests have, with that release's package or CLI."""
    tree = TREES[release]
    if name == "rails":
        command = ["ruby", "-I", tree / "client/ruby/lib", Path(__file__).with_name("upgrade_rails.rb")]
    else:
        paths = os.pathsep.join(str(tree / "tests" / path) for path in ("chaos/product", "integration/harness", "integration/workers"))
        command = subprocess.check_output([sys.executable, "-Bc", f"import programs; print(*programs.command_of('{name}'), sep='\\n')"],
                                          env={**os.environ, "PYTHONPATH": paths, "KTH_BUILD": BUILDS[release]}, text=True).splitlines()
    Path(directory).mkdir(exist_ok=True)
    return Agent(name, Path(directory), queues, command, PYTHONPATH=str(tree / "client/python"),
                 PATH=f"{BUILDS[release]}:{os.environ['PATH']}", **settings)


class Application:
    """The producers and workers of one client, which can run in both releases at once. Their jobs take steps and fail."""

    def __init__(self, run: Run, name: str) -> None:
        self.name, self.parking, self.user, self.history = name, f"{name}-parked", User(run), run.history
        api.call("PATCH", f"/v1/queues/{name}", {**QUEUE_DEFAULTS, "lease_ms": 1000 * LEASE_S})
        api.call("PATCH", f"/v1/queues/{self.parking}", {**QUEUE_DEFAULTS, "lease_ms": 1000 * LEASE_S, "backoff_base_ms": DAY_MS})
        self.agents, self.lock = {}, threading.Lock()
        self.parked, self.timed_keys, self.open_batches = [], [], []

    def deploy(self, releases: list[str], number: int) -> None:
        """Starts the missing releases, and then stops the others."""
        for release in set(releases) - set(self.agents):
            agent = start_agent(self.name, release, f"{release}-{number}", [self.name, self.parking])
            with self.lock:
                self.agents[release] = agent
        for release in set(self.agents) - set(releases):
            with self.lock:
                process = self.agents.pop(release).process
            process.terminate()
            process.wait(HANG_S)

    def send(self, job: dict, expected: str = "stored", producer: producers.Cli | None = None) -> str:
        """Enqueues the job with a single call, which must have the expected outcome. Returns the job's id."""
        with self.lock:
            agent = self.user.random.choice(list(self.agents.values()))
            producer = producer or (producers.Cli() if self.name == "cli" else producers.Package(agent))
            if (outcome := producer.enqueue([job])) != expected:
                raise Failure(f"{producer.name} has the outcome {outcome!r} instead of {expected!r} for {job}")
        self.user.note([job], outcome=outcome, client=producer.name)
        return job["id"]

    def produce(self, stop: threading.Event) -> None:
        while not stop.wait(0.5):
            self.send(self.user.job(self.name, args={"step": True, "failures": 1}))

    def leave_work(self) -> None:
        """Leaves a completed job with a timed key, and a batch with a parked member, which has a unique key and a saved step."""
        user, batch = self.user, self.user.new_id()
        callback = user.job(self.name if self.name in LANGUAGES else "ruby", args={"upstream": True})  # The others read no results.
        description = self.history.jobs.pop(callback.pop("id"))
        api.call("POST", "/v1/batches", {"id": batch, "job": callback})
        callback_id = api.call("GET", f"/v1/batches/{batch}")["job_id"]
        self.history.jobs[callback_id] = {**description, "outcome": "stored"}
        # The CLI's agent ignores `needs`, so its job fails once for each stage that can follow.
        blocked = {"failures": STAGES_MAX - len(self.parked)} if self.name == "cli" else {"needs": str(READY)}
        self.parked.append(user.job(self.parking, args={"step": True, **blocked}, batch=batch, unique_key=user.new_id()))
        self.history.batches[callback_id] = [self.send(self.parked[-1]), self.send(user.job(self.name, batch=batch))]
        if len(self.parked) % 2:
            self.open_batches.append((batch, callback_id))
        else:
            api.call("POST", f"/v1/batches/{batch}/close", {})
        if self.name != "rails":
            self.timed_keys.append({"unique_key": user.new_id(), "unique_until": DAY_MS})
            self.send(user.job(self.name, **self.timed_keys[-1]), producer=producers.Cli())

    def check_work(self) -> None:
        """Runs each parked job again, and checks that each key is still held."""
        def failures(job: dict) -> int:
            found = api.call("GET", f"/v1/jobs/{job['id']}")
            return found["state"] == "retryable" and found["attempts"]

        for job in self.parked:
            before = wait_for(f"{self.name} to park a job", lambda: failures(job))
            self.send(self.user.job(self.name, unique_key=job["unique_key"]), "duplicate")
            api.call("POST", f"/v1/jobs/{job['id']}/retry", {})
            wait_for(f"{self.name} to run a parked job", lambda: failures(job) > before)
        for key in self.timed_keys:
            self.send(self.user.job(self.name, **key), "duplicate", producers.Cli())

    def finish_work(self) -> None:
        """Completes the parked jobs, and adds a last member to each open batch."""
        for job in self.parked:
            path = f"/v1/jobs/{job['id']}"
            wait_for(f"{self.name} to finish a parked job", lambda: api.request("POST", f"{path}/retry", {}) and
                     api.call("GET", path)["state"] == "completed", pause_max=0.1)
        for batch, callback_id in self.open_batches:
            self.history.batches[callback_id].append(self.send(self.user.job(self.name, batch=batch)))
            api.call("POST", f"/v1/batches/{batch}/close", {})

    def progress(self) -> int:
        return api.counts(self.name)["completed"]


class Veteran:
    """A worker of the previous release that runs to the end. It prefetches, and holds one lease throughout."""

    def __init__(self, run: Run, name: str, port: int) -> None:
        self.name, self.queue, self.user, self.traffic = name, f"{name}-timed", User(run), History()
        api.call("PATCH", f"/v1/queues/{self.queue}", {**QUEUE_DEFAULTS, "lease_ms": 1000 * LEASE_S})
        settings = {"SLOTS": str(SLOTS), "PREFETCH": "32", "POOLS": ""}
        if name in LANGUAGES:
            routes = {port + api.HTTP - api.CLIENT + node: api.HTTP + node for node in api.NODES}
            run.network.listen(routes, Link(self.traffic, run.cluster.now_ms))
            settings["KATHIKON_NODES"] = ",".join(f"127.0.0.1:{port + node}" for node in api.NODES)
        self.agent = start_agent(name, "old", "timed", [self.queue], **settings)
        self.held, = self.enqueue(1, str(HOLD))
        wait_for(f"{name} to hold a lease", lambda: self.agent.check_alive() or self.held in self.agent.journal.read_text())

    def enqueue(self, count: int, hold: str = "none") -> list[str]:
        jobs = [{**self.user.job(self.queue, 0, worker="timed"), "args": {"ticks": 0, "hold": hold, "crashes": False}} for _ in range(count)]
        self.user.send(jobs)
        return [job["id"] for job in jobs]

    def prefetches(self, since_ms: int) -> bool:
        self.enqueue(5 * SLOTS)
        return any(claim.number and claim.asked_ms > since_ms and len(claim.tokens) > claim.count for claim in self.traffic.exchanges)


class Upgrade(Run):
    def play(self) -> None:
        for program in "kathikon", "kathikond":
            install(program, "old")
        self.start(election_timeout=f"{ELECTION_MS}ms", heartbeat="100ms")
        self.old_level, self.deploys = cluster_status()["level"], 0
        HOLD.touch()
        self.veterans = [Veteran(self, name, 8000 + 100 * number) for number, name in enumerate([*LANGUAGES, "cli"])]
        self.applications = [Application(self, name) for name in [*LANGUAGES, "rails", "cli"]]
        self.deploy("old")
        stop = threading.Event()
        self.consumers, self.load = [], [spawn(each.produce, stop) for each in self.applications]
        for stage in {"raise": self.raise_level, "roll_back": self.roll_back}[SCENARIO]():
            self.log(stage)
            self.wait_for_work()
            self.each(Application.check_work)
            self.each(Application.leave_work)
        self.each(Application.check_work)
        stop.set()
        for task in self.load:
            task.result(HANG_S)
        time.sleep(LEASE_S)  # The held jobs survive this only if the last leader renews their leases.
        HOLD.unlink()
        READY.touch()
        self.each(Application.finish_work)
        self.drain()
        self.history.digests = self.cluster.digests()

    # Each scenario yields after every change to the cluster or the clients.

    def raise_level(self) -> Iterator[str]:
        yield from self.upgrade_nodes()
        self.skip_until(lambda: cluster_status()["level"] == json.loads(cli("--json", "stats"))["level_known"])
        yield f"the level is {cluster_status()['level']} after {self.cluster.skipped_ms // 60_000} skipped minutes"
        self.cluster.kill([self.cluster.leader()])
        yield "the leader was killed"
        self.cluster.start()
        self.cluster.wait_ready()
        yield self.deploy("old", "new")
        yield self.deploy("new")

    def roll_back(self) -> Iterator[str]:
        self.cluster.environment["KATHIKON_HOLD_LEVEL"] = self.old_level
        yield from self.upgrade_nodes()
        yield self.deploy("old", "new")
        self.skip_until(lambda: self.cluster.skipped_ms > HOUR_MS)
        if (level := cluster_status()["level"]) != self.old_level:
            raise Failure(f"the feature level has risen to {level}")
        yield f"an hour has passed, and the level is {level}"
        yield self.deploy("new")
        cli("cluster", "snapshot")  # The release must read both a snapshot and a log of this build.
        yield self.deploy("old", "new")
        yield self.deploy("old")
        yield from self.replace_nodes("old")

    def upgrade_nodes(self) -> Iterator[str]:
        yield "all nodes run the old release"
        cli("cluster", "backup", "before-upgrade.kth")
        yield from self.replace_nodes("new")
        self.log(next(line for line in cli("cluster", "status").splitlines() if "level" in line))

    def replace_nodes(self, release: str) -> Iterator[str]:
        """Restarts each node while it leads. In between, nodes of both releases lead."""
        install("kathikond", release)
        for node in api.NODES:
            cli("cluster", "transfer", str(node))
            if node == api.NODES[-1]:
                yield f"node {node} leads, and only the others run the {release} release"
            if code := self.cluster.running.pop(node).kill(signal.SIGTERM):
                raise Failure(f"node {node} exited with {code}")
            self.cluster.start()
            cli("cluster", "wait")
            cli("cluster", "transfer", str(node))
            yield f"node {node} leads with the {release} release"

    def deploy(self, *releases: str) -> str:
        self.deploys += 1
        install("kathikon", releases[-1])
        for each in self.applications:
            each.deploy(list(releases), self.deploys)
        return f"the clients are {' and '.join(releases)}"

    def skip_until(self, condition: Callable[[], bool]) -> None:
        """Skips time in the nodes. Each step counts for little on the lease clock, so the workers keep their leases."""
        while not condition():
            if self.cluster.skipped_ms > 3 * HOUR_MS:  # A new leader restarts the hour.
                raise Failure(f"three hours have passed: {cli('cluster', 'status')}")
            self.cluster.skip(ELECTION_MS // 2)
            time.sleep(0.5)
            for node in api.NODES:  # A step makes forwarded requests time out, and the leader resigns if that keeps happening.
                wait_for(f"node {node} to forward", lambda: api.request("GET", "/v1/queues", port=api.HTTP + node)[0] == 200)
            self.check_alive()

    def each(self, action: Callable[[Application], None]) -> None:
        for task in [spawn(action, each) for each in self.applications]:
            task.result()

    @property
    def agents(self) -> list[Agent]:
        return [each.agent for each in self.veterans] + [agent for each in self.applications for agent in each.agents.values()]

    def check_alive(self) -> None:
        for part in self.cluster, *self.agents:
            part.check_alive()
        for task in self.load:
            if task.done():
                task.result()

    def wait_for_work(self) -> None:
        """Waits until each application has completed more jobs, each of its workers has run one, and the veterans have prefetched."""
        since_ms = self.cluster.now_ms()
        sizes = {agent: agent.journal.stat().st_size for each in self.applications for agent in each.agents.values()}
        for each, before in [(each, each.progress()) for each in self.applications]:
            wait_for(f"{each.name} to complete jobs", lambda: self.check_alive() or each.progress() >= before + 5)
        for agent, size in sizes.items():
            wait_for(f"a job in {agent.journal}", lambda: self.check_alive() or agent.journal.stat().st_size > size)
        for each in self.veterans:
            if each.name in LANGUAGES:
                wait_for(f"{each.name} to prefetch", lambda: self.check_alive() or each.prefetches(since_ms))

    def read_all_journals(self) -> None:
        self.read_journals("*-[0-9]/*.journal")
        for each in self.veterans:
            for id, _, event, _ in map(str.split, each.agent.journal.read_text().splitlines()):
                if event == "starts":
                    self.history.runs.append({"job": id, "result": None, "checksum": checksum("")})

    def held_jobs_keep_their_leases(self, history: History) -> Iterator[str]:
        for each in self.veterans:
            events = [event["event"] for event in history.events if event["job"] == each.held]
            if events != ["enqueued", "claimed", "completed"]:
                yield f"the held job of {each.name} has the events {events}"

    def report(self) -> None:
        history, readers = self.history, defaultdict(list)
        for run in history.runs:
            if "step" in run:
                readers[run["job"]].append(run["agent"].partition("-")[0])
        outcomes = Counter(job["outcome"] for job in history.jobs.values())
        keys = {job["unique_key"] for job in history.jobs.values() if "unique_key" in job}
        self.log(", ".join(f"{count} {name}" for name, count in Counter(event["event"] for event in history.events).items()))
        self.log(f"{outcomes['stored']} acknowledged jobs, of which {len(history.batches)} are callback jobs")
        self.log(f"{len(keys)} unique keys rejected {outcomes['duplicate']} duplicates")
        self.log(f"{len(readers)} saved steps were reused {sum(map(len, readers.values())) - len(readers)} times, "
                 f"and {sum(len(set(releases)) > 1 for releases in readers.values())} of them by workers of both releases")


def main() -> bool:
    os.setsid()  # See main.py.
    run = Upgrade(0, Path.cwd())  # Seed 0 sets no limit.
    run.play()
    run.read_cluster()
    run.read_all_journals()
    run.report()
    found = checks.violations(run.history, [*checks.ALL, run.held_jobs_keep_their_leases])
    for name, messages in found.items():
        print(f"VIOLATION of {name} ({len(messages)}):", *messages[:3], sep="\n    ")
    return not found


if __name__ == "__main__":
    sys.exit(not main())
