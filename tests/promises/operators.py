"""The steps of operators. Each records what the operator has asked for, and not what the cluster will do."""
from harness import Failure
from histories import QUEUES
from knowledge import FINISHED, UNFINISHED, WAITING, Job
from limits import Limit, allow
from observer import Observer

REQUESTS_MAX = 1000  # of one bulk action


class Operators(Observer):
    # ---- On one job or batch ----

    def job_in(self, name, states):
        job = self.named_jobs.get(name)
        return job if job and job.state in states else None

    def do_cancel(self, name, oncall=False):
        job = self.job_in(name, (*UNFINISHED, "cancelled"))
        if job and self.succeeds("POST", f"/v1/jobs/{job.id}/cancel", {"request": True}, oncall):
            job.give_up("it was cancelled")

    def do_retry(self, name, oncall=False):
        if (job := self.job_in(name, ("cancelled", "discarded"))) and self.succeeds("POST", f"/v1/jobs/{job.id}/retry", None, oncall):
            job.is_forced, job.given_up, self.known.forcing = True, None, job

    def do_delete(self, name):
        if (job := self.job_in(name, FINISHED)) and self.succeeds("DELETE", f"/v1/jobs/{job.id}"):
            job.give_up("it was deleted")
            self.known.learn_removal(job)

    def do_rerun(self, name, original):
        old = self.job_in(original, FINISHED)
        if old and old.queue in QUEUES and old.key != "cron" and self.succeeds("POST", f"/v1/jobs/{old.id}/rerun", {"id": self.new_id()}):
            copy = Job(name, old.queue, old.tag, old.key, old.replace, attempts=old.attempts, group=old.group and (old.queue, old.tag))
            self.add(copy, self.new_id())
            if old.state == "cancelled":
                old.give_up("it was rerun")

    def do_cancel_batch(self, name):
        if not (outermost := self.named_batches.get(name)):
            return
        states = {batch: self.attempt("GET", f"/v1/batches/{batch.id}").get("state") for batch in outermost.nested()}
        if states[outermost] == "succeeded" or not self.succeeds("POST", f"/v1/batches/{outermost.id}/cancel"):
            return
        for batch, state in states.items():
            batch.is_given_up = True
            # A job that was retried after its batch had ended is on its own.
            reached = (*UNFINISHED, "cancelled") if state in ("open", "closed") else ("cancelled",)
            for job in batch.members + [inner.callback for inner in batch.inner if inner.callback]:
                if job.state in reached:
                    job.give_up("its batch was cancelled")
                else:  # A repeated cancel may reach it.
                    job.is_optional = True
        if outermost.callback and outermost.callback.state == "cancelled":
            outermost.callback.give_up("its batch was cancelled")

    # ---- On a selection ----

    def bulk(self, verb, states, fields={}, queue=None, oncall=False, **where):
        where |= {"worker": self.task, "states": states} | ({"queue": self.queue(queue)} if queue else {})
        request = {"where": where} | fields
        for _ in range(REQUESTS_MAX):
            response = self.attempt("POST", f"/v1/jobs/{verb}", request, oncall)
            # A queue may be unused, or hidden from the user. An ordered group does not move while it runs.
            if "rejected" in response and response["status"] not in (403, 404) and response["type"] != "urn:kathikon:executing":
                raise Failure(f"{verb} {request}: {response}")
            if not response.get("more"):
                return
            request = {"next": response["next"]}
        raise Failure(f"a bulk {verb} does not end")

    def filters(self, queue=None, tag=None):
        return ["--task", self.task] + (["--queue", self.queue(queue)] if queue else []) + (["--tag", tag] if tag else [])

    def cancel_selection(self, states, act, **where):
        """Calls `act`, which cancels the jobs in `states`, and with them the matching stopped jobs."""
        self.known.cancelling = self.select(states, **where)
        for job in self.known.cancelling + self.select(["cancelled"], **where):
            job.give_up("a cancel selected it")
        position = self.known.position
        act()
        self.observe()
        for job in self.select(["cancelled"], **where):  # A callback job can match from its first moment.
            job.is_optional |= job.born > position

    def do_cancel_all(self, cli=False, oncall=False, **where):
        self.cancel_selection(UNFINISHED, lambda: self.cli("cancel", *self.filters(**where), oncall=oncall) if cli else
                              self.bulk("cancel", UNFINISHED, {"request": True}, oncall=oncall, **where), oncall=oncall, **where)

    def do_purge(self, queue, state):
        def purge():
            self.cli("queues", "purge", self.queue(queue), "--state", state)

        if not (selected := self.select([state], queue)):
            return
        if state in WAITING:
            self.cancel_selection([state], purge, queue=queue)
        else:
            purge()
            self.observe()
        for job in selected:
            job.give_up("it was purged")
        self.notice_removals(self.select(FINISHED, queue))

    def do_retry_all(self, states, cli=False, oncall=False, **where):
        for job in self.select(states.split(","), oncall=oncall, **where):
            if job.given_up:  # The retry may be rejected, so the job may start, but need not.
                job.given_up, job.is_optional = None, True
        if not cli:
            self.bulk("retry", states.split(","), oncall=oncall, **where)
        elif states == "discarded" and "tag" not in where:
            self.cli("dead", "retry", *self.filters(**where), oncall=oncall)
        else:
            self.cli("retry", "--state", states, *self.filters(**where), oncall=oncall)

    def do_dead_letter_rule(self, queue):
        self.call("PATCH", f"/v1/queues/{self.queue(queue)}", {"dead_letter_queue": self.queue("dead"), "dead_letter_after": 1})

    def do_redrive(self, cli=False):
        if not self.select(WAITING, "dead"):
            return
        if cli:
            self.cli("queues", "redrive", self.queue("dead"))
        else:
            self.bulk("redrive", WAITING, queue="dead")

    def do_end_throttles(self, cli=False):
        """Keeps the list of throttles, because level 10 cannot end that of a group."""
        for queue, group in sorted(self.throttles):
            if cli:
                self.cli(*(("group", "resume", queue, group) if group else ("queues", "resume", queue)))
            elif group:  # A load may have dropped the queue.
                self.succeeds("POST", f"/v1/queues/{queue}/groups/resume", {"group": group})
            else:
                self.succeeds("POST", f"/v1/queues/{queue}/resume")

    def do_move_group(self, cli=False):
        if self.has_moved and allow(Limit.MOVED_GROUP):
            return
        self.has_moved = True
        if cli:
            self.cli("queues", "pause", self.queue("plain"))
            self.cli("group", "move", self.queue("plain"), "even", self.queue("moved"))
            self.cli("queues", "resume", self.queue("plain"))
        else:
            self.succeeds("POST", f"/v1/queues/{self.queue('plain')}/pause", {})
            self.bulk("change", WAITING, {"queue": self.queue("moved")}, queue="plain", group="even")
            self.succeeds("POST", f"/v1/queues/{self.queue('plain')}/resume")
        for job in self.select(UNFINISHED):  # Later jobs form a new group in the old queue.
            if job.group == ("plain", "even") and allow(Limit.MOVED_GROUP):
                job.group = "moved", "even"
