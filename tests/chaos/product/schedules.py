"""Two cron schedules that fire every minute. The jobs of one succeed, and those of the other become dead letters."""
import api
from waiting import wait_for


class Schedules:
    def __init__(self, user):
        self.history, self.descriptions = user.history, {}
        jobs = {"healthy": user.job(), "failing": user.job("cron", args={"failures": 1}, may_end=["available"])}
        for name, job in jobs.items():
            self.descriptions[name] = {**self.history.jobs.pop(job.pop("id")), "client": "cron", "outcome": "stored"}
            api.call("PUT", f"/v1/schedules/{name}", {"cron": "* * * * *", "job": job, "skip_overlap": user.random.random() < 0.5})

    def resume(self):
        for name in self.descriptions:
            api.call("POST", f"/v1/schedules/{name}/resume", {})

    def pause(self):
        """Waits for the runs that are due, pauses the schedules, and records their runs."""
        now_ms = api.call("GET", "/v1/cluster")["wall_ms"]
        for name in self.descriptions:
            wait_for(f"the schedule {name} to fire", lambda: api.call("GET", f"/v1/schedules/{name}")["due_at_ms"] > now_ms)
            api.call("POST", f"/v1/schedules/{name}/pause", {})
        self.record()

    def record(self):
        for name, description in self.descriptions.items():
            past = self.history.schedules.setdefault(name, [])
            past += [run for run in api.call("GET", f"/v1/schedules/{name}")["past"] if run not in past]
            self.history.jobs.update({run["job"]: description for run in past if run["outcome"] == "ran"})
