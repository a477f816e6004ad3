"""Tests upstream results against a real node."""
import asyncio
import copy
import os
import unittest
from unittest import mock

import jobs_of_tests as jobs
from kathikon import Client, JobFailed, ResultDropped, Results, ResultsGone, Unavailable, Worker
from kathikon._handler import results
from kathikon._transport import waits
from kathikon._transport.http1 import now
from kathikon.testing import node

there = node()
PATIENCE = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))
SUMS = jobs.add_up, jobs.add_up_async, jobs.add_up_in_process
PONG = ["completed", "pong", None]
FAILED = ["discarded", None, "no such user"]


def setUpModule():
    there.__enter__()


def tearDownModule():
    there.__exit__(None, None, None)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = Client()
        cls.addClassCleanup(cls.client.close)
        worker = Worker(cls.client, ["python"])
        worker.__enter__()
        cls.addClassCleanup(worker.__exit__, None, None, None)


@mock.patch("kathikon._handler.results.PAGE", 2)
class BeforeTest(Case):
    def follow(self, then):
        """What the job made that follows a batch of five, of which one failed."""
        with self.client.batch(then.job(), when="ended") as batch:
            batch.enqueue_many([jobs.ping.job(), jobs.say.job("never"), *(jobs.ping.job() for _ in range(3))])
        return self.client.result(batch.wait(PATIENCE)["job_id"], PATIENCE)

    def test_the_job_of_a_batch_sees_all_its_jobs_page_by_page(self):
        for then in SUMS:
            with self.subTest(then.name):
                self.assertEqual(self.follow(then), ["failed", [PONG, FAILED, PONG, PONG, PONG], 0])

    def test_what_was_removed_is_an_error_unless_a_part_is_enough(self):
        made = [jobs.ping.enqueue() for _ in range(3)]
        for job in made:
            job.result(PATIENCE)
        self.client.request("POST", "/v1/queues/python/pause")
        sums = [(then.options(after=[job.id for job in made]).enqueue(partial), partial) for then in SUMS for partial in (False, True)]
        self.client.delete(made[1].id)
        self.client.request("POST", "/v1/queues/python/resume")
        for job, partial in sums:
            with self.subTest(job):
                if partial:
                    self.assertEqual(job.result(PATIENCE), [None, [PONG, PONG], 1])
                else:
                    self.assertRaisesRegex(JobFailed, "ResultsGone: missing jobs: 1. They were removed", job.result, PATIENCE)

    def test_it_is_an_error_too_if_nothing_is_left(self):
        self.assertRaisesRegex(JobFailed, "ResultsGone: this job has no upstream results, or its batch", jobs.add_up.enqueue().result, PATIENCE)
        self.assertEqual(jobs.add_up.enqueue(partial=True).result(PATIENCE), [None, [], 0])

    def test_what_is_removed_after_it_was_read_is_not_missing(self):
        made = [jobs.ping.enqueue() for _ in range(5)]
        last = jobs.ping.options(after=made).enqueue()
        last.result(PATIENCE)
        pages = results.before(self.client.transport, last.id)
        rows = iter(Results(pages, now(pages(False, None)), partial=False))
        read = [next(rows), next(rows)]
        self.client.delete(made[0].id)
        self.assertEqual([one.id for one in [*read, *rows]], [job.id for job in made])

    def test_a_process_hears_why_it_cannot_be_known(self):
        async def pages(on_loop, cursor):
            raise Unavailable("no node")
        with mock.patch("kathikon._handler.results.before", lambda transport, id: pages):
            with self.assertRaisesRegex(JobFailed, "^job .* was discarded: kathikon.errors.Unavailable: no node"):
                jobs.add_up_in_process.enqueue().result(PATIENCE)


class BatchTest(Case):
    def made(self, batch, **options):
        return sorted(one.result or one.error for one in batch.results(**options))

    def test_its_results_are_read_page_by_page_and_what_is_missing_is_told(self):
        with self.client.batch() as batch:
            batch.enqueue_many([jobs.say.job("never"), *(jobs.greet.job(str(n)) for n in range(40))])
        found = batch.wait(PATIENCE)
        self.assertEqual((found["state"], found["completed"], found["discarded"]), ("failed", 40, 1))
        wanted = sorted(["no such user", *(f"hello sent to {n}" for n in range(40))])
        self.assertEqual(self.made(batch), wanted)
        self.client.delete(found["failed"][0]["id"])
        with self.assertRaisesRegex(ResultsGone, "missing jobs: 1"):
            self.made(batch)
        self.assertEqual(self.made(batch, partial=True), wanted[:-1])

    def test_a_dropped_result_fails_only_when_it_is_read(self):
        with self.assertLogs("kathikon"), self.client.batch() as batch:
            job = batch.enqueue(jobs.greet.job("x" * 70000), tags=["large"])
            self.assertIsNone(job.wait(PATIENCE) or asyncio.run(job.wait_async(PATIENCE)))
        [member] = batch.results(partial=True)
        self.assertEqual((member.state, member.error, list(member.args), {member}), ("completed", None, ["to"], {copy.copy(member)}))
        self.assertIn("the result has 70016 bytes", repr(member))
        self.assertEqual(self.client.get(job.id)["tags"], ["large"])
        for read in job.result, lambda: member.result:
            self.assertRaisesRegex(ResultDropped, f"^job {job.id} has completed, but its result was dropped: the result has", read)

    @mock.patch.object(waits, "LONG_POLLS_MAX", 1)
    def test_a_wait_beyond_the_limit_times_out_and_a_cancelled_wait_leaves_its_place(self):
        async def program():
            job = await self.client.enqueue_async(jobs.ping.job(), delay=3600)
            pool = await self.client.transport.streams()
            endless = [asyncio.create_task(job.wait_async()) for _ in range(3)]
            await asyncio.sleep(0)
            with self.assertRaisesRegex(TimeoutError, "it is scheduled"):
                await job.wait_async(0.05)
            self.assertEqual(await (await self.client.enqueue_async(jobs.ping.job())).result_async(), "pong")
            for wait in endless:
                wait.cancel()
            await asyncio.wait(endless)
            return pool.long_polls + pool.short_polls
        self.assertEqual(asyncio.run(program()), [])

    def test_batches_in_it_are_not_missing(self):
        with self.client.batch() as batch:
            inner = self.client.request("POST", "/v1/batches", {"outer": batch.id})["id"]
            batch.enqueue(jobs.ping.job())
        self.client.request("POST", f"/v1/batches/{inner}/close")
        self.assertEqual(batch.wait(PATIENCE)["members"], 2)
        self.assertEqual(self.made(batch), ["pong"])

    def test_one_that_waits_for_a_retry_has_not_ended(self):
        broken = jobs.ping.options(queue="broken").job()
        with self.client.batch(jobs.add_up.job(), when="succeeded", if_failed="wait") as batch:
            batch.enqueue(broken)
        self.client.cancel(broken.id)
        with self.assertRaisesRegex(TimeoutError, "it is closed, and 0 of 1 jobs are completed"):
            batch.wait(0)
        self.client.retry(broken.id)
        with Worker(self.client, ["broken"]):
            found = batch.wait(PATIENCE)
        self.assertEqual(self.client.result(found["job_id"], PATIENCE), ["succeeded", [PONG], 0])

    def test_async_code_waits_and_reads_too(self):
        async def program():
            with self.client.batch() as batch:
                batch.enqueue(jobs.ping.job())
            found = await batch.wait_async(PATIENCE)
            return found["state"], [one.result async for one in await batch.results_async()]
        self.assertEqual(asyncio.run(program()), ("succeeded", ["pong"]))

    def test_a_single_job_is_no_list_of_those_before(self):
        for one in (jobs.ping.job(), "0" * 32):
            with self.assertRaisesRegex(TypeError, "after takes a list of jobs"):
                jobs.ping.options(after=one).enqueue()
