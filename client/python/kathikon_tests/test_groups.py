"""Tests groups, expiry and checkpoints against a real node."""
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import jobs_of_tests as jobs
from kathikon import Client, Invalid, JobFailed, Worker
from kathikon.testing import node
from .test_worker import FACTOR, begun, within

PATIENCE = 30 * FACTOR


class GroupsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(node())
        cls.client = cls.enterClassContext(Client())
        cls.enterClassContext(Worker(cls.client, ["python"]))

    def test_the_node_stores_and_validates_the_rules_of_a_group(self):
        job = jobs.ping.options(group="acme", group_limit=2, group_rate=(100, 60), delay=3600).enqueue()
        stored = self.client.get(job.id)
        self.assertEqual([stored[key] for key in ("group", "group_limit", "group_rate_count", "group_rate_period_ms")], ["acme", 2, 100, 60000])
        with self.assertRaisesRegex(Invalid, "group"):
            jobs.post.enqueue(500)

    def test_an_expired_job_does_not_run(self):
        with self.assertRaisesRegex(JobFailed, "cancelled"):
            jobs.ping.options(queue="unserved", expires_in=0.01).enqueue().result(PATIENCE)

    def test_a_retry_skips_the_finished_steps(self):
        for task in jobs.post, jobs.post_in_process:
            with self.subTest(task.name):
                self.assertEqual(task.options(group=7).enqueue(500).result(PATIENCE), ["7", [1, 500], 2])

    def test_concurrent_async_steps_are_all_saved(self):
        self.assertEqual(jobs.post_async.enqueue(500).result(PATIENCE), [[1, 1, 1], {"a": 1, "b": 1, "c": 1}])

    def test_a_checkpoint_survives_a_snooze(self):
        self.assertEqual(jobs.export.enqueue().result(PATIENCE), 2)

    @mock.patch("kathikon._worker.processes.STOP_TIME", PATIENCE)
    def test_a_cancelled_handler_process_runs_its_cleanup_step(self):
        file = self.enterContext(tempfile.NamedTemporaryFile())
        returns, raises = jobs.refund.enqueue(), jobs.refund_async.enqueue(file.name)
        for job in returns, raises:
            self.assertTrue(within(30, lambda: begun(self.client, job)))
            job.cancel()
        for job in returns, raises:
            self.assertRaisesRegex(JobFailed, "cancelled", job.result, PATIENCE)
        saved = self.client.request("GET", f"/v1/jobs/{returns.id}/checkpoint")["checkpoint"]
        self.assertEqual((saved, file.read()), ({"refund": "refunded"}, b"refunded"))

    @mock.patch("kathikon._worker.processes.STOP_TIME", PATIENCE)
    def test_a_save_without_the_lease_stops_the_handler(self):
        for task in jobs.fenced, jobs.fenced_in_process:
            with self.subTest(task.name), tempfile.NamedTemporaryFile() as file:
                task.enqueue(file.name)
                self.assertTrue(within(30, lambda: Path(file.name).read_text() == "lost"))
