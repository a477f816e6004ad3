"""Tests when a handler is stopped for a lease that was not renewed, with an injected clock."""
import unittest
from unittest import mock

from kathikon._worker.leases import UNANSWERED_MAX, LeaseTimer


class LeaseTimerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.job, self.ask = mock.Mock(requested_at=100, since=100.25, lease=30), mock.Mock()
        self.timer = LeaseTimer({"token": self.job}, self.ask)

    def test_the_timer_wakes_at_the_deadline_and_asks_the_watchdog_first(self) -> None:
        self.assertEqual(self.timer.check(130), 0.25)
        self.timer.check(130.25)
        self.ask.assert_called_once_with(130.25)
        self.job.lose.assert_not_called()
        self.timer.on_answer(130.25, 90)
        self.job.lose.assert_called_once()

    def test_a_renewal_that_a_blocked_worker_missed_keeps_the_lease(self) -> None:
        self.timer.on_answer(500, 495)
        self.timer.on_answer(510, 0)  # from a restarted watchdog
        self.job.lose.assert_not_called()

    def test_neither_a_delayed_claim_nor_a_silent_watchdog_keeps_an_ended_lease(self) -> None:
        self.job.since = 120
        for _ in range(UNANSWERED_MAX + 1):
            self.timer.check(130.9)
        self.job.lose.assert_called_once()
