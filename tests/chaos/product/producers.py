"""Enqueues jobs through each kind of client.

Jobs are given in their JSON form. A producer's enqueue() uses the client's bulk call for more than one job, and returns "stored",
"duplicate", "full", "unavailable", "unknown", or the text of an unexpected error.
"""
import json
import re
import threading

import api


def as_lines(jobs):
    return "".join(json.dumps(job) + "\n" for job in jobs)


class Http:
    name = "http"

    def enqueue(self, jobs):
        if len(jobs) == 1:
            status, body = api.request("POST", "/v1/jobs", jobs[0])
        elif len(jobs) <= 20:
            status, body = api.request("POST", "/v1/jobs/enqueue", {"jobs": jobs})
        else:
            status, body = api.request("POST", "/v1/jobs", as_lines(jobs).encode(), {"Content-Type": "application/x-ndjson"})
        if status < 300:
            problems = [row for row in body.get("errors") or body.get("jobs", []) if "status" in row]
            if not problems:
                return "stored"
            status, body = problems[0]["status"], problems[0]
        if status == 409 and "holder" in body:
            return "duplicate"
        return {503: "unavailable", api.UNKNOWN: "unknown", api.FULL: "full"}.get(status, str(body))


class Cli:
    name = "cli"

    def enqueue(self, jobs):
        result = api.try_cli("enqueue", "--jsonl", "-", stdin=as_lines(jobs))
        if result.returncode == 1 and "unique key" in result.stderr:
            return "duplicate"
        if result.returncode == 1 and re.search("state_max|payload_max|disk space|memory|size limit", result.stderr):
            return "full"
        return {0: "stored", 4: "unavailable", 5: "unknown"}.get(result.returncode, f"exit code {result.returncode}: {result.stderr}")


class Package:
    def __init__(self, agent):
        self.agent, self.name, self.lock = agent, agent.name, threading.Lock()

    def enqueue(self, jobs):
        line = json.dumps([{"args": job["args"], "options": self._options(job)} for job in jobs])
        with self.lock:
            outcome = self.agent.ask(line)
        return {"new": "stored", "exists": "stored", "": "unknown"}.get(outcome, outcome)

    def _options(self, job):
        """Returns a job's options with the names and units of the package."""
        names = {"unique_key": "unique", "unique_replace": "replace"}
        if self.name != "elixir":
            names["schedule_in_ms"] = "delay_ms"
        options = dict(self._option(names.get(key, key), value) for key, value in job.items()
                       if key not in ("worker", "args", "group_rate_count", "group_rate_period_ms"))
        if "group_rate_count" in job:
            rate = dict([("count", job["group_rate_count"]), self._option("period_ms", job["group_rate_period_ms"])])
            options.update([self._option("group_rate", rate if self.name in ("go", "javascript") else list(rate.values()))])
        return options

    def _option(self, name, value):
        if name.endswith("_ms") and self.name != "javascript":
            name, value = name.removesuffix("_ms"), value * 1_000_000 if self.name == "go" else value / 1000
        if self.name in ("go", "javascript"):
            name = re.sub("_(.)", lambda match: match[1].upper(), name)
        return name, value
