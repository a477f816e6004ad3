"""The leases of one session: held, untracked and unreported jobs, their expiry, and the comparison with a heartbeat.

It does no I/O and reads no clock. client/README.md explains the events and the actions. Durations are in seconds.
"""
from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Generic, TypeVar

# A lease can begin late in a long poll. This time lets its first heartbeat finish, and still stops a handler within a second.
POLL_ALLOWANCE = 0.7

Action = tuple[str, ...]  # ("stop", token, why), ("release", token), ("fail", token) or ("resend",)


@dataclass(eq=False)
class Lease:
    token: str
    lease: float
    requested_at: float  # when the claim was sent, which is the earliest start of the lease
    since: float  # when the claim's response arrived
    is_running: bool = True  # until the attempt has ended
    loss: str | None = None  # "lost", or "expired" if no node has confirmed the loss, so that the lease may outlast an outage


L = TypeVar("L", bound=Lease)


class Leases(Generic[L]):
    """All tables are keyed by lease token."""

    def __init__(self) -> None:
        self.held: dict[str, L] = {}  # from the claim until the report is over
        self.renewed_at = 0.0  # when the latest successful heartbeat was sent
        self._untracked: dict[str, int] = {}  # the last claim that may still deliver a job that only a heartbeat has listed
        self._unreported: dict[str, float] = {}  # when a job ended without a stored outcome

    def forget(self, token: str, is_stored: bool, now: float) -> None:
        self.held.pop(token, None)
        if not is_stored:
            self._unreported[token] = now

    def heartbeat(self, sent_at: float, listed: Mapping[str, bool], last_claim: int, oldest_open_claim: float) -> list[Action]:
        """Compare the tables with a heartbeat's jobs, which map to whether they are cancelled. A claim may have raced with it."""
        self.renewed_at = max(self.renewed_at, sent_at)
        actions: list[Action] = [("stop", token, "cancelled") for token, held in self.held.items() if held.is_running and listed.get(token)]
        actions += self._lose("lost", [held for token, held in self.held.items() if token not in listed and held.since < sent_at])
        self._unreported = {token: ended for token, ended in self._unreported.items() if token in listed or ended >= sent_at}
        known, self._untracked = self._untracked, {token: self._untracked.get(token, last_claim) for token in listed if token not in self.held}
        if self._untracked.keys() - known.keys():  # a claim's response may have been lost
            actions.append(("resend",))
        return actions + [("fail" if token in self._unreported else "release", token)
                          for token, claim in self._untracked.items() if token in known and claim < oldest_open_claim]

    def next_expiry(self) -> float:
        return min(map(self._deadline, self.held.values()), default=math.inf)

    def check(self, now: float) -> list[Action]:
        return self._lose("expired", [held for held in self.held.values() if self._deadline(held) <= now])

    def lose_session(self) -> list[Action]:
        self._untracked = {}
        return self._lose("lost", list(self.held.values()))

    def _lose(self, why: str, jobs: list[L]) -> list[Action]:
        for held in jobs:
            held.loss = why
        return [("stop", held.token, why) for held in jobs if held.is_running]

    def _deadline(self, held: L) -> float:
        if held.loss or not held.is_running:
            return math.inf
        return max(min(held.since, held.requested_at + POLL_ALLOWANCE), self.renewed_at) + held.lease
