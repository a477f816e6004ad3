"""Tests how many jobs a worker prefetches, and which prefetched jobs it starts."""
import asyncio
import unittest
from unittest import mock

from kathikon import task
from kathikon.held import ClaimedJob
from kathikon.prefetch import Prefetch
from kathikon.slots import Slots
from kathikon.task import tasks


def claims(prefetch, *are_full):
    extras = []
    for is_full in are_full:
        extras.append(prefetch.extra())
        prefetch.on_claimed(extras[-1], is_full)
    return extras


class PrefetchTest(unittest.TestCase):
    def test_the_number_doubles_up_to_the_option_and_restarts_after_a_short_claim(self):
        prefetch = Prefetch(10, 4)
        prefetch.on_handled(0.0001)
        self.assertEqual(claims(prefetch, True, True, True, True, True, False, True), [0, 1, 3, 7, 10, 10, 0])

    def test_nothing_is_prefetched_until_handlers_have_proved_quick(self):
        prefetch = Prefetch(10, 4)
        self.assertEqual(claims(prefetch, True, True), [0, 0])
        prefetch.on_handled(1.0)
        self.assertEqual(claims(prefetch, True, True), [0, 0])

    def test_an_old_cluster_turns_prefetching_off_with_one_warning(self):
        prefetch = Prefetch(10, 4)
        prefetch.on_handled(0.0001)
        prefetch.on_rejected()
        with self.assertLogs("kathikon", "WARNING") as logged:
            self.assertEqual(claims(prefetch, True, True, True), [0, 0, 0])
        self.assertEqual(len(logged.output), 1)


class SlotsTest(unittest.IsolatedAsyncioTestCase):
    @mock.patch("kathikon.slots.WAIT_MAX", 3600)
    async def test_a_waiting_job_has_no_time_limit_yet_and_does_not_start_once_cancelled_or_lost(self):
        self.enterContext(mock.patch.dict(tasks, clear=True))
        task("w", time_limit=3600)(lambda: None)
        outcomes = asyncio.Queue()
        slots = Slots(asyncio.get_running_loop(), 1, 10, do=lambda attempt: ("complete", {}), on_error=print, on_hung=print,
                      on_outcome=lambda held, outcome: outcomes.put_nowait(outcome), on_time_limits=lambda: None)
        self.addCleanup(slots.threads.close)
        job = {"id": "1", "worker": "w", "queue": "q", "attempt": 1, "max_attempts": 2, "tags": [], "token": "1", "lease_ms": 3_600_000}
        jobs = [ClaimedJob(job, float("inf"), print) for _ in range(4)]
        slots.add(jobs)
        self.assertEqual([held.limit_at is not None for held in jobs], [True, False, False, False])
        jobs[1].attempt.stop("cancelled")
        jobs[2].attempt.stop("lost")
        seen = []
        for _ in jobs:
            seen.append(await outcomes.get())
            slots.fill()
        self.assertEqual(seen[1:], [("fail", {"reason": "cancelled", "confirm_cancel": True}), None, ("complete", {})])
