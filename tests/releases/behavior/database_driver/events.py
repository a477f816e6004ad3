"""Lets each kind of task meet each event, with and without a transaction hook."""
from pathlib import Path

from processes import start, stop

from .jobs import Case, Jobs, combine

PLAIN_FLAGS = "--queue", "plain", "--concurrency", "20", "--grace", "4"


def report_events(jobs: Jobs, tasks: list[str], *commands: list[str | Path]) -> None:
    """Prints all combinations. The commands start the workers, which are replaced after the shutdown as in a deployment."""
    def cases(*events: str) -> list[Case]:
        return combine(["no hook", "transaction"], tasks, ["charge"], events)

    workers = [start(*command) for command in commands]
    jobs.run(cases("success", "fail", "snooze", "retry", "discard"))
    jobs.begin(cases("time limit"))
    jobs.finish(cases("time limit"))
    jobs.cancel(cases("cancel"))
    jobs.lose_leases(cases("lost lease"))
    with jobs.outage(cases("outage")):
        pass
    jobs.begin(cases("shutdown"))
    stop(*workers)
    workers = [start(*command) for command in commands]
    jobs.finish(cases("shutdown"))
    stop(*workers)
    jobs.report()
