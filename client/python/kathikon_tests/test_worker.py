"""Tests producers and workers against a real node."""
import asyncio
import os
import signal
import subprocess
import sys
import time
import unittest
from contextlib import closing
from unittest import mock

import jobs_of_tests as jobs
from kathikon import Client, Conflict, Invalid, JobFailed, NewJob, Worker
from kathikon import task as define_task
from kathikon.testing import node

there = node()


def setUpModule():
    there.__enter__()


def tearDownModule():
    there.__exit__(None, None, None)


FACTOR = int(os.environ.get("KTH_TIME_FACTOR", "1"))


def within(seconds, condition):
    until = time.monotonic() + seconds * FACTOR
    while not condition():
        if time.monotonic() > until:
            return False
        time.sleep(0.01)
    return True


def begun(client, job):
    """Returns whether the job's handler is running. A job is `executing` before its worker has read the claim's response."""
    return "progress" in client.get(job.id)


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.client = Client()
        self.addCleanup(self.client.close)

    def job(self, **options):
        return NewJob("nobody", {"n": 1}).with_options(queue="rest", **options)

    def test_a_job_that_is_sent_twice_is_made_once(self):
        job = self.job(delay=60)
        self.assertEqual([self.client.enqueue(job).outcome for _ in range(2)], ["new", "exists"])
        keyed = self.client.enqueue(self.job(key="order-1"))
        self.assertEqual(self.client.enqueue(self.job(key="order-1")).id, keyed.id)
        with self.assertRaises(Conflict):
            self.client.enqueue(self.job(key="order-1", priority=1))

    def test_async_calls_enqueue_cancel_and_read_jobs(self):
        async def calls(first):
            job = await self.client.enqueue_async(first)
            self.assertEqual(job.to_dict(), {"id": first.id, "state": "available", "outcome": job.outcome})
            made = await self.client.enqueue_many_async([first, self.job()])
            self.assertEqual((made.new, made.exists), (1, 1))
            await self.client.cancel_async(job.id)
            self.assertEqual((await self.client.get_async(job.id))["state"], "cancelled")
            self.assertEqual((await self.client.request_async("GET", "/v1/queues/rest"))["name"], "rest")

        asyncio.run(calls(self.job()))

    def test_a_duplicate_is_the_job_that_has_the_text(self):
        first = self.client.enqueue(self.job(unique="report"))
        second = self.client.enqueue(self.job(unique="report"))
        self.assertEqual((second.id, second.outcome), (first.id, "duplicate"))

    def test_many_come_from_a_generator_and_duplicates_are_told(self):
        holder = self.client.enqueue(self.job(unique="many"))
        late = self.job(unique="many")
        made = self.client.enqueue_many([*(self.job() for _ in range(1500)), late])
        self.assertEqual((made.new, made.duplicates), (1500, {late.id: holder.id}))

    def test_a_refusal_names_the_key_and_of_many_the_job(self):
        with self.assertRaises(Invalid) as caught:
            self.client.enqueue(self.job(priority=-1))
        self.assertEqual(caught.exception.field, "priority")
        bad = self.job(priority=-1)
        with self.assertRaisesRegex(Invalid, bad.id):
            self.client.enqueue_many([self.job(), bad])

    def test_a_job_is_cancelled_tried_again_and_removed(self):
        job = self.client.enqueue(self.job())
        job.cancel()
        with self.assertRaisesRegex(JobFailed, "was cancelled"):
            job.result(30 * FACTOR)
        self.client.retry(job.id)
        with self.assertRaisesRegex(TimeoutError, "is available"):
            job.result(0)
        job.cancel()
        self.client.delete(job.id)
        self.client.delete(job.id)

    def test_a_batch_whose_block_raises_is_cancelled(self):
        with self.assertRaisesRegex(KeyError, "page 2"):
            with self.client.batch(self.job()) as batch:
                job = batch.enqueue(self.job())
                raise KeyError("page 2")
        found = self.client.request("GET", f"/v1/batches/{batch.id}")
        self.assertEqual((found["state"], found["cancelled"]), ("failed", 1))
        self.assertEqual(self.client.get(job.id)["state"], "cancelled")
        with self.assertLogs("kathikon", "WARNING") as logged, self.assertRaises(KeyError):
            with self.client.batch() as batch:
                batch.close()
                self.client.request("DELETE", f"/v1/batches/{batch.id}")
                raise KeyError("page 3")
        self.assertIn(batch.id, logged.output[0])

    def test_a_batch_is_closed_with_its_block_and_a_schedule_is_set(self):
        with self.client.batch(self.job(), when="succeeded", note="import") as batch:
            batch.enqueue(self.job())
            batch.enqueue_many([self.job(), self.job()])
        found = self.client.request("GET", f"/v1/batches/{batch.id}")
        self.assertEqual((found["state"], found["members"], found["note"]), ("closed", 3, "import"))
        self.client.schedule("daily/1", "0 6 * * *", self.job(), zone="Asia/Tokyo")
        self.assertEqual(self.client.request("GET", "/v1/schedules/daily%2F1")["zone"], "Asia/Tokyo")


class WorkerTest(unittest.TestCase):
    """One worker for all that do not end it."""

    @classmethod
    def setUpClass(cls):
        cls.client = Client()
        cls.around = []
        cls.worker = Worker(cls.client, ["python=5", "nobody"], concurrency=8, around=lambda job: closing(mock.Mock(close=lambda: cls.around.append(job.id))))
        cls.worker.__enter__()
        cls.addClassCleanup(cls.worker.__exit__, None, None, None)

    def setUp(self):
        jobs.seen.clear()

    def failure(self, job):
        with self.assertRaises(JobFailed) as caught:
            job.result(30 * FACTOR)
        return caught.exception.job

    def test_functions_coroutines_and_processes_give_results(self):
        made = [jobs.greet.enqueue("ada"), jobs.nap.enqueue(0.01), jobs.count.enqueue(1000)]
        self.assertEqual([job.result(30 * FACTOR) for job in made], ["hello sent to ada", 0.01, 499500])
        self.assertTrue(within(5, lambda: made[0].id in self.around))

    def test_a_job_without_arguments_is_one_for_who_wants_none(self):
        job = self.client.request("POST", "/v1/jobs", {"worker": "py.ping", "queue": "python"})
        self.assertEqual(self.client.result(job["id"], 30 * FACTOR), "pong")

    def test_what_computes_for_longer_than_its_lease_runs_once(self):
        job = jobs.compute.enqueue(jobs.OVER_LEASE)
        self.assertEqual(job.result(30 * FACTOR), "done")
        self.assertEqual(self.client.get(job.id)["errors"], [])

    def test_exceptions_decide_when_it_is_tried_again(self):
        self.client.request("PATCH", "/v1/queues/python", {"backoff": "fixed", "backoff_base_ms": 300000})  # no second attempt during the test
        made = {what: jobs.say.options(max_attempts=5).enqueue(what) for what in ("snooze", "later", "value")}
        self.assertTrue(within(20, lambda: all(self.client.get(job.id)["state"] in ("scheduled", "retryable") for job in made.values())))
        found = {what: self.client.get(job.id) for what, job in made.items()}
        self.assertEqual([found[what]["attempts"] for what in ("snooze", "later", "value")], [0, 1, 1])
        self.assertGreater(found["later"]["available_at_ms"] - found["value"]["available_at_ms"], 3000000)
        self.assertRegex(found["value"]["errors"][0]["reason"], r"^ValueError: Müller\n  .*jobs_of_tests.py:\d+ in say$")
        for what, reason in (("never", "no such user"), ("key", "KeyError: 'Müller'")):
            last = self.failure(jobs.say.options(max_attempts=5).enqueue(what))
            self.assertEqual((last["state"], last["attempts"]), ("discarded", 1))
            self.assertTrue(last["errors"][0]["reason"].startswith(reason))

    def test_a_process_that_dies_fails_its_own_job(self):
        last = self.failure(jobs.end.options(max_attempts=1).enqueue(signal.SIGSEGV))
        self.assertEqual(last["errors"][0]["reason"], "its process ended: SIGSEGV")
        self.assertEqual(jobs.count.enqueue(10).result(30 * FACTOR), 45)

    def test_a_handler_stops_when_somebody_cancels_its_job(self):
        for task in (jobs.until_stopped, jobs.wait, jobs.spin):
            with self.subTest(task.name):
                jobs.seen.clear()
                job = task.enqueue()
                self.assertTrue(within(10, lambda: begun(self.client, job)))
                job.cancel()
                self.assertEqual(self.failure(job)["state"], "cancelled")
                told = [] if task is jobs.spin else ["runs", "cancelled"]
                self.assertTrue(within(10, lambda: jobs.seen == told), jobs.seen)

    def test_who_hangs_does_not_keep_his_job(self):
        last = self.failure(jobs.hang.options(max_attempts=1).enqueue())
        self.assertEqual(last["errors"][0]["reason"], "time limit")
        self.assertTrue(within(5, lambda: jobs.seen == ["runs", "time limit"]))

    def test_a_job_waits_until_its_task_is_defined(self):
        job = self.client.enqueue(NewJob("py.late", {}).with_options(queue="python", max_attempts=1))
        self.assertTrue(within(20, lambda: self.client.request("GET", f"/v1/jobs/{job.id}/cause").get("cause") == "unknown_task"))
        self.assertEqual([event["event"] for event in self.client.get(job.id)["history"]], ["enqueued"])
        define_task("py.late", queue="python")(lambda: "served")
        self.assertEqual(job.result(60), "served")


class SteeredTest(unittest.TestCase):
    @mock.patch("kathikon._worker.pool.HEARTBEAT_MAX", 0.1)
    def test_a_worker_obeys_an_operator_and_the_program_goes_on(self):
        client = Client()
        with Worker(client, ["steered"], name="steered") as worker:
            self.assertTrue(within(10, lambda: self.session(client) is not None))
            for wish, is_seen in (("quiet", lambda: worker._engine.pools[0]._quiet), ("stop", worker._engine.over.is_set)):
                client.request("POST", f"/v1/sessions/{self.session(client)}/{wish}")
                self.assertTrue(within(10, is_seen))
            self.assertTrue(within(10, lambda: self.session(client) is None))

    @staticmethod
    def session(client):
        return next((one["id"] for one in client.request("GET", "/v1/sessions")["sessions"] if one["name"] == "steered"), None)


class ProgramTest(unittest.TestCase):
    """`python3 -m kathikon`, as a service has it."""

    def start(self, *arguments):
        program = subprocess.Popen(
            [sys.executable, "-m", "kathikon", "jobs_of_tests", *arguments], stderr=subprocess.PIPE, text=True, start_new_session=True
        )
        self.addCleanup(program.communicate)
        self.addCleanup(program.kill)
        return program

    def wait_running(self, job):
        client = Client()
        self.assertTrue(within(20, lambda: begun(client, job)))

    def terminate_amid(self, job, grace):
        program = self.start("--grace", grace)
        self.wait_running(job)
        program.terminate()
        self.assertEqual(program.wait(20 * FACTOR), 0)

    def test_at_sigterm_work_ends_within_the_grace_time(self):
        job = jobs.outlast.enqueue()
        self.terminate_amid(job, "3600")
        self.assertEqual(job.result(30 * FACTOR), "done")

    def test_after_the_grace_time_work_goes_back_without_an_attempt(self):
        job = jobs.wait.enqueue()
        self.terminate_amid(job, "1")
        self.assertTrue(within(20, lambda: Client().get(job.id)["state"] == "available"))
        self.assertEqual(Client().get(job.id)["attempts"], 0)
        job.cancel()

    def test_a_second_signal_ends_it_now(self):
        job = jobs.wait.enqueue()
        program = self.start("--grace", "3600")
        self.wait_running(job)
        program.terminate()
        program.send_signal(signal.SIGINT)
        self.assertEqual(program.wait(20 * FACTOR), 0)
        job.cancel()

    def test_a_worker_that_can_never_claim_ends_with_the_reason(self):
        program = self.start("--queue", "no such queue")
        self.assertEqual(program.wait(20 * FACTOR), 1)
        self.assertRegex(program.stderr.read(), "(?m)^kathikon: .*queue")
