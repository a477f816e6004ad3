"""The combinations for the django.tasks backend. KTH_PYTHON must name an interpreter that has Django 6 or later."""
import os
import sys
from pathlib import Path

from processes import Node, output, start, stop, until
from version import CLIENT, since

if not since("0.5.0"):
    sys.exit()
python = os.environ.get("KTH_PYTHON") or sys.exit(__doc__)
os.environ.update(PYTHONPATH=f"{CLIENT}/python:{Path(__file__).parent}", DJANGO_SETTINGS_MODULE="settings")
node = Node()
jobs = [line.split(": ") for line in output(python, "-c", "import tasks; tasks.enqueue_all()").splitlines()]
worker = start(python, "-m", "kathikon", "tasks")
for case, id in jobs:
    job = until(case, lambda: (job := node.job(id))["state"] in ("completed", "discarded", "scheduled") and job)
    print(f"{case}: {job['state']} attempts={job['attempts']} result={job.get('result')}")
stop(worker)
