// Tests how tasks and queues are assigned to clusters and pools.
import assert from "node:assert/strict";
import fs from "node:fs";
import {tmpdir} from "node:os";
import process from "node:process";
import {test} from "node:test";
import {Client, Full, Spool, defineJob, newJob} from "kathikon";
import {recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {clientOf, fakeNode, never, until} from "./fake_node.mjs";
import {Lease} from "../lib/handler/attempt.js";
import {concurrencyOf, planPools} from "../lib/worker/plan.js";
import {shared} from "../lib/base/shared.js";

const misdirected = {name: "Invalid", message: /task charge names another client/};

// Returns the pools as text, for tasks given as "hosts/queue" or "hosts/queue/token". The clients never connect.
function poolsOf(tasks, concurrency, queues) {
  const worker = {client: new Client({url: "own"}), queues, concurrency: concurrencyOf(concurrency)};
  const clients = {own: worker.client};
  const clientFor = (url, token = "") => (clients[url + token] = clients[url + token] || new Client({url, token}));
  const pools = planPools(worker, tasks.map((task) => task.split("/")).map(([url, queue, token]) => ({client: clientFor(url, token), queue})));
  return pools.map((pool) => `${pool.client.transport.settings.nodes.map(({host}) => host)} ${pool.queues} ${pool.concurrency}`);
}

test("each named queue has a pool, and the other queues share one", () => {
  assert.deepEqual(poolsOf(["own/a", "own/b", "own/c"], {b: 9, d: "2"}), ["own a=1,c=1 4", "own b 9", "own d 2"]);
  assert.deepEqual(poolsOf(["own/a"], {b: 9}, ["c=3", "b=2", "a"]), ["own c=3,a 4", "own b=2 9"]);
});

test("a queue is served on the clusters whose tasks use it", () => {
  assert.deepEqual(poolsOf(["x/a", "x/a", "y/a", "y/b"], 7), ["x a 7", "y a=1,b=1 7"]);
  assert.deepEqual(poolsOf(["x/a", "y/b"], 7, ["a", "c"]), ["x a,c 7", "own c 7"]);
});

test("the clients of one cluster share only a queue's own limit", () => {
  assert.deepEqual(poolsOf(["x/a", "y,x/b"], 7), ["x a 7", "y,x b 7"]);
  assert.deepEqual(poolsOf(["x/a", "y,x/a"], 7), ["x a 7", "y,x a 7"]);
  assert.deepEqual(poolsOf(["x/a", "y,x/a"], {a: 7}), ["y,x a 7"]);
  assert.deepEqual(poolsOf(["own/a", "own/b/kth_other"], 7, ["a", "b", "c"]), ["own a,c 7", "own b 7"]);
});

// Starts a worker for the queues a and b, whose task in b uses a second node. Returns the queues of each claim that the nodes accept.
async function claimsOf(t, clusters, isForbidden) {
  const claims = [];
  const [client, second] = await Promise.all(clusters.map(async (digit) => clientOf(t, [await fakeNode(t, ({body: {queues}}) => {
    if (!queues) return [200, {number: 1, jobs: []}, {"Kathikon-Cluster": digit.repeat(16)}];
    if (isForbidden && queues.length > 1) return [403, {queue: "a"}];
    claims.push(queues.join());
    return never;
  })])));
  const worker = new Worker({client, queues: ["a", "b"], log: () => undefined}).handle(defineJob("w", {queue: "b", client: second}), String).start();
  await until(() => worker.engine.pools.every(({session, claimer: {queues}}) => session && (queues.length === 0 || claims.includes(queues.join())))).finally(() => worker.end());
  return [...new Set(claims)].sort().join();
}

test("a queue is served once, even if its cluster has two addresses", async (t) => assert.equal(await claimsOf(t, ["1", "1"], false), "a,b"));

test("a forbidden queue that no task names does not block a task's queue", async (t) => assert.equal(await claimsOf(t, ["1", "2"], true), "a,b"));

test("invalid options are rejected", () => {
  for (const mail of [0, "many", undefined]) assert.throws(() => new Worker({concurrency: {mail}}), /concurrency\.mail/);
  for (const concurrency of [null, [2], new Map(), {"": 1}, {"mail=2": 1}]) assert.throws(() => new Worker({concurrency}), /concurrency/);
  assert.throws(() => poolsOf(Array.from({length: 65}, (nothing, i) => `host${i}/a`), 1), /65 pools, and the limit is 64/);
  assert.throws(() => defineJob("charge", {client: "billing"}), /must be a Client/);
  assert.throws(() => new Worker().handle("charge", String).handle(defineJob("charge", {client: new Client()}), String), /another client/);
});

test("another cluster's client rejects a task's jobs, also while requests are recorded", async (t) => {
  const [home, billing] = [await fakeNode(t), await fakeNode(t)];
  const client = clientOf(t, [home]);
  const charge = defineJob("charge", {client: clientOf(t, [billing])});
  const batch = await client.batch();
  const misdirect = async () => {
    for (const job of [{worker: charge}, {...newJob(charge)}]) {
      await assert.rejects(client.enqueue(job), misdirected);
      await assert.rejects(client.enqueueMany([job]), misdirected);
      await assert.rejects(batch.enqueue(job), misdirected);
      await assert.rejects(client.batch({then: job}), misdirected);
      await assert.rejects(client.schedule("daily", "@daily", job), misdirected);
      await assert.rejects(client.declare({prefix: "a.", schedules: {daily: {cron: "@daily", job}}}), misdirected);
    }
  };
  await misdirect();
  await recorded(misdirect);
  await charge.enqueue({});
  await clientOf(t, [billing]).enqueue(charge);
  assert.deepEqual([home.requests.length, billing.requests.length], [1, 2]);
  assert.equal(JSON.stringify(newJob(charge, {}, {id: "1"})), '{"worker":"charge","args":{},"id":"1"}');
});

test("a task's jobs enter only the spool of its cluster", async (t) => {
  const spool = (process.env.KATHIKON_SPOOL = fs.mkdtempSync(`${tmpdir()}/kathikon-spool-`));
  t.after(() => {
    delete process.env.KATHIKON_SPOOL;
    fs.rmSync(spool, {recursive: true});
  });
  const write = t.mock.method(Spool.prototype, "write", async () => undefined);
  const full = await fakeNode(t, () => [507, {}]);
  const [without, withSpool] = [{}, {spool}].map((options) => defineJob("charge", {client: clientOf(t, [full], options)}));
  await assert.rejects(without.enqueue({}), Full);
  await assert.rejects(new Spool(spool).enqueue(without), misdirected);
  await withSpool.enqueue({});
  await new Spool(spool).enqueue(withSpool);
  assert.equal(write.mock.callCount(), 2);
});

test("a running job's lease goes only to its own cluster, at any of its addresses", async (t) => {
  const nodeOf = (digit) => fakeNode(t, () => [200, {}, {"Kathikon-Cluster": digit.repeat(16)}]);
  const nodes = await Promise.all(["a", "a", "b"].map(nodeOf));
  const clients = nodes.map((node) => clientOf(t, [node]));
  defineJob("charge", {client: clients[2]});
  await shared.attempts.run(new Lease({id: "j", token: "7", batch: "b"}, {client: clients[0]}), async () => {
    for (const client of clients) {
      await client.enqueue("w", {}, {batch: "b"}); // the client does not know its cluster's id yet
      await client.batch({outer: "b"});
    }
  });
  const sent = nodes.map(({requests}) => requests.flatMap(({headers, body}) => [headers["kathikon-lease"], body.member]).filter(Boolean).join());
  assert.deepEqual(sent, ["j:7,j,j:7,j", "j:7,j,j:7,j", ""]);
});
