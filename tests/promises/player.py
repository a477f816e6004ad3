"""Plays one history, including its repair and its steps that affect the whole cluster."""
import judges
from applications import Applications
from histories import CLUSTER_VERBS, QUEUES
from knowledge import FINISHED, UNFINISHED
from limits import Limit, allow
from operators import Operators


class Player(Applications, Operators):
    """The method do_VERB plays a step."""

    def play(self, steps):
        """Yields the name of a method of the stage whenever the history needs that method to be called."""
        for step in steps:
            self.log.append((step, []))
            if step.verb in CLUSTER_VERBS:
                yield from self.play_cluster_step(step.verb, **step.options)
            else:
                getattr(self, "do_" + step.verb.replace("-", "_"))(*filter(None, [step.name]), **step.options)
                self.observe()
        if any(step.options.get("forget") for step in steps):  # A pin can keep a dead letter beyond that step.
            self.notice_removals(self.select(["discarded"]))
        for job in self.known.jobs.values():
            self.record(job, judges.judge_end(self.known, job))

    def do_repair(self, cli=False, oncall=False):
        """Follows the runbook until nothing changes, with workers that succeed. The delays end too."""
        for name in self.named_batches:
            self.do_close(name)
        self.do_end_throttles(cli)
        self.observe()
        for _ in range(len(self.known.jobs) + 2):
            if not self.select((*UNFINISHED, "discarded")):
                return
            position = self.known.position
            self.do_redrive(cli)
            for as_oncall in (True, False) if oncall else (False,):
                for state in "discarded", "retryable":
                    if self.select([state], oncall=as_oncall):
                        self.do_retry_all(state, cli, as_oncall)
                        self.observe()
            if self.select(["scheduled"]):
                self.bulk("change", ["scheduled"], {"schedule_in_ms": 0})
            while self.claim(["moved", *QUEUES], 100) or self.leases:
                self.call("POST", "/v1/jobs/complete", {"jobs": [{"id": lease["id"], "token": lease["token"]} for lease in self.leases]})
                self.leases = []
            self.observe()
            if self.known.position == position:
                return

    # ---- Steps that affect the whole cluster ----

    def play_cluster_step(self, verb, forget=(), queue=None):
        """Lets all timers end, and then performs `verb`. Meanwhile, `queue` or every queue retains no job in the states `forget`."""
        self.set_retention(forget, queue, 1)
        yield "wait"
        self.first_timer_ends = None
        self.observe()
        self.set_retention(forget, queue, None)
        if verb != "wait":
            yield verb
        if verb == "upgrade":
            self.after_upgrade()
        elif verb == "load":
            self.after_load()
        self.observe()
        is_evictable = verb == "evict" and allow(Limit.EVICTED)
        abandoned = [job for job in self.select(["cancelled"]) if is_evictable and self.known.is_abandoned(job)]
        if forget or verb == "evict":
            self.notice_removals(self.select(FINISHED))
        for job in abandoned:
            job.is_optional |= job.state is None

    def set_retention(self, states, queue, ms):
        for name in () if not states else [queue] if queue else (*QUEUES, "dead"):
            self.stage.has_timers = True
            self.call("PATCH", f"/v1/queues/{self.queue(name)}", {f"{state}_ms": ms for state in states})

    def after_upgrade(self):
        self.known.learn_upgrade()
        for job, event in self.new_events():
            self.record(job, judges.judge_upgrade(event))
            self.known.learn(job, event)

    def after_load(self):
        """Takes each job's first event in the new cluster as its arrival."""
        self.known.learn_load()
        self.named_batches, self.leases = {}, []
        missing = self.select(UNFINISHED + FINISHED)
        for job, event in self.new_events():
            if job in missing:
                missing.remove(job)
                if job.state == "executing" and event["to"] == "cancelled" and job.attempts and allow(Limit.LAST_ATTEMPT):
                    job.is_optional = job.has_failed = True
                job.state = event["to"]
                job.place = None if job.state in FINISHED else job.place
            else:
                self.record(job, judges.judge_event(self.known, job, event))
                self.known.learn(job, event)
        self.notice_removals(missing)
