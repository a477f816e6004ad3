"""The steps of producers and workers."""
import judges
from knowledge import Batch, Job
from observer import Observer

HOUR_MS = 3_600_000
REPORTS = {"complete": ("complete", {}), "snooze": ("snooze", {"delay_ms": HOUR_MS}),
           "discard": ("fail", {"reason": "down", "permanent": True}), "fail": ("fail", {"reason": "down", "retry_in_ms": 0}),
           "backoff": ("fail", {"reason": "down", "retry_in_ms": HOUR_MS})}


class Applications(Observer):
    # ---- Producers ----

    def do_enqueue(self, name, queue, after=(), batch=None, by_member=False, ordered=False, expires=False, delay=False, **options):
        job = Job(name, queue, batch=self.named_batches.get(batch), **options)
        spec = self.spec(job) | {"id": self.new_id()}
        if by_member and (lease := self.running_member(queue)):
            job.batch = self.known.jobs[lease["id"]].batch
            spec.update(member=lease["id"], member_token=lease["token"])
        job.after = list(dict.fromkeys(up for up in map(self.named_jobs.get, after) if up and up.state))
        if job.after:
            spec.update(after=[up.id for up in job.after], if_failed=job.if_failed)
        if job.batch:
            spec.update(batch=job.batch.id)
        if job.key:
            spec.update(unique_key=job.key, unique_until=job.until, unique_replace=job.replace)
        if job.attempts:
            spec.update(max_attempts=job.attempts)
        if ordered:
            job.group = queue, job.tag
            spec.update(group=job.tag, group_ordered=True)
        if expires:
            job.lifetime_ms = spec["expires_in_ms"] = self.start_timer()
        if delay:
            spec.update(schedule_in_ms=HOUR_MS)
        self.store(job, spec)

    def running_member(self, queue):
        self.do_claim(queue)
        self.observe()
        return next((lease for lease in self.leases if self.known.jobs[lease["id"]].batch in self.named_batches.values()), None)

    def store(self, job, spec):
        response = self.attempt("POST", "/v1/jobs", spec)
        if spec["id"] in (response.get("id"), response.get("member")):
            self.add(job, spec["id"])
            if job.batch:
                job.batch.members.append(job)
        elif holder := self.known.jobs.get(response.get("holder")):
            self.named_jobs[job.name] = holder
            self.note(f"a duplicate of {holder.name}")
            self.record(job, judges.judge_duplicate(job, holder))
        else:
            self.note(f"rejected: {response['rejected']}")

    def do_open(self, name, when=None, need=0, wait=False, outer=None):
        outer, callback = self.named_batches.get(outer), Job(name + ".then")
        request = {"id": self.new_id(), "need": need, "if_failed": "wait" if wait else "end"}
        request |= ({"outer": outer.id} if outer else {}) | ({"when": when, "job": self.spec(callback)} if when else {})
        response = self.attempt("POST", "/v1/batches", request)
        if "rejected" in response:
            return self.note(f"rejected: {response['rejected']}")
        batch = self.named_batches[name] = Batch(response["id"], when, need, wait, outer)
        self.known.batches.append(batch)
        if outer:
            outer.inner.append(batch)
        if when:
            batch.callback, callback.callback_of = callback, batch
            self.add(callback, response["job_id"])

    def do_close(self, name):
        if (batch := self.named_batches.get(name)) and not batch.is_closed:
            batch.is_closed = self.succeeds("POST", f"/v1/batches/{batch.id}/close")

    def do_occurrence(self, name):
        job, path = Job(name, "risky", key="cron"), f"/v1/schedules/{self.task}"
        self.call("PUT", path, {"cron": "0 0 29 2 *", "job": self.spec(job) | {"unique_key": job.key}})
        if "rejected" not in (response := self.attempt("POST", path + "/run")):
            self.add(job, response["id"])

    # ---- Workers ----

    def claim(self, queues, count=1, lease_ms=HOUR_MS):
        request = {"queues": list(map(self.queue, queues)), "count": count, "lease_ms": lease_ms}
        leases = self.call("POST", "/v1/jobs/claim", request)["jobs"]
        self.leases += leases
        return leases

    def do_claim(self, queue, short_lease=False):
        queues = ["moved", "plain"] if queue == "plain" and self.has_moved else [queue]
        if not any(job.queue in queues for job in self.select(("available", "retryable"))):
            return []
        for name in queues if short_lease else ():  # A default backoff would end at a random step.
            self.call("PATCH", f"/v1/queues/{self.queue(name)}", {"backoff": "fixed", "backoff_base_ms": HOUR_MS})
        return self.claim(queues, lease_ms=self.start_timer() if short_lease else HOUR_MS)

    def do_end(self, queue, outcome):
        if lease := next((lease for lease in self.leases if lease["queue"] == self.queue(queue)), None):
            self.report(lease, outcome)

    def do_run(self, queue, outcome):
        for lease in self.do_claim(queue):
            self.report(lease, outcome)

    def do_outage(self, queue):
        for _ in range(21):
            self.known.is_outage = True
            self.do_run(queue, "fail")
            self.observe()

    def do_throttle(self, queue, scope):
        for lease in self.do_claim(queue):
            job = self.known.jobs[lease["id"]]
            group = job.tag if job.group and scope == "group" else ""
            self.leases.remove(lease)
            self.throttles.add((lease["queue"], group))
            self.call("POST", f"/v1/jobs/{lease['id']}/snooze",
                      {"token": lease["token"], "delay_ms": HOUR_MS, "throttle": "group" if group else "queue"})

    def report(self, lease, outcome):
        """Ends an attempt, whose lease may have expired."""
        self.leases.remove(lease)
        path, token = f"/v1/jobs/{lease['id']}", {"token": lease["token"]}
        if outcome == "checkpoint":
            job, outcome = self.known.jobs[lease["id"]], "backoff"
            job.has_checkpoint |= self.succeeds("PUT", path + "/checkpoint", token | {"number": 1, "checkpoint": 1})
        verb, fields = REPORTS[outcome]
        self.succeeds("POST", f"{path}/{verb}", token | fields)
