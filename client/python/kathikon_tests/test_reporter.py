"""Tests how many requests the reporter has in flight."""
import asyncio
import json
import unittest

from kathikon._worker.reporter import Reporter


class ReporterTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.requests, self.responses, self.is_busy = [], [], False
        self.reporter = Reporter(self.post, asyncio.create_task, lambda token, state: None, lambda: self.is_busy, lambda: None)

    async def post(self, path, body, factor):
        ids = [row["id"] for row in json.loads(body)["jobs"]]
        self.requests.append("".join(ids))
        self.responses.append(asyncio.Event())
        await self.responses[-1].wait()
        return {"jobs": [{"state": "completed"} for _ in ids]}

    async def complete(self, ids):
        for id in ids:
            self.reporter.add(id, id, "complete", {})
            await asyncio.sleep(0)

    async def respond(self, index):
        self.responses[index].set()
        await asyncio.sleep(0)

    async def test_a_busy_worker_has_one_request_in_flight(self):
        self.is_busy = True
        await self.complete("abc")
        self.assertEqual(self.requests, ["a"])
        self.is_busy = False
        await self.complete("de")
        self.assertEqual(self.requests, ["a", "bcd"])

    async def test_the_second_sender_ends_once_the_worker_is_busy(self):
        await self.complete("abc")
        self.is_busy = True
        await self.respond(0)
        self.assertEqual(self.requests, ["a", "b"])
        await self.respond(1)
        self.assertEqual(self.requests, ["a", "b", "c"])
