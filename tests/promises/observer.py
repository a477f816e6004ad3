"""One history's access to the stage. It sends the requests, and shows every event to the judges."""
import time

import judges
from knowledge import Knowledge
from stage import ONCALL_TOKEN, TIMER_MS


class Observer:
    """Histories share a stage, so each has its own task, queues and ids."""

    def __init__(self, stage, number):
        self.stage, self.number, self.task = stage, number, f"h{number}"
        self.known = Knowledge(lambda path: self.attempt("GET", path))
        self.known.is_promised = "upgrade" not in stage.plot
        self.named_jobs, self.named_batches, self.leases, self.inbox = {}, {}, [], []
        self.has_moved = False
        self.throttles = set()  # pairs of a queue and a group, which is empty for the whole queue
        self.has_acted = False  # since the last look at the events
        self.first_timer_ends = None
        self.was_too_slow = False
        self.log = []         # each step, with a list of what it has caused
        self.violations = {}  # for each kind, the name of the first job

    # ---- Observing ----

    def observe(self):
        for job, event in self.new_events():
            self.record(job, judges.judge_event(self.known, job, event))
            self.known.learn(job, event)
        self.known.cancelling, self.known.forcing, self.known.is_outage = [], None, False
        for job in self.known.jobs.values():
            self.record(job, judges.judge_wait(self.known, job))

    def new_events(self):
        if self.has_acted:
            self.stage.deliver_events()
        self.has_acted = False
        # Timers are meant to end while the history waits. If one ends during a step, the user cannot know what that step has selected.
        self.was_too_slow |= self.first_timer_ends is not None and time.monotonic() >= self.first_timer_ends
        while self.inbox:
            event = self.inbox.pop(0)
            job, what, state = self.known.jobs[event["job"]], event["event"], event["to"]
            self.note(f"{job.name} {what}" + f" ({state})" * (what not in (state, "claimed", "due")))
            yield job, event

    def notice_removals(self, jobs):
        for job in jobs:
            if job.state and "rejected" in self.attempt("GET", f"/v1/jobs/{job.id}"):
                self.note(f"{job.name} removed")
                self.known.learn_removal(job)

    def note(self, text):
        self.log[-1][1].append(text)

    def record(self, job, kinds):
        for kind in kinds:
            if self.known.is_promised and not self.was_too_slow:
                self.violations.setdefault(kind, job.name)

    def select(self, states, queue=None, tag=None, oncall=False):
        return [job for job in self.known.jobs.values()
                if job.state in states and queue in (None, job.queue) and tag in (None, job.tag) and (job.queue == "risky" or not oncall)]

    def start_timer(self):
        self.stage.has_timers = True
        self.first_timer_ends = self.first_timer_ends or time.monotonic() + TIMER_MS / 1000 * 0.99
        return TIMER_MS

    # ---- Requests ----

    def call(self, method, path, body=None):
        self.has_acted = True
        return self.stage.http.call(method, path, body)

    def attempt(self, method, path, body=None, oncall=False):
        self.has_acted |= method != "GET"
        return self.stage.http.attempt(method, path, body, ONCALL_TOKEN if oncall else None)

    def succeeds(self, method, path, body=None, oncall=False):
        response = self.attempt(method, path, body, oncall)
        if "rejected" in response:
            self.note(f"rejected: {response['rejected']}")
        return "rejected" not in response

    def cli(self, *arguments, oncall=False):
        self.has_acted = True
        self.stage.cli(*arguments, token=ONCALL_TOKEN if oncall else None, may_reject=True)

    def queue(self, name):
        return f"{name}.{self.task}"

    def spec(self, job):
        return {"worker": self.task, "queue": self.queue(job.queue), "tags": [job.tag]}

    def add(self, job, id):
        job.id = id
        self.known.jobs[id] = self.named_jobs[job.name] = job
        self.stage.inboxes[id] = self.inbox

    def new_id(self):
        return f"{self.number + 1:016x}{len(self.log):016x}"
