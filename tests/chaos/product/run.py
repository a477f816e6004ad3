"""One seeded run: rounds of concurrent stories under faults, after each of which the cluster must recover by itself."""
import json
import random
import time
from collections import namedtuple
from concurrent import futures

import api
import consumers
import faults
import producers
import stories
from checks import QUEUE_LIMITS
from cluster import Cluster
from fleet import Fleet
from history import FINISHED, UNFINISHED, History
from network import Network, Trigger
from programs import LANGUAGES, Agent, Endpoint
from schedules import Schedules
from user import User
from waiting import HANG_S, Failure, spawn, tries

# The settings that make one resource run out first, and the (jobs per request, queue, data size, meta size) that exhaust it.
Limit = namedtuple("Limit", "name settings backlog")
LARGE = [(10, "work", 300_000, 1), (10, "work", 20_000, 1), (1, "work", 2000, 1)]
SMALL = [(10, "work", 10, 1), (1, "work", 10, 1)]
LIMITS = [
    Limit("none", {}, []),
    Limit("memory", {"state_max": "16M"}, [(400, "bulk", 10, 4000), *SMALL]),
    Limit("memory with arguments", {"state_max": "24M", "payload_max": 0}, LARGE + SMALL),
    Limit("payload space", {"payload_max": "24M"}, LARGE),
    Limit("disk", {"payload_max": "1G", "disk": "96M"}, LARGE[:1]),
]
PACKAGE_QUEUES = {
    "narrow": {"executing_max": QUEUE_LIMITS["narrow"]},
    "fragile": {"dead_letter_queue": "dead", "dead_letter_after": 1},
    "cron": {"dead_letter_queue": "cron-dead", "dead_letter_after": 1},
    "work": {},
}
QUEUES = {"dead": {}, "shell": {}, "bulk": {}, **PACKAGE_QUEUES}
QUEUE_DEFAULTS = {"backoff": "fixed", "backoff_base_ms": 50, "lease_ms": 4000, "max_attempts": 100}
SQS_QUEUES = {"messages": {}, "messages.fifo": {"FifoQueue": "true"}}


class Run:
    def __init__(self, seed, directory):
        self.random, self.directory, self.began = random.Random(seed), directory, time.monotonic()
        # Any 15 consecutive seeds combine every limit with every migration.
        self.limit, self.migration = LIMITS[seed % 5], [None, self.dump_and_load, self.back_up_and_restore][seed % 3]
        self.cli_worker, self.endpoint = ["push", "cli"][seed % 2], None
        self.history = History(may_evict=bool(self.limit.backlog))
        self.languages, self.producers = self.random.sample(LANGUAGES, 2), [producers.Http()]
        self.results_to_reuse = []  # The ids of earlier jobs on which new jobs may depend.
        self.loaded_events = 0  # The number of events that the current cluster had at the end of a load.

    def log(self, text):
        print(f"{time.monotonic() - self.began:6.1f} s  {text}", flush=True)

    def start(self, **settings):
        self.network = Network({proxied + node: direct + node for node in api.NODES
                                for proxied, direct in [(api.PROXIED_CLIENT, api.CLIENT), (api.PROXIED_HTTP, api.HTTP)]})
        self.cluster = Cluster(self.directory, **{"disk": "192M", **self.limit.settings, **settings})
        self.cluster.start()
        self.cluster.wait_ready()

    def start_clients(self):
        for name, settings in QUEUES.items():
            api.call("PATCH", f"/v1/queues/{name}", {**QUEUE_DEFAULTS, **settings})
        for name, attributes in SQS_QUEUES.items():
            api.sqs("CreateQueue", QueueName=name, Attributes={"VisibilityTimeout": "2", **attributes})
        packages = [Agent(name, self.directory, PACKAGE_QUEUES) for name in self.languages]
        if self.cli_worker == "push":
            self.endpoint = Endpoint(self.directory, 9001)
            self.agents = [*packages, Agent("push", self.directory, ["shell", *PACKAGE_QUEUES], **self.endpoint.worker_settings)]
        else:
            self.agents = [*packages, Agent("cli", self.directory, ["shell"])]
        self.producers += [producers.Cli(), *map(producers.Package, packages)]
        self.consumers = [spawn(consumers.work_over_http, self.history, "bulk") for _ in range(2)]
        self.consumers += [spawn(consumers.work_over_sqs, self.history, name) for name in SQS_QUEUES]
        self.schedules = Schedules(User(self))

    def play_fleet(self):
        self.log(f"languages: {', '.join(self.languages)}; CLI worker: {self.cli_worker}; limit: {self.limit.name}")
        self.start()
        Fleet(self, [*self.languages, self.cli_worker]).play()

    def play(self):
        self.play_fleet()
        self.start_clients()
        self.recover()
        deck = self.random.sample(stories.ALL, len(stories.ALL))
        if self.endpoint:
            deck.insert(self.random.randrange(3), stories.endpoint_outage)
        for first in range(3):
            self.tell([stories.bulk_request, *deck[first::3]], faults.ALL, self.random.choice([*faults.MOMENTS, "a large request"]))
            self.recover()
        if self.migration:
            self.migrate()
        if self.limit.backlog:
            self.set_queues("pause")
            self.tell([stories.backlog], moment="a large request")
            self.set_queues("resume")
            self.tell(self.random.sample(stories.ALL, 4), moment=self.random.choice(["an enqueue", "a worker's report"]))
            self.recover()
        self.schedules.pause()
        self.drain()
        self.history.digests = self.cluster.digests()

    def tell(self, chosen, possible_faults=faults.FAILOVERS, moment="any request"):
        """Runs stories concurrently under a fault."""
        calls = [(story, User(self)) for story in chosen]
        self.log(", ".join(f"{story.__name__} ({user.producer.name})" for story, user in calls))
        self.under_fault(calls, possible_faults, moment)

    def under_fault(self, calls, possible_faults=faults.FAILOVERS, moment="any request"):
        """Makes the calls concurrently, and returns their results. A fault strikes at the given moment, or else after the calls."""
        fault = self.random.choice(possible_faults)
        steps = fault(self)
        trigger = self.network.trigger = Trigger(faults.MOMENTS[moment], self.random.choice([1, 2, 3, 5, 8, 13]), next(steps))
        tasks = [spawn(*call) for call in calls]
        ended = spawn(futures.wait, tasks, 3 * HANG_S, futures.FIRST_EXCEPTION)
        ended.add_done_callback(lambda _: trigger.fire())
        trigger.fired.wait()
        self.log(f"  {fault.__name__} " + ("afterward" if ended.done() else f"during {moment}"))
        next(steps, None)
        self.cluster.wait_ready()
        for task in ended.result().done:
            task.result()
        return [task.result(timeout=0) for task in tasks]

    def set_queues(self, action):
        for name in [*QUEUES, *SQS_QUEUES]:
            api.call("POST", f"/v1/queues/{name}/{action}", {})

    def drain(self, states=UNFINISHED):
        for _ in tries(lambda: f"the cluster to drain: {left}"):
            for part in filter(None, [self.cluster, self.endpoint, *self.agents]):
                part.check_alive()
            for consumer in filter(futures.Future.done, self.consumers):
                consumer.result()
            left = {(queue["name"], state): queue["counts"][state] for queue in api.call("GET", "/v1/queues")["queues"]
                    for state in states if queue["counts"][state] and queue["name"] != "cron-dead"}
            if not left:
                return

    def recover(self):
        """Waits until all jobs have finished, and the cluster has accepted a large job from every client."""
        self.drain()
        user = User(self)
        for user.producer in self.producers:
            user.send([user.job(size=50_000)])
        self.schedules.record()

    def migrate(self):
        """Moves a backlog, some of which has been started, to a new cluster."""
        self.tell(self.random.sample(stories.PORTABLE, 3))
        self.set_queues("pause")
        self.tell([stories.bulk_request, *self.random.sample(stories.PORTABLE, 4)], moment="a large request")
        self.drain(["executing"])
        self.schedules.pause()
        self.log(self.migration.__name__)
        self.migration()
        self.schedules.resume()
        self.set_queues("resume")
        self.tell([stories.unique_keys, stories.single_jobs])
        self.recover()

    def dump_and_load(self):
        path = self.directory / "dump.jsonl"
        path.write_text(*self.under_fault([(api.cli, "cluster", "dump")]))
        self.read_cluster()
        self.cluster.replace()
        self.under_fault([(api.cli, "cluster", "load", path)], moment=self.random.choice(["a large request", "any request"]))
        self.loaded_events = int(api.call("GET", "/v1/events?cursor=now")["cursor"])
        self.results_to_reuse = []

    def back_up_and_restore(self):
        path = self.directory / "backup.kth"
        self.under_fault([(api.cli, "cluster", "backup", path)])
        self.cluster.replace(path)

    def read_cluster(self):
        """Adds the events and the finished jobs of the current cluster to the history."""
        for number, event in enumerate(api.rows("/v1/events?wait_ms=0", "events"), 1):
            if int(event["seq"]) != number:
                raise Failure(f"the event stream lacks event {number}")
            if number <= self.loaded_events and "from" not in event:
                event["event"] = "imported"
                self.history.stored.pop(event["job"], None)
            self.history.events.append(event)
        for state in FINISHED:
            for job in api.rows(f"/v1/jobs?state={state}&whole=true", "jobs"):
                self.history.stored[job["id"]] = {"state": state, "result": job.get("result")}

    def read_journals(self, pattern="*.journal"):
        for path in self.directory.glob(pattern):
            lines = path.read_text().split("\n")[:-1]  # A killed agent can leave an incomplete line.
            self.history.runs += [{**json.loads(line), "agent": str(path.relative_to(self.directory))} for line in lines]
