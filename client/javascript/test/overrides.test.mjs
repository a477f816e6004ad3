// Tests how a call's options combine with a task's defaults and with a built job.
import assert from "node:assert/strict";
import {test} from "node:test";
import {defineJob, newJob} from "kathikon";
import {recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {idOfKey} from "../lib/producer/job.js";
import {clientOf, fakeNode} from "./fake_node.mjs";

// Returns a client and the bodies of its requests.
async function program(t) {
  const bodies = [];
  const node = await fakeNode(t, ({body}) => bodies.push(body) && [200, {id: body.id, state: "open", new: 1, exists: 0, errors: []}]);
  return {client: clientOf(t, [node]), bodies};
}

// Each way to combine a task with options.
const calls = {
  task: ({task}, options) => task.enqueue({}, options),
  client: ({client, task}, options) => client.enqueue(task, {}, options),
  newJob: ({client, task}, options) => client.enqueue(newJob(task, {}, options)),
  beside: ({client, task}, options) => client.enqueue(newJob(task), options),
  besideInBatch: async ({client, task}, options) => (await client.batch()).enqueue({worker: task}, options),
  bulk: ({client, task}, options) => client.enqueueMany([{worker: task, ...options}]),
  member: async ({client, task}, options) => (await client.batch({key: "a"})).enqueue(task, {}, options),
  callback: ({client, task}, options) => client.batch({then: {worker: task, ...options}}),
  schedule: ({client, task}, options) => client.schedule("a", "@daily", {worker: task, ...options}),
};

for (const [name, call] of Object.entries(calls)) {
  test(`${name}: undefined keeps a task's default, null clears it, and an option replaces its other form`, async (t) => {
    const {client, bodies} = await program(t);
    const task = defineJob("charge", {queue: "payments", priority: 0, at: 7, expiresAt: 8, maxAttempts: undefined, group: null, client});
    const send = async (options) => {
      await call({client, task}, options);
      const body = bodies.at(-1).job || bodies.at(-1);
      return ["queue", "priority", "schedule_at_ms", "schedule_in_ms", "expires_at_ms", "expires_in_ms"].map((field) => body[field]).join();
    };
    assert.equal(await send({queue: undefined, priority: undefined, delayMs: undefined}), "payments,0,7,,8,");
    assert.equal(await send({queue: null, priority: 5}), ",5,7,,8,");
    assert.equal(await send({delayMs: 1, expiresInMs: 2}), "payments,0,,1,,2");
  });
}

test("a key replaces a generated id, but not a chosen one", async (t) => {
  const {client, bodies} = await program(t);
  const key = "invoice-7", id = idOfKey(key);
  for (const first of [undefined, "invoice-6"]) {
    const job = newJob("invoice", 7, {key: first});
    await client.enqueueMany([{...job, key}]);
    await client.enqueue(job, {key});
    await client.enqueue(Object.assign(job, {key}));
    await client.enqueue("mail", {}, {after: [job]});
    assert.deepEqual(bodies.splice(0).map((body) => (body.after || [body.id])[0]), [id, id, id, id]);
  }
  const keyed = newJob("invoice", 7, {key});
  assert.equal((await client.enqueue(JSON.parse(JSON.stringify(keyed)))).id, id);
  assert.notEqual((await client.enqueue(keyed, {key: null})).id, id);
  for (const given of [[{...newJob("invoice"), id: "7".repeat(32)}, {key}], [keyed, {id: "7".repeat(32)}]]) {
    await assert.rejects(client.enqueue(...given), /option id .* option key/);
  }
});

test("a built job keeps its id when it is sent again, also through map()", async (t) => {
  const {client} = await program(t);
  const job = newJob("invoice");
  assert.equal((await client.enqueue(job, {queue: "mail"})).id, job.id);
  await recorded(async (jobs) => {
    await Promise.all([job, job].map(client.enqueue, client));
    assert.deepEqual([...jobs], Array(2).fill({worker: "invoice", args: {}, id: job.id}));
  });
});

test("a recorded job runs after null has cleared its dependencies", async () => {
  const task = defineJob("report", {after: ["0".repeat(32)]});
  let runs = 0;
  await recorded(async (jobs) => {
    await task.enqueue({}, {after: null});
    await jobs.run(new Worker().handle(task, () => runs++));
  });
  assert.equal(runs, 1);
});
