// Tests upstream results against a real node.
import assert from "node:assert/strict";
import process from "node:process";
import {after, before, test} from "node:test";
import {inspect} from "node:util";
import {Client, Discard, JobFailed, ResultDropped, ResultsGone, TimeoutError} from "kathikon";
import {node, recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import sums from "./sums.mjs";

const soon = {timeoutMs: 30000 * Number(process.env.KTH_TIME_FACTOR || 1)};
const module = new URL("./sums.mjs", import.meta.url);
const kinds = ["function", "thread", "process"];
const client = new Client();
let there, worker;

before(async () => {
  there = await node();
  worker = new Worker({client, log: () => undefined});
  worker.handle("ping", ({n}) => n).handle("large", () => "x".repeat(70000)).handle("fail", () => Promise.reject(new Discard("no light")));
  worker.handle("function", sums).handle("thread", module).handle("process", module, {process: true}).start();
});

after(async () => {
  await worker.end();
  client.close();
  await there.stop();
});

test("the job of a batch sees what became of all its jobs, page by page", async (t) => {
  const {call} = client.transport;
  const small = (method, path, body, more = {}) => {
    const {query} = more;
    return call.call(client.transport, method, path, body, query && query.limit ? {...more, query: {...query, limit: 2}} : more);
  };
  t.mock.method(client.transport, "call", small);
  for (const kind of kinds) {
    const batch = await client.batch({then: {worker: kind}, when: "ended"}, (open) =>
      open.enqueueMany([{worker: "fail"}, ...[1, 2, 3, 4].map((n) => ({worker: "ping", args: {n}}))]));
    const {job_id: id} = await batch.wait(soon);
    assert.deepEqual(await client.result(id, soon), ["failed", "no light, completed: 1, completed: 2, completed: 3, completed: 4", 0], kind);
  }
});

test("what was removed is an error, unless a part is enough", async () => {
  const made = [];
  for (const n of [1, 2, 3]) made.push(await client.enqueue("ping", {n}));
  for (const job of made) await job.result(soon);
  await client.request("POST", "/v1/queues/default/pause");
  const options = {after: [made[0].id, ...made.slice(1)], maxAttempts: 1};
  const jobs = [];
  for (const kind of kinds) for (const partial of [true, false]) jobs.push(await client.enqueue(kind, {partial}, options));
  await client.delete(made[1].id);
  await client.request("POST", "/v1/queues/default/resume");
  for (let i = 0; i < jobs.length; i += 2) {
    assert.deepEqual(await jobs[i].result(soon), ["", "completed: 1, completed: 3", 1]);
    await assert.rejects(jobs[i + 1].result(soon), /ResultsGone: missing jobs: 1\. They were removed/);
  }
  await assert.rejects((await client.enqueue("function", {}, {maxAttempts: 1})).result(soon), /ResultsGone: this job has no upstream results/);
});

test("a thread and a process hear why it cannot be known", async (t) => {
  const {call} = client.transport;
  t.mock.method(client.transport, "call", (method, path, ...more) => {
    if (path.endsWith("/before")) throw Object.assign(new Error("no node"), {name: "Unavailable"});
    return call.call(client.transport, method, path, ...more);
  });
  for (const kind of kinds.slice(1)) {
    const failed = (await client.enqueue(kind, {}, {maxAttempts: 1})).result(soon);
    await assert.rejects(failed, (error) => error instanceof JobFailed && error.message.includes("Unavailable: no node"));
  }
});

async function madeBy(batch, options) {
  const made = [];
  for await (const {result, error} of await batch.results(options)) made.push(error || result);
  return made.sort((a, b) => (a > b ? 1 : -1));
}

test("the results of a batch are read page by page, and what is missing is told", async () => {
  const all = Array.from({length: 40}, (_, n) => 100 + n);
  let inner;
  const batch = await client.batch({}, async (open) => {
    inner = await client.request("POST", "/v1/batches", {outer: open.id}); // a member, and no job
    await open.enqueueMany([{worker: "fail"}, ...all.map((n) => ({worker: "ping", args: {n}}))]);
  });
  await client.request("POST", `/v1/batches/${inner.id}/close`);
  const {state, completed, discarded, failed} = await batch.wait(soon);
  assert.deepEqual([state, completed, discarded], ["failed", 41, 1]);
  assert.deepEqual((await madeBy(batch)).filter((one) => one !== "no light"), all);
  await client.delete(failed[0].id);
  await assert.rejects(madeBy(batch), (error) => error instanceof ResultsGone && /missing jobs: 1\./.test(error.message));
  assert.deepEqual(await madeBy(batch, {partial: true}), all);
});

test("only reading a dropped result fails", async () => {
  let job;
  const batch = await client.batch({}, async (open) => (job = await open.enqueue("large")));
  const message = `job ${job.id} has completed, but its result was dropped: the result has 70002 bytes, but the limit is 65536`;
  await assert.rejects(job.result(soon), (error) => error instanceof ResultDropped && error.message === message);
  assert.equal(await job.wait(soon), undefined);
  const members = [];
  for (const partial of [false, true]) for await (const member of await batch.results({partial})) members.push(member);
  assert.deepEqual([members.length, members[0].state, members[0].error], [2, "completed", undefined]);
  assert.deepEqual(members[0], members[1]);
  for (const print of [inspect, JSON.stringify]) assert.ok(print(members[0]).includes(message));
  assert.throws(() => members[0].result, {name: "ResultDropped", message});
  for (const kind of kinds) {
    await assert.rejects((await client.enqueue(kind, {}, {after: [job], maxAttempts: 1})).wait(soon), new RegExp(`JobFailed: .*ResultDropped: ${message}`));
  }
  await recorded(async (jobs) => {
    await new Client().batch({then: {worker: "function"}}, (open) => open.enqueue("large"));
    await assert.rejects(jobs.run(worker, {callbacks: true}), ResultDropped);
  });
  const n = {kathikon_dropped_result: "a", more: 1};
  assert.deepEqual(await (await client.enqueue("ping", {n})).result(soon), n);
});

test("a batch that waits for a retry has not ended", async () => {
  let broken;
  const then = {worker: "function"};
  const batch = await client.batch({then, when: "succeeded", ifFailed: "wait"}, async (open) => {
    broken = await open.enqueue("ping", {n: 7}, {delayMs: 3600000});
  });
  await broken.cancel();
  await assert.rejects(batch.wait({timeoutMs: 0}), (error) => error instanceof TimeoutError && /closed, and 0 of 1 jobs/.test(error.message));
  await client.retry(broken.id);
  assert.deepEqual(await client.result((await batch.wait(soon)).job_id, soon), ["succeeded", "completed: 7", 0]);
});

test("a job without an id, or a single one, is no list of those before", async () => {
  await assert.rejects(client.enqueue("ping", {}, {after: [{worker: "ping"}]}), /after: a job has no id/);
  await assert.rejects(client.enqueue("ping", {}, {after: "0".repeat(32)}), /after takes an array/);
});
