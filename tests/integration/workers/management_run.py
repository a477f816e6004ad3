"""Runs one row of management_rows.json with one producer. See README.md."""
import asyncio
import json
import uuid

from nodes import FACTOR, PATIENCE
from producer_run import ProducerRun, expect
from proxy import answer


def fits(got, want):
    """Compares JSON values. An object may have more keys than wanted."""
    if isinstance(want, dict) and isinstance(got, dict):
        return all(fits(got.get(key), want[key]) for key in want)
    if isinstance(want, list) and isinstance(got, list):
        return len(got) == len(want) and all(map(fits, got, want))
    return got == want or (got is None and want == [])


class ManagementRun(ProducerRun):
    async def play(self):
        self.row = json.loads(json.dumps(self.row).replace("$Q", self.queue).replace("$ID", uuid.uuid4().hex))
        return await super().play()

    async def call(self, name, arguments):
        self.links[0].seen.clear()
        self.producer.stdin.write(json.dumps({"call": name, "with": arguments}).encode() + b"\n")
        line = await asyncio.wait_for(self.producer.stdout.readline(), PATIENCE * FACTOR)
        return json.loads(line, object_pairs_hook=lambda pairs: {key.lower(): value for key, value in pairs})  # Go capitalizes keys.

    async def step_call(self, name, arguments, want=None):
        got = await self.call(name, arguments)
        if name in ("queues", "schedules", "workers"):  # The other rows use the same node.
            got = [row for row in got or [] if row["name"].split(".")[0] == self.queue]
        expect(fits(got, want), f"{name} returns {str(got)[:400]} instead of {want}")

    async def step_rejects(self, name, arguments, words):
        got = await self.call(name, arguments)
        expect(str(got).startswith("invalid: ") and words in got, f"{name} returns {got} instead of an error about {words}")

    async def step_lists(self, arguments, count):
        ids = [job["id"] for job in await self.call("list", arguments) or []]
        expect(len(ids) == len(set(ids)) == count, f"the list has {len(ids)} jobs instead of {count} different ones")

    async def step_pages(self, count):
        pages = [what for what in self.links[0].seen if what.startswith("page ")]
        expect(len(pages) == count, f"the call fetched {len(pages)} pages instead of {count}")

    async def step_node(self, method, path, body=None, want=None):
        got = await self.clusters["ours"].call(method, path, body)
        expect(fits(got, want or {}), f"{path} returns {got} instead of {want}")

    async def step_store(self, count, fields):
        await self.step_node("POST", "/v1/jobs/enqueue", {"jobs": [{"worker": "t", "queue": self.queue, **fields}] * count})

    async def step_node_rejects(self, text, problem):
        body = json.dumps({"type": "urn:kathikon:invalid", "status": 400, **problem})
        self.links[0].responses = {text.encode(): answer(400, "application/problem+json", body)}

    async def step_node_refuses(self, state):
        body = json.dumps({"done": 1, "refused": 1, "detail": "forbidden", "more": False})
        self.links[0].responses[f'"{state}"'.encode()] = answer(200, "application/json", body)

    async def step_report(self, verb, fields):
        [job] = (await self.clusters["ours"].call("POST", "/v1/jobs/claim", {"queues": [self.queue]}))["jobs"]
        await self.step_node("POST", f"/v1/jobs/{job['id']}/{verb}", {"token": job["token"], **fields})

    async def step_discard(self):
        await self.step_report("fail", {"reason": "no", "permanent": True})

    async def step_keep_claiming(self):
        self.links[0].before[b"{"] = self.step_keep_claiming
        await self.step_node("POST", "/v1/jobs/claim", {"queues": [self.queue]})

    async def step_fail_before(self, text):
        [job] = (await self.clusters["ours"].call("POST", "/v1/jobs/claim", {"queues": [self.queue]}))["jobs"]
        failure = {"token": job["token"], "reason": "no"}
        self.links[0].before[text.encode()] = lambda: self.step_node("POST", f"/v1/jobs/{job['id']}/fail", failure)
