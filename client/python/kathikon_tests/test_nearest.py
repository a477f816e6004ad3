"""Tests when a client surveys its nodes, on a virtual clock."""
import math
import unittest
from unittest import mock

from kathikon._base.settings import Node, Settings
from kathikon._transport import nearest

SETTINGS = Settings((Node("127.0.0.1", 0), Node("127.0.0.1", 1)))


class SurveyTest(unittest.TestCase):
    def setUp(self):
        self.second, self.at, self.times, self.nearest = 0, 0, [0.001, 0.08], nearest.Nearest()

    def surveys_until(self, end):
        """Makes a call each second, and returns the seconds that had a survey."""
        seconds = set()

        def time_node(_, node):
            seconds.add(self.second)
            return self.times[node.port]

        with (mock.patch.object(nearest, "time", mock.Mock(monotonic=lambda: self.second)), mock.patch.object(nearest, "_time", time_node),
              mock.patch("threading.Thread.start", lambda thread: thread.run())):
            while self.second < end:
                self.nearest.on_success(SETTINGS, self.at, lambda _, to: setattr(self, "at", to))
                self.second += 1
        return sorted(seconds)

    def test_surveys_slow_down_to_one_in_ten_minutes(self):
        self.assertEqual(self.surveys_until(1300), [1, 5, 21, 621, 1221])

    def test_a_client_returns_within_a_minute_after_its_node(self):
        self.surveys_until(100)
        self.at, self.times[0] = 1, math.inf
        self.assertEqual(self.surveys_until(400), [141, 201, 261, 321, 381])
        self.times[0] = 0.001
        self.assertEqual((self.surveys_until(460), self.at), ([441], 0))
