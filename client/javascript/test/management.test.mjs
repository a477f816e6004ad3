// Tests the parts of the management calls that the conformance rows cannot express.
import assert from "node:assert/strict";
import test from "node:test";
import {Client} from "kathikon";
import {recorded} from "kathikon/testing";
import {clientOf, fakeNode} from "./fake_node.mjs";

test("changes are recorded, but a count needs a node", () => recorded(async (jobs) => {
  const client = new Client();
  assert.deepEqual(await client.declare({queues: {mail: {maxAttempts: 3}}}), []);
  assert.deepEqual(await client.jobs({tag: "a"}).retryAll(), {done: 0, refused: 0, givenUp: 0, resumed: 0, stopped: 0, expired: 0});
  await assert.rejects(client.jobs().count(), /real response/);
  assert.deepEqual(jobs.calls.map(({path}) => path), ["/v1/declare", "/v1/jobs/retry"]);
  await client.jobs({tag: "a"}).cancelAll();
  assert.deepEqual(jobs.calls.slice(2).map(({body}) => body.where), [{tag: "a", states: ["scheduled", "retryable", "available", "executing"]}]);
}));

test("values that JSON would drop are rejected", () => recorded(async () => {
  const client = new Client();
  assert.throws(() => client.jobs({queue: "mail", tag: undefined}), /tag must be/);
  await assert.rejects(client.declare({prefix: "a.", schedules: new Map([["b", {}]])}), /plain object/);
  await assert.rejects(client.declare({queues: {mail: {executingMax: NaN}}}), /executingMax/);
  await assert.rejects(client.declare({}, {dry: true}), /unknown option "dry"/);
}));

test("a bulk action rejects arguments instead of ignoring them", () => recorded(async (jobs) => {
  for (const method of ["cancelAll", "retryAll", "deleteAll", "count"]) {
    await assert.rejects(new Client().jobs({queue: "mail"})[method]({dryRun: true}), /takes no arguments/);
  }
  assert.throws(() => new Client().jobs({queue: "mail"}, {tag: "a"}), /one object/);
  await assert.rejects(new Client().deleteSchedule("report", {dryRun: true}), /dryRun/);
  assert.deepEqual(jobs.calls, []);
}));

test("a retried request has the same idempotency key, however its method is spelled", async (t) => {
  for (const method of ["POST", "post"]) {
    const node = await fakeNode(t, () => [node.requests.length === 1 ? 504 : 200, {}]);
    await clientOf(t, [node]).request(method, "/v1/jobs", {worker: "w"});
    const [first, retry] = node.requests.map(({headers}) => headers["idempotency-key"]);
    assert.match(String(first), /^[0-9a-f]{32}$/, method);
    assert.equal(retry, first);
  }
});
