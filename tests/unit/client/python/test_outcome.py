"""Tests how a job's outcome is determined, without a cluster or threads."""
import unittest

from kathikon import Discard, Retry, Snooze, Stopped
from kathikon.attempt import Attempt
from kathikon.outcome import REASON_BYTES, of_error, of_result


def attempt():
    facts = {"id": "1", "worker": "w", "queue": "q", "attempt": 1, "max_attempts": 3, "tags": []}
    return Attempt(facts, lambda percent, note: None)


class AttemptTest(unittest.TestCase):
    def test_a_handler_is_told_once_and_lost_comes_last(self):
        told = []
        one = attempt()
        one.when_stopped(lambda: told.append(one.stop_reason))
        for reason in ("cancelled", "shutdown", "lost"):
            one.stop(reason)
        one.when_stopped(lambda: told.append("late"))
        self.assertEqual((told, one.stop_reason), (["cancelled", "late"], "lost"))


class OutcomeTest(unittest.TestCase):
    def of(self, error, reason=None, discard_on=()):
        one = attempt()
        if reason:
            one.stop(reason)
        return of_error(error, one, discard_on)

    def test_exceptions_say_what_becomes_of_a_job(self):
        self.assertEqual(self.of(Retry("busy", after=600)), ("fail", {"reason": "busy", "retry_in_ms": 600000}))
        self.assertEqual(self.of(Retry("busy")), ("fail", {"reason": "busy"}))
        self.assertEqual(self.of(Snooze(0)), ("snooze", {"delay_ms": 1}))
        self.assertEqual(self.of(Discard("no such user")), ("fail", {"reason": "no such user", "permanent": True}))
        self.assertEqual(self.of(KeyError("x"), discard_on=(KeyError,)), ("fail", {"reason": "KeyError: 'x'", "permanent": True}))

    def test_one_that_was_stopped_says_so_or_nothing(self):
        self.assertEqual(self.of(Stopped(), "cancelled"), ("fail", {"reason": "cancelled", "confirm_cancel": True}))
        self.assertEqual(self.of(Stopped(), "shutdown"), ("release", {}))
        self.assertIsNone(self.of(Stopped(), "lost"))

    def test_a_reason_begins_with_the_error_and_is_cut_between_letters(self):
        try:
            raise ValueError("ü" * 5000)
        except ValueError as error:
            reason = self.of(error)[1]["reason"]
        self.assertTrue(reason.startswith("ValueError: ü"))
        self.assertIn(len(reason.encode()), (REASON_BYTES - 1, REASON_BYTES))
        try:
            raise ValueError("x")
        except ValueError as error:
            self.assertRegex(self.of(error)[1]["reason"], r"(?s)^ValueError: x\n  .*test_outcome.py:\d+ in test_")

    def test_a_result_that_cannot_be_stored_fails_for_good(self):
        self.assertEqual(of_result(None), ("complete", {}))
        self.assertEqual(of_result([1]), ("complete", {"result": [1]}))
        for value in ({1}, "x" * 65535):
            verb, words = of_result(value)
            self.assertEqual((verb, words["permanent"]), ("fail", True))
        self.assertEqual(of_result("x" * 65534)[0], "complete")
