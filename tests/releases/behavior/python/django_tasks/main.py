"""The combinations for the django.tasks backend. KTH_PYTHON must name an interpreter that has Django 6 or later."""
import os
import sys
from pathlib import Path

from database_driver.events import PLAIN_FLAGS, report_events
from database_driver.jobs import Case, Jobs
from processes import Node, output, start, stop, until
from version import CLIENT, since

HERE = Path(__file__).parent


class DjangoJobs(Jobs):
    def enqueue(self, case: Case) -> str:
        return self.node.enqueue("handlers." + case.task_name().replace(" ", "_"), {"args": [], "kwargs": case.arguments()},
                                 queue=case.queue(), priority=100, **case.options())


if not since("0.5.0"):
    sys.exit()
python = os.environ.get("KTH_PYTHON") or sys.exit(__doc__)
os.environ.update(PYTHONPATH=f"{CLIENT}/python:{HERE}:{HERE.parent}", DJANGO_SETTINGS_MODULE="settings")
node = Node()
jobs = [line.split(": ") for line in output(python, "-c", "import calls; calls.enqueue_all()").splitlines()]
worker = start(python, "-m", "kathikon", "calls")
for case, id in jobs:
    job = until(case, lambda: (job := node.job(id))["state"] in ("completed", "discarded", "scheduled") and job)
    print(f"{case}: {job['state']} attempts={job['attempts']} result={job.get('result')}")
stop(worker)
report_events(DjangoJobs(node), ["function", "coroutine"], [python, "-m", "kathikon", "handlers", *PLAIN_FLAGS],
              [python, "-c", "import handlers, runpy; runpy.run_module('hooked_worker', run_name='__main__')"])
