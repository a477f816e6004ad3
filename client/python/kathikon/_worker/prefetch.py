"""Decides how many extra jobs a claim requests. It does no I/O and reads no clock. Durations are in seconds.

A worker claims only when all its jobs have started, so the cluster's limit of 2 MiB per claim also bounds the buffer.
"""
from __future__ import annotations

WORK_AHEAD = 0.005  # the buffer holds about this much work for each slot
WAIT_MAX = 0.1  # prefetched jobs are released if they have waited this long
SMOOTHING = 0.05  # the weight of the latest handler in the mean run time


class Prefetch:
    """The number of extra jobs doubles with each full claim, up to `most`, for as long as handlers are quick."""

    def __init__(self, most: int, concurrency: int) -> None:
        self._most, self._concurrency = most, concurrency
        self._next = 0
        self._mean: float | None = None

    def extra(self) -> int:
        """Return the number of extra jobs for the next claim."""
        if self._mean is None:
            return 0
        return min(self._most, self._next, int(self._concurrency * WORK_AHEAD / max(self._mean, 1e-6)))

    def is_ample(self) -> bool:
        """Return whether the next claim may request an extra job for every slot."""
        return self.extra() >= self._concurrency

    def on_handled(self, seconds: float) -> None:
        self._mean = seconds if self._mean is None else self._mean + SMOOTHING * (seconds - self._mean)

    def on_claimed(self, extra: int, is_full: bool) -> None:
        grown = 2 * self.extra() + 1 if extra else max(self._next, 1)
        self._next = grown if is_full else 0

    def on_released(self) -> None:
        self._next = 0
