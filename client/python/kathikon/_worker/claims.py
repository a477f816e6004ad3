"""A session's open claims, which have no response yet. client/README.md explains the rules."""
from __future__ import annotations

import asyncio
import math
from dataclasses import dataclass
from typing import Any

OPEN_MAX = 4
NUMBERS_KEPT = 64  # the cluster remembers this many claim numbers of a session


@dataclass(eq=False)
class Claim:
    number: int
    count: int
    prefetch: int
    is_extra: bool  # other claims were open when this claim began
    is_retry: bool = False
    was_carried: bool = False  # completions have carried it, so a repeat does not wait for jobs
    sender: asyncio.Future[Any] | None = None
    wants_text: bool = False  # its response could not be decoded, so it requests the payloads as text


class Claims:
    """Decides when another claim may start, and how many slots it reserves. It does no I/O."""

    def __init__(self) -> None:
        self.open: list[Claim] = []  # oldest first
        self.reserved = 0  # slots
        self.last = 0  # the highest number so far
        self._limit = 1  # of open claims; it grows while claims return jobs
        self._is_backlog = False  # the latest response filled its claim
        self._is_prefetch_ample = False

    def can_begin(self) -> bool:
        return len(self.open) < self._limit and self.last + 1 - self.oldest_open() < NUMBERS_KEPT

    def oldest_open(self) -> float:
        return self.open[0].number if self.open else math.inf

    def begin(self, free: int, prefetch: int) -> Claim:
        """Return a new claim. Without a backlog, it leaves some of the `free` slots to the claims that may follow."""
        count = free if self._is_backlog else math.ceil(free / (self._limit - len(self.open)))
        if not self._is_prefetch_ample:  # other claims may reserve all other slots
            prefetch = 0 if any(claim.prefetch for claim in self.open) else min(prefetch, count)
        self.last += 1
        self.reserved += count
        self.open.append(Claim(self.last, count, prefetch, bool(self.open)))
        return self.open[-1]

    def finish(self, claim: Claim, jobs: int, is_prefetch_ample: bool = False) -> None:
        """Close a claim that returned this many jobs. While prefetching is ample, the worker sends one claim at a time."""
        self.open.remove(claim)
        self.reserved -= claim.count
        self._limit = min(self._limit + 1, OPEN_MAX) if jobs and not is_prefetch_ample else 1
        self._is_prefetch_ample = is_prefetch_ample
        self._is_backlog = jobs >= claim.count
