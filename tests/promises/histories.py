"""Random histories. A step names its jobs and batches, and does nothing if they do not exist, so any step can be dropped."""
import random
from typing import NamedTuple

QUEUES = ("plain", "risky")  # `risky` may have the dead-letter queue `dead`.
KEYS = {"a": ("risky", "done"), "b": ("plain", "done"), "s": ("plain", "start"), "t": ("risky", "24h")}  # queue and unique_until
RETRIED_STATES = ("discarded", "cancelled", "cancelled,discarded")
# A plot lists the steps of a history that affect the whole cluster. These are the plots and their weights.
PLOTS = {(): 6, ("wait",): 3, ("wait", "wait"): 3, ("restart", "crash"): 1, ("failover",): 1, ("load",): 2, ("upgrade",): 2, ("evict",): 1}
CLUSTER_VERBS = {verb for plot in PLOTS for verb in plot}
# Each history uses a random subset of these features, so that rare combinations are not drowned out. A repeat is more likely.
FEATURES = """keys keys keys replace after after batch batch nested spawn ordered expiry delay leases retention dead-letters dead-worker
    checkpoint cancel cancel-all retry retry-all delete purge rerun schedule move outage cli oncall""".split()


class Step(NamedTuple):
    verb: str
    name: str = ""
    options: dict = {}

    def __str__(self):
        words = (name if value is True else f"{name}={','.join(value) if isinstance(value, list) else value}"
                 for name, value in self.options.items())
        return " ".join(filter(None, (self.verb, self.name, *words)))


def step(verb, name="", **options):
    return Step(verb, name, {option: value for option, value in options.items() if value})


def plot_of(steps):
    return tuple(step.verb for step in steps if step.verb in CLUSTER_VERBS)


def generate(seed, length):
    return Author(seed).write(length)


class Author:
    def __init__(self, seed):
        self.random = rng = random.Random(seed)
        self.plot = rng.choices(list(PLOTS), list(PLOTS.values()))[0]
        self.uses = {name for name in FEATURES if rng.random() < 0.4}
        self.keys = rng.sample(sorted(KEYS), rng.choice((1, 1, 2)))
        self.is_crowded = rng.random() < 1 / 8  # Many batches compete for one failing key.
        if self.is_crowded:
            self.uses, self.keys = self.uses - {"ordered"} | {"keys", "batch"}, self.keys[:1]
        self.queues = [KEYS[self.keys[0]][0]] if self.is_crowded or rng.random() < 0.6 else list(QUEUES)
        self.steps, self.jobs, self.batches, self.unclosed = [], [], [], []

    def write(self, length):
        if "dead-letters" in self.uses:
            self.steps.append(step("dead-letter-rule", "risky"))
        while len(self.steps) < length - len(self.plot):
            weights, makers = zip(*((weight, make) for weight, is_possible, make in self.menu() if is_possible))
            self.steps.append(self.random.choices(makers, weights)[0]())
        places = sorted(self.random.randint(len(self.steps) // 3, len(self.steps)) for _ in self.plot)
        for place, verb in reversed(list(zip(places, self.plot))):
            self.steps.insert(place, step(verb, **(self.retention() if verb == "wait" else {})))
        return self.steps + [step("repair", **self.operator())]

    def menu(self):
        """Returns the weight of each operation, whether it is possible now, and a function that returns its step."""
        uses, jobs, pick = self.uses, self.jobs, self.random.choice
        return [
            (10, True, self.enqueue),
            (6, jobs, lambda: step("run", self.served_queue(), outcome=self.outcome())),
            (2, jobs, lambda: step("claim", self.served_queue(), short_lease=self.sometimes("leases", 0.7))),
            (2, jobs, lambda: step("end", self.served_queue(), outcome=self.outcome())),
            (8 if self.is_crowded else 3, "batch" in uses and len(self.unclosed) < (5 if self.is_crowded else 3), self.open),
            (2, self.unclosed, self.close),
            (2, "spawn" in uses and self.batches, lambda: self.enqueue(by_member=True)),
            (1, "cancel" in uses and self.batches, lambda: step("cancel-batch", pick(self.batches))),
            (2, "cancel" in uses and jobs, lambda: step("cancel", pick(jobs[-6:]), oncall=self.sometimes("oncall", 0.3))),
            (1, "cancel-all" in uses, lambda: step("cancel-all", **self.selection())),
            (2, "retry" in uses and jobs, lambda: step("retry", pick(jobs), oncall=self.sometimes("oncall", 0.3))),
            (2, "retry-all" in uses, lambda: step("retry-all", pick(RETRIED_STATES), **self.selection())),
            (1, "dead-letters" in uses, lambda: step("redrive", cli=self.sometimes("cli", 0.5))),
            (1, "delete" in uses and jobs, lambda: step("delete", pick(jobs))),
            (0.5, "purge" in uses and jobs, lambda: step("purge", self.served_queue(), state=pick(
                ("scheduled", "scheduled", "available", "retryable", "completed", "cancelled", "discarded")))),
            (1, "rerun" in uses and jobs, lambda: step("rerun", self.new_job("r"), original=pick(jobs[:-1]))),
            (2, "schedule" in uses, lambda: step("occurrence", f"o{len(self.steps)}")),
            (1, {"move", "ordered"} <= uses, lambda: step("move-group", cli=self.sometimes("cli", 0.5))),
            (0.3, {"outage", "ordered"} <= uses, lambda: step("outage", "plain")),
            (2, {"outage", "ordered"} <= uses, lambda: step("throttle", self.served_queue(), scope=pick(("group", "group", "queue")))),
            (2, {"outage", "ordered"} <= uses, lambda: step("end-throttles", cli=self.sometimes("cli", 0.5))),
        ]

    def sometimes(self, feature, share):
        return feature in self.uses and self.random.random() < share

    def new_job(self, letter):
        self.jobs.append(f"{letter}{len(self.steps)}")
        return self.jobs[-1]

    def enqueue(self, by_member=False):
        rng, often = self.random, 0.9 if self.is_crowded else 0.6
        options = {"queue": rng.choice(self.queues), "tag": rng.choice(("odd", "even")), "attempts": rng.choice((None, None, None, 1)),
                   "expires": self.sometimes("expiry", 0.25), "delay": self.sometimes("delay", 0.2), "by_member": by_member}
        if self.sometimes("keys", often):
            key = rng.choice(self.keys)
            options.update(key=key, queue=KEYS[key][0], replace=self.sometimes("replace", 0.6))
        else:
            options.update(ordered=self.sometimes("ordered", 0.7))
        if self.jobs and self.sometimes("after", 0.45):
            options.update(after=sorted(set(rng.choices(self.jobs[-5:], k=rng.choice((1, 1, 2))))),
                           if_failed=rng.choice((None, None, "wait", "run")))
        if self.unclosed and not by_member and rng.random() < often:
            options.update(batch=rng.choice(self.unclosed))
        return step("enqueue", self.new_job("j"), **options)

    def open(self):
        rng, name = self.random, f"B{len(self.steps)}"
        outer = bool(self.unclosed) and self.sometimes("nested", 0.7) and rng.choice(self.unclosed)
        self.batches.append(name)
        self.unclosed.append(name)
        return step("open", name, when=rng.choice(("succeeded", "succeeded", "succeeded", "ended", None)), need=rng.choice((0, 0, 0, 1)),
                    wait=rng.random() < 0.2, outer=outer)

    def close(self):
        name = self.unclosed.pop(self.random.randrange(len(self.unclosed)))
        self.jobs.append(name + ".then")
        return step("close", name)

    def served_queue(self):
        return "dead" if "dead-letters" in self.uses and self.sometimes("dead-worker", 0.25) else self.random.choice(self.queues)

    def outcome(self):
        weights = {"complete": 3, "discard": 12 if self.is_crowded else 3, "fail": 2, "backoff": 1, "snooze": 1,
                   "checkpoint": "checkpoint" in self.uses}
        return self.random.choices(list(weights), list(weights.values()))[0]

    def operator(self):
        return {"cli": self.sometimes("cli", 0.5), "oncall": self.sometimes("oncall", 0.5)}

    def selection(self):
        pick = self.random.choice
        return pick(({}, {}, {"queue": pick(QUEUES)}, {"tag": pick(("odd", "even"))})) | self.operator()

    def retention(self):
        states = self.random.choice((["cancelled"], ["cancelled"], ["cancelled", "completed"], ["completed"], ["discarded"]))
        return {"forget": states, "queue": self.random.choice((None, *self.queues))} if "retention" in self.uses else {}
