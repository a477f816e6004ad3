"""Joins the cluster's events and errors with the handlers' journals, into one record for each lease of the fleet."""
from pathlib import Path

import api
from history import FAILURES, FINISHED, History, Lease, checksum
from waiting import Failure


def read_events() -> list[Lease]:
    """Returns all leases. In a new cluster, the nth claim has the lease token n."""
    leases, held = [], {}
    for event in api.rows("/v1/events?wait_ms=0", "events"):
        if event["to"] == "executing" and event["from"] != "executing":
            held[event["job"]] = Lease(event["job"], len(leases) + 1, event["queue"].partition("-")[0], event["at_ms"])
            leases.append(held[event["job"]])
        elif event["to"] != "executing" and (lease := held.pop(event["job"], None)):
            lease.ending, lease.ended_ms = event["event"], event["at_ms"]
    return leases


def add_errors(leases: list[Lease], job: dict) -> None:
    """Adds a job's errors to its leases. These jobs have too few attempts for the cluster to drop an error."""
    # A failure that is not counted has the same attempt number as the next run.
    numbers = [error["attempt"] for error in job["errors"]] + [job["attempts"] + (job["state"] != "completed")]
    for lease, error, following in zip([lease for lease in leases if lease.ending in FAILURES], job["errors"], numbers[1:], strict=True):
        lease.error, lease.is_counted = error["reason"], error["attempt"] < following


def collect(history: History, directory: Path, clock_step_ms: int) -> None:
    history.fleet = read_events()
    by_job = history.leases_by_job()
    for state in FINISHED:
        for job in api.rows(f"/v1/jobs?state={state}&whole=true", "jobs"):
            history.jobs[job["id"]].update({key: job.get(key) for key in ("attempts", "available_at_ms")})
            add_errors(by_job[job["id"]], job)
    delivered = {token for exchange in history.exchanges if exchange.delivered_ms for token in exchange.tokens}
    for path in directory.glob("*.journal"):
        for id, token, event, at_ms in map(str.split, path.read_text().split("\n")[:-1]):
            lease = history.fleet[int(token) - 1]
            if lease.job != id or lease.token not in delivered:
                raise Failure(f"{path.stem} ran {id} with the lease token {token}, which no claim has delivered for that job")
            lease.process = path.stem
            getattr(lease, event).append(int(at_ms) + clock_step_ms)
            if event == "starts":
                history.runs.append({"job": id, "result": None, "checksum": checksum("")})
