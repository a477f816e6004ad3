"""Counts how often a client with a steady node looks for a nearer one during a simulated hour."""
from unittest import mock

from kathikon.nearest import Nearest
from kathikon.settings import settings

nearest, cluster = Nearest(), settings()
with mock.patch("time.monotonic") as clock, mock.patch("threading.Thread") as survey:
    for second in range(0, 3600, 10):
        clock.return_value = second
        nearest.on_success(cluster, 0, lambda current, nearer: None)
print(f"an hour on one node: surveys={survey.call_count}")
