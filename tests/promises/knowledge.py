"""What a user can know: the requests that were made, their responses, and the event stream. Nothing here predicts a state."""
import time
from dataclasses import dataclass, field

from histories import KEYS
from limits import Limit, allow

WAITING = ("scheduled", "available", "retryable")
UNFINISHED = (*WAITING, "executing")
FINISHED = ("completed", "cancelled", "discarded")


@dataclass(eq=False)
class Job:
    # What the producer asked for
    name: str
    queue: str = "plain"
    tag: str = "even"
    key: str = None
    replace: bool = False
    after: list = field(default_factory=list)
    if_failed: str = "cancel"
    attempts: int = None
    group: tuple = None           # identifies its ordered group
    batch: "Batch" = None
    callback_of: "Batch" = None
    lifetime_ms: int = None
    id: str = None

    # What the events have shown. A position counts the events of this history.
    state: str = None             # None before its enqueue, and after its removal
    born: int = None              # the position of its enqueue
    done_at: int = None           # the position at which a worker completed it
    place: int = None             # the position at which it joined its ordered group
    expires_ms: int = None
    failures_seen: int = 0        # the jobs with its key that were discarded during its current wait
    has_completed: bool = False   # with or without a run
    has_failed: bool = False      # was ever discarded or given up
    has_finished: bool = False
    is_revived: bool = False      # was retried or resumed after it had finished
    is_displaced: bool = False    # was cancelled in a dead-letter queue while nothing waited for it

    # What users and workers have done to it
    given_up: str = None          # why the user no longer expects it
    is_optional: bool = False     # a request may or may not have given it up
    is_forced: bool = False       # was retried by id
    has_checkpoint: bool = False
    is_old: bool = False          # was finished, retried or made to follow a holder before the upgrade

    @property
    def until(self):
        return KEYS[self.key][1] if self.key in KEYS else None

    @property
    def has_expired(self):
        return self.expires_ms is not None and self.expires_ms <= time.time() * 1000

    def give_up(self, why):
        self.given_up, self.has_failed = self.given_up or why, True


@dataclass(eq=False)
class Batch:
    id: str
    when: str
    need: int
    waits: bool                   # for the retry of failed members
    outer: "Batch"
    callback: Job = None
    members: list = field(default_factory=list)
    inner: list = field(default_factory=list)
    is_closed: bool = False
    is_given_up: bool = False
    has_reported_failure: bool = False  # has enqueued a callback job for its failure

    def nested(self):
        """Returns this batch and all batches inside it."""
        return [self] + [batch for inner in self.inner for batch in inner.nested()]

    def meets(self, test):
        """Returns whether enough members pass `test`. An inner batch counts together with its callback job."""
        marks = [test(job) for job in self.members]
        marks += [inner.meets(test) and (not inner.callback or test(inner.callback)) for inner in self.inner]
        return sum(marks) >= self.need if self.need else all(marks)


def upstream_of(job):
    """Returns the direct and indirect dependencies of `job`."""
    return {one for up in job.after for one in (up, *upstream_of(up))}


def stands_for(other, job):
    """Returns whether a worker's completion of `other`, which has the same key, has done the work of `job`."""
    if other.done_at is None or job.until is None:  # Each occurrence of a schedule is its own work.
        return False
    if job.until == "24h" and allow(Limit.WEAK_KEYS):
        return True
    return other.born > job.born if job.replace and not job.is_old else other.done_at > job.born


class Knowledge:
    def __init__(self, look_up):
        self.look_up = look_up  # returns the response to a GET request
        self.jobs, self.batches = {}, []
        self.position = 0
        self.is_promised = True
        # What the current step is doing
        self.cancelling, self.forcing, self.is_outage = [], None, False

    # ---- Learning ----

    def learn(self, job, event):
        what, state, queue = event["event"], event["to"], event["queue"].partition(".")[0]
        self.position += 1
        if what == "enqueued":
            self.learn_birth(job, event["at_ms"])
        elif what == "retried" and job.state in FINISHED:
            job.is_revived = True
            if job is self.forcing and job.expires_ms and job.expires_ms <= event["at_ms"] and allow(Limit.RETRY_BY_ID):
                job.expires_ms = None
        elif what == "completed" and job.state == "executing":
            job.done_at = self.position
        elif what == "cancelled" and queue == "dead":
            job.is_displaced = not any(job in other.after and other.state in WAITING for other in self.jobs.values())
        if state == "discarded":
            for other in self.rivals(job):
                other.failures_seen += other.state == "scheduled" and job.until == "done" and not job.is_revived
        if state != "scheduled":
            job.failures_seen = 0
        job.has_failed |= state == "discarded" or what == "expired"
        job.has_completed |= state == "completed"
        job.has_finished |= state in FINISHED
        self.learn_place(job, state, queue)
        job.state, job.queue = state, queue

    def learn_birth(self, job, at_ms):
        job.born, job.expires_ms = self.position, job.lifetime_ms and at_ms + job.lifetime_ms
        if (batch := job.callback_of) and batch.outer and batch.when == "ended":
            batch.has_reported_failure = self.look_up(f"/v1/batches/{batch.id}").get("state") == "failed"

    def learn_place(self, job, state, queue):
        is_skipped = self.is_outage and state == "discarded" and not job.attempts  # Neither a user nor a handler has asked for this.
        if queue == "dead" or (state in FINISHED and not is_skipped):
            job.place = None
        elif state == "available" and (job.place is None or job.state in FINISHED):
            job.place = self.position

    def learn_removal(self, job):
        if job.state == "discarded" and allow(Limit.DELETED):
            job.give_up("it was removed")
        job.state = job.place = None

    def learn_load(self):
        for batch in self.batches:
            batch.is_given_up |= allow(Limit.DUMPED_BATCH) and (not batch.callback or batch.callback.state in (None, "cancelled"))

    def learn_upgrade(self):
        """Takes whatever the old level has done as what the user wanted."""
        self.is_promised = True
        if not allow(Limit.OLD_LEVEL):
            return
        for batch in self.batches:
            batch.is_given_up |= self.look_up(f"/v1/batches/{batch.id}")["state"] == "failed"
        for job in self.jobs.values():
            job.is_old = job.is_revived or job.state in FINISHED or (job.replace and job.state == "scheduled")
            job.is_forced |= job.is_revived
            job.attempts, job.failures_seen = job.attempts or 20, 0
            if job.state == "cancelled":
                job.give_up("it was cancelled before the upgrade")
            if job.state == "discarded" or job.group and "moved" in job.group:
                job.place = job.group = None
            if job.expires_ms and "expires_at_ms" not in self.look_up(f"/v1/jobs/{job.id}"):
                job.expires_ms = None

    # ---- Whose work is done ----

    def rivals(self, job):
        """Returns the other jobs with the same unique key."""
        return [other for other in self.jobs.values() if other.key == job.key and other is not job and other.born] if job.key else []

    def successors(self, job):
        """Returns the jobs that may have replaced `job`."""
        is_replaceable = job.is_displaced and allow(Limit.DISPLACED)
        return [other for other in self.rivals(job) if (other.replace and other.born > job.born) or is_replaceable]

    def is_done(self, job):
        if job.done_at or (job.is_old and job.has_completed):
            return True
        return job.born is not None and any(stands_for(other, job) for other in self.rivals(job))

    def needs_are_met(self, job):
        if batch := job.callback_of:
            return all(member.has_finished for member in batch.members) if batch.when == "ended" else batch.meets(self.is_done)
        return all(self.is_done(up) or (job.if_failed == "run" and self.may_have_failed(up, set())) or
                   (job.is_old and up.state is None and allow(Limit.OLD_DEPENDENCY)) for up in job.after)

    def may_have_failed(self, job, seen):
        """Returns whether `job`, or any job that it may have waited for, was ever discarded or given up."""
        if job in seen:
            return False
        seen.add(job)
        if job.state == "cancelled" and any(job in upstream_of(other) for other in self.successors(job)) and allow(Limit.CYCLE):
            return True
        return job.has_failed or bool(job.callback_of) or any(self.may_have_failed(up, seen) for up in job.after + self.rivals(job))

    def may_lack_key(self, job):
        """Returns whether `job` has lost its key, as its record shows, and could have had a reason."""
        could_deadlock = any(other.after for other in self.rivals(job)) and allow(Limit.DEADLOCK)
        return (could_deadlock or job.is_old) and "unique_key" not in self.look_up(f"/v1/jobs/{job.id}")

    # ---- What the user has given up ----

    def is_abandoned(self, job, path=()):
        """Returns whether the user has given up `job`, or something that it cannot do without."""
        if job.given_up or job.has_expired or (job.is_optional and job.state in ("cancelled", None)):
            return True
        if job in path:
            return allow(Limit.CYCLE)

        def is_hopeless(other):
            return not other.has_completed and self.is_abandoned(other, (*path, job))

        if job.callback_of:
            return self.batch_is_abandoned(job.callback_of, is_hopeless)
        if any(is_hopeless(up) for up in job.after if job.if_failed != "run" or up.state == "scheduled"):
            return True
        holders = [other for other in self.rivals(job) if other.state == "scheduled" or (other.state is None and allow(Limit.DELETED)) or
                   (other.has_checkpoint and job.until == "24h" and allow(Limit.CHECKPOINT))]
        return any(map(is_hopeless, self.successors(job) + holders))

    def batch_is_abandoned(self, batch, is_hopeless):
        if batch.is_given_up or any(job.state == "scheduled" and is_hopeless(job) for job in batch.members):
            return True
        if batch.when == "ended" and not batch.waits and not batch.inner:
            return False
        if any(self.batch_is_abandoned(inner, is_hopeless) or (inner.callback and is_hopeless(inner.callback)) or
               (inner.has_reported_failure and allow(Limit.FINAL_FAILURE)) for inner in batch.inner):
            return True
        return not batch.meets(lambda job: not is_hopeless(job))
