"""Runs one row of leader_rows.json: a producer whose links imitate a leader and its followers. See README.md."""
import asyncio
import time
from collections.abc import Callable

from links import Link
from nodes import FACTOR, PATIENCE
from producer_run import STORED, ProducerRun, expect

BURST, BURST_SECONDS = 10, 0.1  # 100 calls a second
SLOW_SECONDS = 0.1  # between the calls of a client that is not busy
SEARCH_CALLS = 56  # A client needs this many responses to be busy after a search that waits for a frozen link.
OPEN_SEARCHES_MAX = 4  # Slow probes make searches overlap, and each can still report a link that no longer invites.
OTHER_ZONE_SECONDS = 1.2  # the response time of a probe


class LeaderRun(ProducerRun):
    """Numbers the links from the client's home, in the order of its URLs. Each link replays the node's first response to an enqueue."""

    async def start(self) -> None:
        for link in self.links:
            link.replays, link.invites = True, False
            link.be_away()
        await super().start()
        await self.step_enqueue()
        home = self.links.index(self.used)
        self.listed, self.links = self.links, self.links[home:] + self.links[:home]
        self.used.be_home()

    async def calls(self, count: int, seconds: float) -> list[Link]:
        """Makes the calls in no less than this time, and returns the link of each try."""
        self.requests.clear()
        pause = asyncio.ensure_future(asyncio.sleep(seconds))
        for _ in range(count):
            self.send("enqueue", self.job())
        for _ in range(count):
            await self.outcome(STORED)
        await pause
        return [link for link, _ in self.requests]

    async def call_until(self, count: int, seconds: float, condition: Callable[[list[Link]], object], fault: str) -> None:
        until = time.monotonic() + 4 * PATIENCE * FACTOR  # A busy machine can spoil searches.
        while not condition(await self.calls(count, seconds)):
            expect(time.monotonic() < until, fault)

    def has_stayed(self, tries: list[Link]) -> bool:
        expect(set(tries) == {self.links[0]}, "the client has left its home")
        return True

    # ---- Steps ----

    async def step_leader(self, number: int | None) -> None:
        for at, link in enumerate(self.links):
            link.invites = at == number

    async def step_other_zone(self, number: int) -> None:
        self.links[0].probe_seconds, self.links[number].probe_seconds = 0, OTHER_ZONE_SECONDS

    async def step_own_zone(self, number: int) -> None:
        self.links[number].probe_seconds = 0

    async def step_moves_to(self, number: int) -> None:
        await self.call_until(BURST, BURST_SECONDS, lambda tries: set(tries) == {self.links[number]}, f"the busy client does not use link {number}")

    async def step_goes_home(self) -> None:
        await self.call_until(1, SLOW_SECONDS, lambda tries: tries == [self.links[0]], "the slow client does not return to its home")

    async def step_returns_without_a_probe(self, number: int) -> None:
        for link in self.links:
            link.probe_seconds = 3600
        await self.step_moves_to(number)

    async def step_stays_when_slow(self, count: int) -> None:
        for _ in range(count):
            self.has_stayed(await self.calls(1, SLOW_SECONDS))

    async def step_stays_when_busy(self, count: int) -> None:
        for _ in range(count // BURST):
            self.has_stayed(await self.calls(BURST, BURST_SECONDS))

    async def step_stays_while_probing(self, number: int, count: int) -> None:
        link = self.links[number]
        await self.call_until(BURST, BURST_SECONDS, lambda tries: self.has_stayed(tries) and link.seen["probes"] >= count, "the client sends too few probes")

    async def step_no_probes(self) -> None:
        expect(not any(link.seen["probes"] for link in self.links), "the client has sent a probe")

    async def step_calls_during_the_search(self) -> None:
        frozen, leader = (link for link in self.listed if link is not self.links[0])
        frozen.apply("silent")
        leader.invites = True
        during: list[Link] = []

        def has_moved(tries: list[Link]) -> bool:
            during.extend(tries if any(link.seen["probes"] for link in self.links) else [])
            return leader in tries

        await self.call_until(BURST, BURST_SECONDS, has_moved, "the busy client does not use the leader")
        expect(len(during) >= SEARCH_CALLS, f"only {len(during)} calls returned during the search")

    async def step_leaves(self, number: int, fault: str) -> None:
        """Applies the fault while the client uses the link. The link invites no more, so only an earlier search can bring the client back."""
        leader, home = self.links[number], self.links[0]
        await self.step_moves_to(number)
        await self.step_leader(None)
        leader.apply(None if fault == "no invitation" else fault)
        tries = await self.calls(BURST, 0)
        has_left = set(tries) <= {leader, home} and tries.count(leader) <= 1 + OPEN_SEARCHES_MAX
        expect(has_left, f"the tries went to the links {list(map(self.links.index, tries))}")
        leader.apply(None)
