"""Tests which signals count as a second request to stop."""
import unittest
from signal import SIGINT, SIGTERM
from unittest import mock

from kathikon._worker import signals


class CopyTest(unittest.TestCase):
    def test_a_quick_repetition_is_a_copy_only_under_npm(self):
        for environment, wanted in ({"npm_lifecycle_event": "start"}, [SIGTERM, SIGINT]), ({}, [SIGTERM, SIGTERM, SIGINT]):
            with mock.patch.dict("os.environ", environment, clear=True), mock.patch.object(signals, "time") as clock:
                first_at, clock.monotonic.return_value = {}, 1
                self.assertEqual(list(signals.without_copies(bytes([SIGTERM, SIGTERM, SIGINT]), first_at)), wanted)
                clock.monotonic.return_value = 2
                self.assertEqual(list(signals.without_copies(bytes([SIGTERM]), first_at)), [SIGTERM])
