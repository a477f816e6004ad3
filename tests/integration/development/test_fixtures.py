"""Tests the guide's conftest.py, and the Python collector of the recipe "Many jobs in one database call"."""
import os
from datetime import datetime

import pytest
from collector import Collector
from freezegun import freeze_time
from kathikon import Client, JobFailed, current, task

calls = []


def invert_many(numbers):
    calls.append(sorted(numbers))
    return [ValueError("negative") if number < 0 else 1 / number for number in numbers]


inverses = Collector(invert_many, size=2, wait=3600)


@task("invert", max_attempts=1)
def invert(number):
    return inverses.submit(number)


@task("year")
def year():
    return datetime.now().year


@task("attempt", queue="own", client=Client(os.environ.get("PRODUCTION_URL")))
def attempt():
    return current().attempt


@pytest.mark.parametrize("run", ["first", "second"])
def test_each_test_gets_an_empty_cluster_with_the_faults_of_the_sandbox(worker, run):
    assert attempt.options(key="same").enqueue().outcome == "new"
    if "KATHIKON_SANDBOX" in os.environ:  # A job can escape the fault during an election.
        assert any(attempt.enqueue().result() > 1 for _ in range(5))


def test_jobs_run_and_waits_time_out_under_a_frozen_clock(worker):
    with freeze_time("2001-02-03"):
        assert year.enqueue().result() == 2001
        with pytest.raises(TimeoutError):
            year.options(queue="unserved").enqueue().result(timeout=0.01)


def test_an_item_fails_its_own_job_and_a_call_fails_all_of_its_jobs(worker):
    good, bad = invert.enqueue(2), invert.enqueue(-1)
    assert good.result() == 0.5
    with pytest.raises(JobFailed, match="negative"):
        bad.result()
    for job in invert.enqueue(0), invert.enqueue(1):
        with pytest.raises(JobFailed, match="the shared call failed: ZeroDivisionError"):
            job.result()
    assert calls == [[-1, 2], [0, 1]]
