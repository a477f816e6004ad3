"""Tests Django's transactions and connections, without a cluster. It configures Django, so it needs a separate process."""
import asyncio
import unittest
from contextlib import nullcontext, suppress
from contextvars import copy_context
from unittest import mock

from django.conf import settings
from django.db import IntegrityError, connection, connections
from django.db.transaction import atomic, on_commit
from kathikon import Attempt, Snooze, Stopped, Unavailable, step, task
from kathikon._handler.attempt import FIELDS
from kathikon._handler.checkpoint import ClusterStore, MemoryStore
from kathikon._handler.outcome import of_error
from kathikon._handler.transactions import HookTransaction
from kathikon._worker.django import isolated
from kathikon.testing import recorded

settings.configure(DATABASES={alias: {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"} for alias in ("default", "other")})


class TransactionTest(unittest.TestCase):
    def setUp(self):
        self.job, self.store = Attempt(dict.fromkeys(FIELDS), print), MemoryStore()
        self.job.open_store = lambda attempt: self.store

    def hook(self, manager, is_async=False):
        self.job._hook = HookTransaction(is_async)
        return self.job._hook.inside(manager)

    def test_a_savepoint_undoes_only_its_own_steps_and_frees_their_names(self):
        with self.hook(atomic()):
            with atomic():
                self.job.step("kept", int)
            for _ in range(2):
                with suppress(OSError), atomic():
                    self.job.step("undone", int)
                    raise OSError
            self.assertIsNone(self.store.value)
        self.assertEqual(self.store.value, {"kept": 0})

    def test_a_commit_saves_the_last_checkpoint_that_was_not_rolled_back(self):
        with atomic():
            self.job.save_checkpoint(1)
            with atomic():
                self.job.save_checkpoint(2)
            with suppress(OSError), atomic():
                self.job.save_checkpoint(3)
                raise OSError
            self.assertEqual((self.job.load_checkpoint(), self.store.value), (2, None))
        self.assertEqual((self.job.load_checkpoint(), self.store.value), (2, 2))

    def test_a_commit_does_not_undo_a_later_external_checkpoint(self):
        with atomic():
            self.job.save_checkpoint(1)
            self.job.save_checkpoint(2, external=True)
        self.assertEqual((self.job.load_checkpoint(), self.store.value), (2, 2))

    def test_a_failed_commit_keeps_only_external_steps(self):
        with self.assertRaises(IntegrityError), mock.patch.object(connection, "commit", side_effect=IntegrityError), atomic():
            self.job.step("row", int)
            self.job.step("charge", int, external=True)
        self.assertEqual(self.store.value, {"charge": 0})

    def test_a_retried_transaction_repeats_only_its_own_step(self):
        self.job.open_store = lambda attempt: mock.Mock(wraps=self.store)  # a job in memory does not watch an external step's transaction
        for number in 1, 2, 3:
            with suppress(OSError), atomic():
                self.job.step("charge", lambda: number, external=True)
                self.job.step("row", lambda: number)
                if number < 3:
                    raise OSError
        self.assertEqual(self.store.value, {"charge": 1, "row": 3})
        self.assertRaisesRegex(ValueError, "used twice", self.job.step, "charge", int, external=True)

    def test_only_a_snooze_that_causes_the_rollback_of_a_save_discards_the_job(self):
        def handle(error):
            self.job._enter()
            with suppress(OSError), atomic():
                self.job.save_checkpoint(1)
                if error:
                    raise error(60)
            raise Snooze(60)

        for error, verb in (Snooze, "fail"), (OSError, "snooze"), (None, "snooze"):
            self.setUp()
            with self.assertRaises(Snooze) as caught:
                copy_context().run(handle, error)
            self.assertEqual(of_error(caught.exception, self.job)[0], verb)

    def test_a_stop_that_only_ends_a_committed_save_does_not_reach_the_handler(self):
        self.job.open_store = lambda attempt: ClusterStore(attempt, mock.Mock(**{"call.side_effect": Unavailable("no leader")}))
        self.job.is_worker_stopping = lambda: True
        self.job.stop("shutdown")
        with self.assertLogs("kathikon"), atomic():
            self.job.save_checkpoint(1)
        self.job._pass_stop_on()
        self.assertRaises(Stopped, self.job.save_checkpoint, 2)
        self.assertRaises(Stopped, self.job._pass_stop_on)

    def test_a_step_waits_for_every_open_transaction(self):
        for outer in atomic("other"), self.hook(nullcontext()):
            with suppress(OSError), outer:
                with atomic():
                    self.job.step("row", int)
                raise OSError
        self.assertIsNone(self.store.value)

    def test_a_committed_step_is_saved_even_if_a_commit_callback_raises(self):
        with self.assertRaises(ZeroDivisionError), self.hook(atomic()):
            on_commit(lambda: 1 / 0)
            self.job.step("row", int)
        self.assertEqual(self.store.value, {"row": 0})

    def test_the_atomic_hook_does_not_cover_an_async_handler(self):
        with self.hook(atomic(), is_async=True):
            asyncio.run(asyncio.to_thread(self.job.step, "row", int))
            self.assertEqual(self.store.value, {"row": 0})

    def test_the_recorder_ignores_the_transaction_around_a_test(self):
        calls = []

        @task("post")
        def post():
            step("kept", lambda: calls.append("kept"))
            with atomic():
                step("undone", lambda: calls.append("undone"))
                raise OSError

        with atomic(), recorded() as jobs:
            post.enqueue()
            for _ in range(2):
                self.assertRaises(OSError, jobs.run)
        self.assertEqual(calls, ["kept", "undone", "undone"])


class AsyncConnectionsTest(unittest.TestCase):
    def test_a_failure_to_close_does_not_fail_a_finished_handler(self):
        with mock.patch.object(connections, "close_all", side_effect=RuntimeError), self.assertLogs("kathikon"):
            self.assertEqual(asyncio.run(isolated(asyncio.sleep(0, "done"))), "done")

    def test_a_stop_while_closing_does_not_fail_a_finished_handler(self):
        async def handler():
            asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
            return "done"

        with mock.patch.object(connections, "close_all") as close:
            self.assertEqual(asyncio.run(isolated(handler())), "done")
        close.assert_called_once()


if __name__ == "__main__":
    unittest.main()
