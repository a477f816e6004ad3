"""Tests the backend for django.tasks with a real node and the worker command."""
import asyncio
import json
import os
import subprocess
import sys
import time
import unittest
from datetime import UTC, datetime
from pathlib import Path

import django
from django.db import transaction
from django.tasks import default_task_backend, exceptions
from django.test import override_settings
from kathikon import Client, NewJob, ResultDropped, Unavailable
from kathikon.django_tasks import Backend
from kathikon.testing import recorded
from orders import tasks

django.setup()
client = Client()
HANG = 30 * int(os.environ.get("KTH_TIME_FACTOR", "1"))


def wait_until(condition):
    deadline = time.monotonic() + HANG
    while not condition():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.02)


def finished(result):
    wait_until(lambda: result.refresh() or result.is_finished)
    return result


def signals_of(result, count):
    """Return the job's signals in alphabetical order, because two processes write them."""
    file = Path(f"{result.id}.signals")
    wait_until(lambda: file.read_text().count("\n") >= count)
    return sorted(file.read_text().splitlines())


def claim(queue):
    return client.request("POST", "/v1/jobs/claim", {"queues": [queue]})["jobs"][0]


class WithWorker(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.worker = cls.enterClassContext(subprocess.Popen([sys.executable, "-B", "-m", "kathikon", "orders.tasks"]))
        cls.addClassCleanup(cls.worker.terminate)

    def test_a_task_gets_its_arguments_and_returns_its_value(self):
        result = tasks.echo.enqueue(1, (2, b"3"), args={4: 5})
        self.assertEqual((result.status, result.attempts, result.started_at), ("READY", 0, None))
        self.assertEqual(finished(result).return_value, [[1, [2, "3"]], {"args": {"4": 5}}])
        self.assertEqual((result.attempts, result.errors), (1, []))
        self.assertTrue(result.enqueued_at <= result.started_at == result.last_attempted_at <= result.finished_at)
        self.assertEqual(signals_of(result, 3), ["READY", "RUNNING", "SUCCESSFUL"])

    def test_an_async_task_gets_its_context_in_a_queue_that_only_the_settings_name(self):
        result = finished(asyncio.run(tasks.describe.using(queue_name="mail", priority=-7).aenqueue("hello")))
        self.assertEqual(asyncio.run(tasks.describe.aget_result(result.id)).return_value, ["hello", result.id, "RUNNING", 1, -7, "mail", True])
        self.assertEqual(signals_of(result, 3), ["READY", "RUNNING", "SUCCESSFUL"])

    def test_a_retried_task_finishes_once(self):
        result = finished(tasks.parse.enqueue("7"))
        self.assertEqual((result.return_value, result.attempts, len(result.errors)), (7, 2, 1))
        self.assertEqual(signals_of(result, 4), ["READY", "RUNNING", "RUNNING", "SUCCESSFUL"])

    def test_a_failed_task_has_the_class_of_each_error(self):
        result = finished(tasks.parse.enqueue("{"))
        self.assertEqual((result.status, [error.exception_class for error in result.errors]), ("FAILED", [KeyError, json.JSONDecodeError]))
        self.assertIn("in parse", result.errors[1].traceback)
        self.assertEqual(signals_of(result, 4), ["FAILED JSONDecodeError", "READY", "RUNNING", "RUNNING"])

    def test_a_time_limit_fails_the_task(self):
        result = finished(tasks.hang.enqueue())
        self.assertEqual((result.status, result.errors[0].exception_class), ("FAILED", Exception))
        wait_until(lambda: signals_of(result, 1)[0].startswith("FAILED"))

    def test_the_options_set_the_lease_and_the_tags_and_discard_an_error(self):
        job = client.get(finished(tasks.to_number.enqueue("seven")).id)
        self.assertEqual([job[key] for key in ("state", "attempts", "lease_ms", "tags")], ["discarded", 1, 77000, ["shop"]])

    def test_a_task_runs_in_a_handler_process(self):
        self.assertEqual(finished(tasks.parent.enqueue()).return_value, self.worker.pid)

    def test_neither_a_broken_receiver_nor_an_unstorable_value_repeats_the_work(self):
        for result in tasks.echo.enqueue("break the receiver"), tasks.unstorable.enqueue():
            self.assertEqual((finished(result).status, result.attempts), ("SUCCESSFUL", 1))
        for read in result, tasks.unstorable.get_result(result.id):
            self.assertIn(result.id, repr(read))
            self.assertRaisesRegex(ResultDropped, "the result is not JSON", lambda: read.return_value)

    def test_a_job_with_an_unknown_argument_waits_for_a_newer_worker(self):
        results = [task.enqueue("7", language="de") for task in (tasks.parse, tasks.describe, tasks.parent, tasks.increment)]
        for result in results:
            wait_until(lambda: "snoozed" in [event["event"] for event in client.get(result.id)["history"]])
            self.assertEqual(client.get(result.id)["attempts"], 0)
            client.cancel(result.id)
        self.assertEqual(signals_of(results[0], 1), ["READY"])

    def test_a_decorator_can_supply_an_argument(self):
        self.assertEqual(finished(tasks.increment.enqueue(7)).return_value, 8)
        self.assertEqual(finished(tasks.increment.enqueue("7")).errors[0].exception_class, TypeError)

    def test_a_job_from_another_producer_needs_no_arguments(self):
        self.assertEqual(client.enqueue(NewJob("orders.tasks.echo", {})).result(HANG), [[], {}])

    def test_a_job_cannot_name_another_callable(self):
        for name, args in ("os.mkdir", ["called"]), ("orders.tasks.undecorated", []), ("orders.tasks.inline", []), ("this.s", []):
            job = client.enqueue(NewJob(name, {"args": args, "kwargs": {}}))
            client.enqueue(NewJob("orders.tasks.echo", {})).result(HANG)  # the worker has passed the first job
            self.assertEqual([event["event"] for event in client.get(job.id)["history"]], ["enqueued"])
            self.assertRaises(exceptions.TaskResultDoesNotExist, default_task_backend.get_result, job.id)
        self.assertFalse(os.path.exists("called") or "this" in sys.modules)


class WithoutWorker(unittest.TestCase):
    def test_higher_priorities_run_first(self):
        for priority in 0, -100, 100, -1.0:
            tasks.echo.using(queue_name="mail", priority=priority).enqueue()
        results = [tasks.echo.get_result(claim("mail")["id"]) for _ in range(4)]
        self.assertEqual([(one.task.priority, one.status, one.attempts) for one in results], [(n, "RUNNING", 1) for n in (100, 0, -1, -100)])

    def test_run_after_delays_the_job_with_and_without_time_zones(self):
        for moment in datetime(2099, 1, 1, tzinfo=UTC), datetime(2099, 1, 1, 9):
            with override_settings(USE_TZ=moment.tzinfo is not None):
                result = tasks.echo.get_result(tasks.echo.using(run_after=moment).enqueue().id)
            self.assertEqual((result.status, result.task.run_after, result.finished_at), ("READY", moment, None))
            job = client.get(result.id)
            self.assertEqual((job["state"], job["scheduled_at_ms"]), ("scheduled", 4070908800000))

    def test_a_result_is_readable_with_any_queue_priority_and_error(self):
        client.enqueue(NewJob("orders.tasks.echo", {}).with_options(queue="dead", priority=60000))
        job = claim("dead")
        client.request("POST", f"/v1/jobs/{job['id']}/fail", {"token": job["token"], "reason": "this.Error: text"})
        result = tasks.echo.get_result(job["id"])
        self.assertEqual((result.status, result.task.priority, result.errors[0].exception_class), ("READY", 100, Exception))
        client.cancel(result.id)
        self.assertEqual(finished(result).status, "FAILED")

    def test_a_process_finds_a_result_before_it_has_imported_the_task(self):
        code = f"from django.tasks import default_task_backend as b; print(b.get_result('{tasks.echo.enqueue().id}').task.name)"
        self.assertEqual(subprocess.check_output([sys.executable, "-B", "-m", "django", "shell", "-v0", "-c", code]), b"echo\n")

    def test_wrong_ids_raise_the_exceptions_of_django(self):
        for id in "", "search", "0" * 32, "f" * 32, None:
            self.assertRaises(exceptions.TaskResultDoesNotExist, tasks.echo.get_result, id)
        self.assertRaises(exceptions.TaskResultMismatch, tasks.unstorable.get_result, tasks.echo.enqueue().id)

    def test_mistakes_and_outages_reach_the_caller(self):
        self.assertRaises(exceptions.InvalidTask, tasks.echo.using, queue_name="unlisted")
        self.assertRaisesRegex(exceptions.InvalidTask, "own backend", tasks.inline.using, backend="default")
        self.assertRaisesRegex(exceptions.InvalidTaskBackend, "'unique'", Backend, "other", {"OPTIONS": {"unique": "all"}})
        with recorded() as jobs:
            self.assertRaises(TypeError, tasks.echo.enqueue, object())
            jobs.fail_next(Unavailable)
            self.assertRaises(Unavailable, tasks.echo.enqueue)
        self.assertEqual(jobs, [])

    def test_only_on_commit_waits_for_a_transaction(self):
        with recorded() as jobs, transaction.atomic():
            transaction.on_commit(lambda: tasks.echo.enqueue("later"))
            tasks.echo.enqueue("now")
        self.assertEqual([job.args for job in jobs], [{"args": [text], "kwargs": {}} for text in ("now", "later")])

    def test_recorded_jobs_run(self):
        with recorded() as jobs:
            result = tasks.echo.enqueue()
            jobs.run(twice=True)
        self.assertEqual(signals_of(result, 5).count("SUCCESSFUL"), 2)
