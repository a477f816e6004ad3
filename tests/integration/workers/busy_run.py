"""Runs one row of busy_rows.json: a worker that gets jobs for as long as a step waits for something. See README.md."""
import asyncio
import contextlib
import math
import re
import subprocess
import time
from collections import Counter
from collections.abc import Awaitable, Callable

from links import Link
from nodes import ELECTION_MS, FACTOR, PATIENCE, Node, cluster, reserve_port, within
from proxy import Proxy
from worker_run import HOUR, BacklogRun, is_runnable

REFILL = 60  # jobs
OVERTAKING = 10  # completions; twice as many as a row's worker can have in flight when a request stalls
SNOOZES_PER_SECOND = 80  # Each takes a separate request, so they keep a worker busy even if the cluster is slow.
SNOOZES_MAX = 800  # waiting jobs


class BusyRun(BacklogRun):
    """A loaded machine can make every claim too slow for carrying, so the worker gets a higher limit unless the row is about that limit."""

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        if not self.row.get("real_prompt"):
            self.env["PROMPT"] = HOUR

    async def store(self, names: list[str]) -> None:
        jobs = [{"worker": name, "queue": self.queue, "args_text": "{}", "lease_ms": HOUR * 1000} for name in names]
        await self.node.call("POST", "/v1/jobs/enqueue", {"jobs": jobs})

    async def counts(self) -> dict[str, int]:
        return (await self.node.call("GET", f"/v1/queues/{self.queue}"))["counts"]

    def runs(self) -> Counter[bytes]:
        """Returns how often the `counted` handler has run for each job."""
        return Counter(re.findall(rb"counted (\w+)\n", (self.folder / "log").read_bytes()))

    async def feed_until(self, condition: Callable[[], Awaitable[object]], fault: str) -> None:
        async def is_true() -> bool:
            if await condition():
                return True
            if (await self.counts())["available"] < REFILL // 2:
                await self.store(["counted"] * REFILL)
            return False

        if not await within(PATIENCE, is_true):
            raise AssertionError(fault)

    async def step(self, step, worker: subprocess.Popen[bytes], proxy: Proxy) -> None:
        samples = []

        async def has_seen() -> bool:
            return step[1] in proxy.seen

        async def are_spent() -> bool:
            return not any(rule.get("times") for rule in proxy.rules)

        async def have_overtaken() -> bool:
            return any(proxy.completions >= before + OVERTAKING for before in proxy.hung_carriers.values())

        async def has_drained() -> bool:
            return not await self.fault_of_counts({"executing": step[1]})

        async def slow_runs_alone() -> bool:
            """The next claim can overtake the release of a prefetched job, so earlier jobs may be waiting for the slot."""
            return await self.has_started() and not await self.fault_of_counts({"available": math.inf, "executing": 1})

        async def is_polling() -> bool:
            return proxy.audit.is_polling

        async def rests() -> bool:
            samples.append(None if proxy.completing or is_runnable(worker.pid) else proxy.completions)
            return samples[-4:] == [proxy.completions] * 4

        match step:
            case ["sees", what]:
                await self.feed_until(has_seen, f"the proxy saw no {what}")
            case "rules are spent":
                await self.feed_until(are_spent, "the worker sends too few matching requests")
            case "completions overtake":
                await self.feed_until(have_overtaken, "a stalled request with a claim holds back the worker")
            case ["apply", rule]:
                proxy.rules.append(dict(rule))
            case ["store", *names]:
                await self.store(names)
            case ["drains to", count]:
                if not await within(PATIENCE, has_drained):
                    raise AssertionError(await self.fault_of_counts({"executing": count}))
            case "slow runs alone":
                if not await within(PATIENCE, slow_runs_alone):
                    raise AssertionError(f"the slow job does not run alone: {await self.counts()}")
            case "polls":
                if not await within(PATIENCE, is_polling):
                    raise AssertionError("the idle worker sends no long poll")
            case "rests":
                if not await within(PATIENCE, rests):
                    raise AssertionError("the worker never rests")
            case "exits":
                await asyncio.to_thread(worker.wait, PATIENCE * FACTOR)
            case "finished jobs are completed":
                if (finished := len(self.runs())) != (completed := (await self.counts())["completed"]):
                    raise AssertionError(f"{finished} jobs have finished, but {completed} are completed")
            case _:
                await super().step(step, worker, proxy)

    async def fault_of_rest(self, proxy: Proxy, worker: subprocess.Popen[bytes]) -> str:
        fault = await super().fault_of_rest(proxy, worker)
        repeated = sum(count > 1 for count in self.runs().values())
        return fault or (f"{repeated} jobs ran more than once" if repeated else "")


class MovingRun(BusyRun):
    """A row with three nodes. The worker's first link leads to a follower, and its other link to the leader."""

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        self.nodes: list[Node] = []
        self.links: list[Link] = []  # with the home first, once that is known
        self.port = 0

    def urls(self, proxy: Proxy) -> list[str]:
        return [f"http://{link.host}:{self.port}" for link in self.links]

    async def connect_links(self) -> None:
        """Looks up the leader, which can change on a loaded machine."""
        leader = (await self.node.call("GET", "/v1/cluster"))["groups"][0]["leader"]
        self.links[0].node, *_, self.links[1].node = sorted(self.nodes, key=lambda node: node.server.id == leader)

    async def stays_at_follower(self) -> bool:
        """Makes the link that the worker uses lead to a follower, and returns whether the worker runs a few jobs without the other link."""

        async def has_claimed() -> bool:
            return any(link.seen["claims"] for link in self.links)

        async def has_completed() -> bool:
            await self.store(["counted"])
            await asyncio.sleep(0.4)
            return sum(link.seen["completions"] for link in self.links) >= 5

        for link in self.links:
            link.seen.clear()
        await within(PATIENCE, has_claimed)
        self.links.sort(key=lambda link: not link.seen["claims"])
        home, away = self.links
        home.be_home()
        away.be_away()
        await self.connect_links()
        return await within(PATIENCE, has_completed) and not (away.seen["claims"] or away.seen["completions"])

    async def step(self, step, worker: subprocess.Popen[bytes], proxy: Proxy) -> None:
        stored_at = time.monotonic()

        async def has_moved() -> bool:
            nonlocal stored_at
            await self.connect_links()
            before, stored_at = stored_at, time.monotonic()
            if (await self.counts())["available"] < SNOOZES_MAX:
                await self.store(["snooze-far"] * math.ceil(min(stored_at - before, 5) * SNOOZES_PER_SECOND))
            return self.links[1].seen["claims"] >= 5

        match step:
            case "stays at a follower":
                if not await within(PATIENCE, self.stays_at_follower):  # On a loaded machine, a timeout can change the home.
                    raise AssertionError("the idle worker uses the leader")
            case "moves to the leader":
                if not await within(4 * PATIENCE, has_moved):  # A busy machine can spoil searches.
                    raise AssertionError("the busy worker stays with a follower")
            case _:
                await super().step(step, worker, proxy)

    async def play(self) -> str:
        async with contextlib.AsyncExitStack() as cleanup:
            self.nodes = await cleanup.enter_async_context(cluster(3, self.folder, election_timeout=ELECTION_MS))
            self.node, self.port = self.nodes[1], cleanup.enter_context(reserve_port()).getsockname()[1]
            self.links = [Link(self.node, [], 0) for _ in range(2)]
            for link in self.links:
                link.be_away()
                await link.listen(self.port)
                cleanup.callback(link.close)
            return await super().play()
