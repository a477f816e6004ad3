"""The combinations for Active Job. The jobs share their work and their hooks with the subject ruby."""
import io
import os
import re
import sys
from contextlib import redirect_stdout
from pathlib import Path

from database_driver.jobs import Case, Jobs, combine, wait_for_effect
from processes import Node, start, stop, until
from version import CLIENT, since

HERE = Path(__file__).parent
HOOKS, RUBY = ["no hook", "transaction"], "/usr/bin/ruby"


class ActiveJobs(Jobs):
    def enqueue(self, case):
        call = {"job": case.task, "queue": case.queue(), "arguments": case.arguments()}
        return self.node.finished(self.node.enqueue("perform_later", call, queue="plain"))["result"].replace("-", "")

    def report(self) -> None:
        """Omits the number of jobs where KATHIKON_COMPAT restores a job's effects, because the setting does not create successors."""
        with redirect_stdout(io.StringIO()) as output:
            super().report()
        print(re.sub(r"(?m)^(transaction, .*, retry_on: \w+) jobs=\d+", r"\1", output.getvalue()), end="")


def report_iteration(node: Node) -> None:
    """Replaces a worker as a deployment does, which kills the worker if its job continues after SIGTERM."""
    case = Case("no hook", "IterationJob", "charge", "shutdown")
    command = RUBY, CLIENT / "ruby/exe/kathikon-ruby", "--queue", "iteration", "--concurrency", "1", "--grace", "1200", HERE / "iteration.rb"
    node.call("PATCH", "/v1/queues/iteration", {"backoff": "fixed", "backoff_base_ms": 1, "backoff_cap_ms": 1, "lease_ms": 120_000})
    first = start(*command, COMBINATION=str(case))
    wait_for_effect([case], "charge1")
    first.terminate()
    until("the shutdown", lambda: first.poll() is not None or "overrun" in case.effects())
    first.kill()
    second = start(*command)
    job = node.finished(Path("iteration.id").read_text())
    stop(second)
    print(f"{case}: {job['state']} attempts={job['attempts']};", *case.effects())


if not since("0.3.0"):
    sys.exit()
os.environ["RUBYLIB"] = f"{CLIENT}/ruby/lib"
node = Node()
jobs = ActiveJobs(node)
workers = [start(RUBY, CLIENT / "ruby/exe/kathikon-ruby", "--queue", "plain", "--concurrency", "20", "--grace", "4", HERE / "application.rb"),
           start(RUBY, "-r", HERE / "jobs.rb", HERE / "../ruby/hooked_worker.rb")]

query = Case("no hook", "QueryJob", "nothing", "success")
for _ in range(8):
    node.finished(jobs.enqueue(query))
print(f"8 jobs in turn: database connections={len(set(query.effects()))}")

jobs.run(combine(HOOKS, ["PlainJob"], ["row", "charge step"], ["success", "snooze"]))
jobs.run(combine(HOOKS, ["PlainJob", "RetryOnJob", "RescueFromJob"], ["row", "charge step", "row step", "external step"], ["fail"]))
jobs.run(combine(HOOKS, ["DiscardOnJob", "HopelessJob", "FallbackJob"], ["row"], ["fail"]))
jobs.run(combine(["no hook"], ["PlainJob", "RetryOnJob"], ["handled large step"], ["fail"]))
jobs.run(combine(["retrying hook"], ["PlainJob"], ["row", "external step"], ["fail"]))
jobs.run(combine(HOOKS, ["PollingJob"], ["row", "charge step"], ["retry_job"]))
jobs.run(combine(HOOKS, ["CursorJob", "ArgumentsJob"], ["row", "charge step"], ["retry_job", "retry_on"]))
jobs.run(combine(["no hook"], ["CursorJob", "ArgumentsJob"], ["external step", "module step"], ["retry_job", "retry_on"]))
jobs.run(combine(HOOKS, ["CursorJob"], ["row"], ["fail on each page"]))

if os.environ.get("KATHIKON_COMPAT") != "0.5":
    jobs.cancel(combine(HOOKS, ["RetryOnJob"], ["nothing", "charge step"], ["cancel"]))
if not os.environ.get("KATHIKON_COMPAT"):
    with jobs.outage(combine(HOOKS, ["RetryOnJob"], ["nothing"], ["outage", "ignored outage"])):
        pass
    jobs.begin(combine(["no hook"], ["RetryOnJob"], ["charge step"], ["shutdown"]))
stop(*workers)
jobs.report()
if since("0.5.0") and not os.environ.get("KATHIKON_COMPAT"):
    report_iteration(node)
