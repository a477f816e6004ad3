"""Runs one row of call_rows.json, which covers job options and results, with one producer. See README.md."""
import asyncio
import json
import re
from typing import Any

from management_run import ManagementRun, fits
from nodes import PATIENCE, within
from producer_run import expect
from spool_jobs import id_of


class CallRun(ManagementRun):
    async def step_stores(self, arguments: dict[str, Any], want: dict[str, Any]) -> None:
        if isinstance(arguments.get("id"), dict):
            arguments["id"] = id_of(arguments["id"]["key"])
        if "key" in want:
            want["id"] = id_of(want.pop("key"))
        id = await self.call("submit", {**arguments, "defaults": {"queue": self.queue, **arguments.get("defaults", {})}})
        expect(re.fullmatch("[0-9a-f]{32}", str(id)), f"submit returns {id}")
        record = await self.clusters["ours"].call("GET", f"/v1/jobs/{id}")
        expect(fits(record, {"queue": self.queue, **want}), f"the job is {record} instead of {want}")

    async def step_suggests(self, name: str, arguments: dict[str, Any], unknown: str, nearest: str) -> None:
        got = await self.call(name, arguments)
        expect(re.match(rf"invalid: .*unknown option \W*{unknown}\W*; did you mean \W*{nearest}\b", str(got)), f"{name} returns {got}")

    async def step_sends_nothing(self) -> None:
        expect(not self.requests, f"the client sent {len(self.requests)} requests")

    async def new_ids(self, count: int, **fields: object) -> list[str]:
        jobs = [{"worker": "t", "queue": self.queue, **fields}] * count
        return [job["id"] for job in (await self.clusters["ours"].call("POST", "/v1/jobs/enqueue", {"jobs": jobs}))["jobs"]]

    async def step_reads(self, verb: str, fields: dict[str, Any], *patterns: str) -> None:
        [id] = await self.new_ids(1)
        await self.step_report(verb, fields)
        for name, pattern in zip(("result", "wait"), patterns):
            got = json.dumps(await self.call(name, {"id": id}), sort_keys=True)
            expect(re.fullmatch(pattern.replace("$JOB", id), got), f"{name} returns {got} instead of {pattern}")

    async def step_many_waits(self, endless: int, ending: int, connections_max: int) -> None:
        node, other = self.clusters["ours"], f"{self.queue}-2"
        arguments = {"endless": await self.new_ids(endless, schedule_in_ms=86_400_000), "ids": await self.new_ids(ending), "queue": other}
        await node.call("PATCH", f"/v1/queues/{other}", {"max_attempts": 1})  # A queue must exist before its jobs can be listed.
        results = asyncio.ensure_future(self.call("results", arguments))
        self.cleanup.callback(results.cancel)

        async def has_enqueued() -> bool:
            return bool((await node.call("GET", f"/v1/jobs?state=available&queue={other}")).get("jobs"))

        expect(await within(PATIENCE, has_enqueued), "the waits block an enqueue")
        await asyncio.sleep(1)  # time for a faulty client to open its connections
        for number in range(ending):
            await self.step_report("complete", {"result": number})
        expect(await results == list(range(ending)), f"the results are {results.result()}")
        expect(self.links[0].connections_max <= connections_max, f"the client had {self.links[0].connections_max} connections at once")
