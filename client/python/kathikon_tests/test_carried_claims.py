"""Tests when completions carry a claim, with a pool whose requests and handlers the test finishes."""
import asyncio
import json
import unittest
from unittest import mock

from kathikon import Client, Invalid
from kathikon._worker.plan import plan_pools
from kathikon._worker.pool import Pool


class Request:
    def __init__(self, body, wait):
        self.source, self.wait, self.response = body, wait, asyncio.get_running_loop().create_future()
        self.body = self.next_try()

    def next_try(self):
        body = self.source() if callable(self.source) else self.source
        return json.loads(body) if isinstance(body, bytes) else body

    def __str__(self):
        claim = self.body.get("claim") or ("count" in self.body and self.body)
        parts = ["complete " + "".join(row["id"] for row in self.body["jobs"])] if "jobs" in self.body else []
        parts += [f"complete {self.body['token']}"] if "token" in self.body else []
        return ", ".join(parts + ([f"claim {claim['number']} for {claim['count']}{' waits' if self.wait else ''}"] if claim else []))


def jobs(ids):
    return [{"id": id, "token": id, "worker": "t", "queue": "q", "attempt": 1, "max_attempts": 1, "tags": [], "lease_ms": 3_600_000}
            for id in ids]


class CarriedClaimTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.enterContext(mock.patch.multiple("kathikon._worker.claimer", PROMPT=3600, OVERDUE=3600))
        engine = mock.Mock(loop=asyncio.get_running_loop(), spawn=asyncio.ensure_future, is_stalled=False, ttl_ms=60_000, is_stopping=lambda: False)
        engine.processes.leaders = []
        self.pool, self.requests, self.seen, self.started = Pool(engine, 0, plan_pools(Client(), ["q"], False, 4)[0], 0), [], 0, []
        self.pool.request, self.pool.slots._start = self.request, self.started.append
        self.pool.is_open = self.pool._watchdog_ready = True
        self.dispatcher = asyncio.ensure_future(self.pool.forever(self.pool._dispatch))
        await self.expect("claim 1 for 4 waits")

    async def request(self, method, path, body, wait=0.0, **more):
        self.requests.append(request := Request(body, wait))
        return await request.response

    async def expect(self, *requests):
        """Let the loop's ready tasks run, and check the new requests."""
        for _ in range(10):
            await asyncio.sleep(0)
        self.assertEqual([str(request) for request in self.requests[self.seen:]], list(requests))
        self.seen = len(self.requests)

    def respond(self, index, ids=None):
        request, response = self.requests[index], {"jobs": jobs(ids or "")}
        if "jobs" in request.body:
            response = {"jobs": [{"state": "completed"}] * len(request.body["jobs"]), "claim": {"status": 503} if ids is None else response}
        request.response.set_result(response)

    def finish(self, ids, **fields):
        for id in ids:
            self.pool.slots._finish(self.pool.leases.held[id], ("complete", fields))

    async def fill(self):
        self.respond(0, "abcd")
        await self.expect()

    async def carry(self, ids):
        await self.fill()
        self.finish(ids)
        await self.expect(f"complete {ids}, claim 2 for {len(ids)}")

    def started_ids(self):
        return "".join(held.attempt.id for held in self.started)

    async def test_a_round_takes_one_request_and_an_empty_response_is_followed_by_a_long_poll(self):
        await self.carry("abcd")
        self.respond(1, "efgh")
        await self.expect()
        self.finish("efgh")
        await self.expect("complete efgh, claim 3 for 4")
        self.respond(2, "")
        await self.expect("claim 4 for 4 waits")
        self.assertEqual((self.started_ids(), self.pool.leases.held), ("abcdefgh", {}))

    async def test_a_download_leaves_both_senders_to_later_completions(self):
        await self.carry("a")
        self.finish("b")
        await self.expect("complete b", "claim 3 for 1 waits")
        self.finish("c")
        await self.expect("complete c")

    async def test_no_claim_is_carried_after_a_slow_claim(self):
        with mock.patch("kathikon._worker.claimer.PROMPT", -1):
            await self.fill()
        self.finish("a")
        await self.expect("complete a", "claim 2 for 1 waits")

    async def test_an_upload_carries_no_claim(self):
        await self.fill()
        self.finish("a", result="x" * 20_000)
        await self.expect("complete a", "claim 2 for 1 waits")

    async def test_a_stopping_worker_takes_its_claim_back_and_carries_no_other(self):
        await self.carry("a")
        self.pool.quiet()
        await self.expect("claim 2 for 1")
        self.respond(1, "e")
        await self.expect()
        self.finish("b")
        await self.expect("complete b")
        self.assertEqual((self.started_ids(), list(self.pool.leases.held)), ("abcd", ["b", "c", "d"]))

    async def test_an_overdue_claim_is_repeated_and_the_late_response_starts_no_job(self):
        await self.fill()
        with mock.patch("kathikon._worker.claimer.OVERDUE", 0):
            self.finish("a")
            await self.expect("complete a, claim 2 for 1", "claim 2 for 1")
        for index in 1, 2:
            self.respond(index, "e")
            await self.expect()
            self.assertEqual(self.started_ids(), "abcde"[:3 + index])

    async def test_only_the_first_try_carries_the_claim(self):
        await self.carry("a")
        self.assertEqual(self.requests[1].next_try(), {"jobs": [{"id": "a", "token": "a"}]})
        await self.expect("claim 2 for 1")

    async def test_a_failed_claim_is_repeated_without_its_completions(self):
        await self.carry("a")
        self.respond(1)
        await self.expect("claim 2 for 1")
        self.assertNotIn("a", self.pool.leases.held)

    async def test_both_parts_of_a_rejected_request_are_repeated_separately(self):
        await self.carry("a")
        self.requests[1].response.set_exception(Invalid("unknown key"))
        await self.expect("claim 2 for 1", "complete a")

    async def test_the_response_for_a_lost_session_starts_no_job(self):
        await self.carry("a")
        self.dispatcher.cancel()
        with self.assertLogs("kathikon"):
            self.pool._lose_session()
        self.respond(1, "e")
        await self.expect()
        self.assertEqual((self.started_ids(), list(self.pool.leases.held)), ("abcd", ["b", "c", "d"]))
