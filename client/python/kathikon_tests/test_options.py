"""Tests middleware around handlers, and workers with an incomplete setup, against a real node."""
import asyncio
import os
import queue
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from unittest import mock

import jobs_of_tests as jobs
from kathikon import Client, JobFailed, NewJob, NotFound, Worker, task
from kathikon._producer.task import tasks
from kathikon.testing import _port, node

early = Client()  # as at the top of an application's module
there = node()
FACTOR = int(os.environ.get("KTH_TIME_FACTOR", "1"))
PATIENCE = 30 * FACTOR
ROOT = Path(__file__).parents[3]


def setUpModule():
    there.__enter__()


def tearDownModule():
    there.__exit__(None, None, None)


class Case(unittest.TestCase):
    def setUp(self):
        self.client = Client()
        self.addCleanup(self.client.close)

    def reason(self, job):
        with self.assertRaises(JobFailed) as caught:
            self.client.result(job.id, PATIENCE)
        return caught.exception.job["errors"][-1]["reason"]

    def wait_until(self, condition):
        until = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), until)
            time.sleep(0.01)


class AroundTest(Case):
    def test_a_transaction_sees_what_fails_and_decides_nothing(self):
        seen = []

        @contextmanager
        def transaction(job):
            try:
                yield
            except Exception as error:
                seen.append(f"rollback: {error}")  # and swallowed
            else:
                seen.append("commit")
                if job.args.get("how") == "late":
                    raise OSError("the commit has failed")

        with Worker(self.client, ["python"], concurrency=1, transaction=transaction):
            self.assertEqual(jobs.book.enqueue("done").result(PATIENCE), "done")
            self.assertRegex(self.reason(jobs.book.options(max_attempts=1).enqueue("fails")), "^ValueError: half-way")
            self.assertRegex(self.reason(jobs.book.options(max_attempts=1).enqueue("late")), "^OSError: the commit has failed")
            self.assertRegex(self.reason(jobs.leave.options(max_attempts=1).enqueue()), "^KeyError: 'in another process'")
        self.assertEqual(seen[:3], ["commit", "rollback: half-way", "commit"])
        self.assertRegex(seen[3], "^rollback: KeyError: 'in another process'")

    def test_around_cleans_up_after_a_failed_job(self):
        tenants = []

        @contextmanager
        def tenant(job):
            tenants.append(job.id)
            yield
            tenants.pop()

        with Worker(self.client, ["tenants"], around=tenant):
            self.reason(jobs.book.options(queue="tenants", max_attempts=1).enqueue("fails"))
        self.assertEqual(tenants, [])

    def test_errors_are_told_with_their_job_and_what_a_handler_means_is_none(self):
        told = []
        with Worker(self.client, ["python"], concurrency=1, on_error=lambda error, job: told.append((str(error), job.worker))):
            for job in (jobs.say.options(max_attempts=1).enqueue("never"), jobs.book.options(max_attempts=1).enqueue("fails"),
                        jobs.hang.options(max_attempts=1).enqueue()):
                self.reason(job)
            self.wait_until(lambda: len(told) >= 2)  # a separate thread reports the time limit
        self.assertEqual(told, [("half-way", "py.book"), ("time limit", "py.hang")])

    def test_a_task_says_when_it_is_tried_again(self):
        with Worker(self.client, ["python"]):
            job = jobs.retried.enqueue()
            self.wait_until(lambda: self.client.get(job.id)["state"] == "retryable")
        self.assertAlmostEqual(self.client.get(job.id)["available_at_ms"] / 1000, time.time() + 3600, delta=PATIENCE)

    def test_each_job_has_a_line_in_the_log(self):
        with self.assertLogs("kathikon", "INFO") as logged, Worker(self.client, ["python"]):
            job = jobs.ping.enqueue()
            job.result(PATIENCE)
        self.assertRegex("\n".join(logged.output), rf"INFO:kathikon:job {job.id} \(py.ping\) done in \d+\.\d\d s")

    def test_async_handlers_run_on_the_loop_of_an_async_program(self):
        async def program():
            async with Client() as client, Worker(client, ["python"]):
                job = await client.enqueue_async(jobs.where.job())
                return await job.result_async(PATIENCE), id(asyncio.get_running_loop())

        self.assertEqual(*asyncio.run(program()))


class NodeTest(unittest.TestCase):
    def test_clients_made_before_it_use_the_node_of_a_test_unless_they_name_another(self):
        job = early.enqueue(NewJob("early", {}))
        self.assertEqual(Client().get(job.id)["worker"], "early")
        with node() as url:
            self.assertEqual(Client(url).get(early.enqueue(job_of_test := NewJob("test", {})).id)["worker"], "test")
        with self.assertRaises(NotFound):
            early.get(job_of_test.id)

    def test_the_error_has_what_the_node_logged_just_before_it_exited(self):
        log = mock.Mock(read_text=lambda: "unknown setting\n" if process.poll.called else "")
        process = mock.Mock(**{"poll.return_value": 2})
        with self.assertRaisesRegex(RuntimeError, "kathikond exited: unknown setting"):
            _port(process, log, 0)


class TlsTest(unittest.TestCase):
    def test_async_calls_workers_and_their_keepers_speak_tls(self):
        with tempfile.TemporaryDirectory() as certs:
            for words in (["ca"], ["node", "1"]):
                subprocess.run([ROOT / "deploy/tls/make-certs", certs, *words], check=True, capture_output=True)
            files = {"tls_ca": f"{certs}/ca.crt", "tls_cert": f"{certs}/node-1.crt", "tls_key": f"{certs}/node-1.key"}
            with node(settings="\n".join([*(f"{name} = {file}" for name, file in files.items()), "http_tls = yes"])) as url:
                client = Client(url.replace("http:", "https:"), tls_ca=files["tls_ca"])

                async def program():
                    async with client, Worker(client, ["python"]):
                        job = await client.enqueue_async(jobs.nap.job(jobs.OVER_LEASE))
                        return await job.result_async(PATIENCE), client.get(job.id)["attempts"]

                self.assertEqual(asyncio.run(program()), (jobs.OVER_LEASE, 1))


class FinalFailureTest(Case):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(tasks))
        self.seen = queue.Queue()

    def test_an_async_hook_runs_to_its_end_after_a_time_limit(self):
        async def hook(job, error):
            await asyncio.sleep(0.05)
            self.seen.put((str(error), self.client.get(job.id)["state"]))

        task("overdue", queue="overdue", max_attempts=1, time_limit=0.01, on_discard=hook)(lambda: asyncio.sleep(3600)).enqueue()
        with self.assertLogs("kathikon"), Worker(self.client, ["overdue"]):
            self.assertEqual(self.seen.get(timeout=PATIENCE), ("time limit", "discarded"))

    @mock.patch("kathikon._worker.slots.OVERDUE_TIME", 3600)
    def test_a_killed_process_frees_its_job_at_once_and_for_good_after_an_unsavable_step(self):
        self.enterContext(mock.patch.object(jobs.unsavable_spin, "manner", replace(jobs.unsavable_spin.manner, time_limit=FACTOR)))
        with self.assertLogs("kathikon"), Worker(self.client, ["spins"]):
            job = jobs.unsavable_spin.enqueue()
            self.assertEqual((self.reason(job), self.client.get(job.id)["attempts"]), ("time limit", 1))

    @mock.patch("kathikon._worker.slots.OVERDUE_TIME", 0.01)
    def test_a_hung_handler_gives_up_its_lease_and_its_slot_only_once(self):
        go = threading.Event()
        self.addCleanup(go.set)
        task("hung", queue="hung", max_attempts=1, time_limit=0.01, on_discard=lambda job, error: self.seen.put(str(error)))(lambda: go.wait()).enqueue()
        with self.assertLogs("kathikon"), Worker(self.client, ["hung"], concurrency=2) as worker:
            self.assertEqual(self.seen.get(timeout=PATIENCE), "time limit")
            go.set()
            self.wait_until(lambda: not worker._engine.pools[0].slots.hung)
        self.assertEqual((worker._engine.pools[0].slots.free(), self.seen.qsize()), (2, 0))

    def test_a_hook_keeps_the_slot_of_a_crashed_job_and_the_shutdown_waits_for_it(self):
        go = threading.Event()

        def hook(job, error):
            self.seen.put(str(error))
            go.wait()

        self.enterContext(mock.patch.object(jobs.end, "manner", replace(jobs.end.manner, on_discard=hook)))
        jobs.end.options(queue="crashes", max_attempts=1).enqueue(signal.SIGKILL)
        with self.assertLogs("kathikon"), Worker(self.client, ["crashes"], concurrency=2, grace=PATIENCE) as worker:
            self.assertIn("its process ended", self.seen.get(timeout=PATIENCE))
            jobs.ping.options(queue="crashes").enqueue().result(PATIENCE)
            self.assertEqual(worker._engine.pools[0].slots.free(), 1)
            worker.stop()
            self.assertFalse(worker._engine.over.wait(0.2))
            go.set()
        self.assertEqual(worker._engine.pools[0].slots.free(), 2)


class WatchdogTest(Case):
    def test_where_no_second_process_can_be_had_leases_are_renewed_all_the_same(self):
        with mock.patch.object(sys, "executable", "/bin/false"), self.assertLogs("kathikon", "WARNING") as logged:
            with Worker(self.client, ["python"]):
                self.assertEqual(jobs.nap.enqueue(jobs.OVER_LEASE).result(PATIENCE), jobs.OVER_LEASE)
        self.assertRegex("\n".join(logged.output), "cannot start the watchdog process")

    @mock.patch("kathikon._watchdog.supervisor.START_TIMEOUT", PATIENCE)
    def test_another_keeper_begins_when_one_was_killed(self):
        with self.assertLogs("kathikon", "WARNING") as logged, Worker(self.client, ["python"]) as worker:
            job = jobs.nap.enqueue(1.5 * jobs.LEASE)
            pool = worker._engine.pools[0]
            while not pool.leases.held or pool.leases.renewed_at < min(held.since for held in pool.leases.held.values()):
                time.sleep(0.01)  # until it has renewed the lease once
            worker._engine.watchdog._process.kill()
            self.assertEqual(job.result(PATIENCE), 1.5 * jobs.LEASE)
        self.assertRegex("\n".join(logged.output), "the watchdog process exited; restarting it")


class ProgramTest(Case):
    def start(self, *arguments):
        program = subprocess.Popen([sys.executable, "-B", "-m", "kathikon", *arguments], stderr=subprocess.PIPE, text=True)
        self.addCleanup(program.communicate)
        self.addCleanup(program.kill)
        return program

    def test_one_whose_handlers_all_hang_says_so_and_ends(self):
        program = self.start("jobs_of_tests", "--concurrency", "1", "--grace", "0.1")
        for job in [jobs.stuck.options(max_attempts=1).enqueue() for _ in range(2)]:
            self.assertEqual(self.reason(job), "time limit")
        self.assertEqual(program.wait(PATIENCE), 1)
        self.assertIn("kathikon: 2 handlers are still running", program.stderr.read())
