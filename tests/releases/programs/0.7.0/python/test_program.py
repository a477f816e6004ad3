"""A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node."""
import asyncio
import os
import unittest
from unittest import mock

from kathikon import Client, JobFailed, NewJob, Worker, current, task
from kathikon.testing import node, recorded

runs = []


@task("note", pydantic=False)
async def note(number: int) -> None:
    runs.append((number, current().attempt, asyncio.get_running_loop()))


class FirstDay(unittest.IsolatedAsyncioTestCase):
    async def test_recorded_jobs_run_on_the_loop_of_the_test(self) -> None:
        with recorded() as jobs:
            await Client().enqueue_many_async([note.job(7)])
            await jobs.run_async(twice=True)
        self.assertEqual(runs, [(7, attempt, asyncio.get_running_loop()) for attempt in (1, 2)])

    def test_a_bulk_action_is_recorded_once_per_state(self) -> None:
        with recorded() as jobs:
            Client().jobs(tag="a").cancel_all()
            Client().jobs(tag="a", states=["available", "retryable"]).cancel_all()
            Client().jobs(tag="a", states=["executing", "available"]).delete_all()
        cancels = "scheduled retryable available executing scheduled retryable available retryable available".split()
        self.assertEqual(jobs.calls, [
            *(("POST", "/v1/jobs/cancel", {"where": {"tag": "a", "state": state}, "request": True}) for state in cancels),
            *(("POST", "/v1/jobs/delete", {"where": {"tag": "a", "state": state}}) for state in ("available", "executing"))])

    async def test_async_calls_and_dictionaries(self) -> None:
        with node(timeout=600), Client() as client:
            first = note.job(1)
            job, batch = await client.enqueue_async(first), client.batch()
            self.assertEqual(job.to_dict(), {"id": first.id, "state": "available", "outcome": job.outcome})
            self.assertEqual(batch.to_dict(), {"id": batch.id, "job_id": None})
            made = await client.enqueue_many_async([first, note.job(2)])
            self.assertEqual((made.new, made.exists), (1, 1))
            await client.cancel_async(job.id)
            self.assertEqual((await client.get_async(job.id))["state"], "cancelled")
            self.assertEqual((await client.request_async("GET", "/v1/queues/default"))["counts"]["available"], 1)

    @mock.patch.dict(os.environ, KATHIKON_DEPLOY_WAIT_MS="0")
    def test_a_mistyped_task_fails_without_the_deploy_wait(self) -> None:
        with node(timeout=600), Worker(), self.assertRaises(JobFailed):
            Client().enqueue(NewJob("typo", {}).with_options(max_attempts=1)).result()
