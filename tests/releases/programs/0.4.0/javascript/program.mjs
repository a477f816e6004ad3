// A program for the API that release 0.4.0 added. It uses only the documented API, and must pass with every later package and node.
import assert from "node:assert/strict";
import {EventEmitter, once} from "node:events";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import {Client, Conflict, Discard, JobFailed, Retry, Snooze, newJob} from "kathikon";
import {node, recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";

const work = {queue: "work"};
const idle = {queue: "idle"}; // no worker serves this queue
const echoes = (...numbers) => numbers.map((n) => newJob("echo", {n}, work));
const then = {worker: "total", ...work};
const posted = [];
const charged = [];
const totals = [];
const events = new EventEmitter();

function newWorker(client, options) {
  return new Worker({client, log() {}, ...options})
    .handle("echo", ({n}) => {
      if (n < 0) throw new Discard("negative", {cause: new Error("the bank is down")});
      return n;
    })
    .handle("total", async (args, job) => {
      let sum = 0;
      for await (const one of await job.before()) sum += one.result;
      totals.push(sum);
      return sum;
    })
    .handle("crawl", async ({depth}, job) => {
      if (depth < 3) await client.enqueue("crawl", {depth: depth + 1}, {...work, batch: job.batch, key: job.id});
    })
    .handle("split", async (args, job) => {
      await client.batch({then, outer: job.batch}, (inner) => inner.enqueueMany(echoes(10, 20)));
      return 100;
    })
    .handle("post", ({n}, job) => {
      posted.push(n);
      if (n === 1 && job.attempt === 1) throw new Retry("busy", {afterMs: 50});
      return job.group;
    })
    .handle("checkout", async (args, job) => {
      const receipt = await job.step("charge", () => {
        charged.push(job.id);
        return new Date(0);
      });
      if (job.attempt === 1) throw new Retry("the mail server is down", {afterMs: 0});
      return receipt;
    })
    .handle("export", async (args, job) => {
      const saved = await job.loadCheckpoint();
      if (saved) return [saved, job.attempt];
      events.emit("started", job.stopping);
      while (!job.stopping) await sleep(10);
      await job.saveCheckpoint({row: 500});
      throw new Snooze(0);
    })
    .handle("unstorable", ({large}) => (large ? "x".repeat(70000) : {n: 1n}))
    .handle("exit", () => process.exit(3));
}

async function callbackResult(client, batch) {
  await batch.wait();
  return client.result(batch.callbackId);
}

const tests = {
  async options(client) {
    const at = Date.UTC(2999, 0);
    const options = {...idle, group: "shop-7", groupLimit: 2, groupRate: {count: 100, periodMs: 60000}, expiresAt: new Date(at)};
    const stored = await client.get((await client.enqueue("echo", {}, options)).id);
    const wanted = {group: "shop-7", group_limit: 2, group_rate_count: 100, group_rate_period_ms: 60000, expires_at_ms: at};
    assert.deepEqual(stored, {...stored, ...wanted});
    await assert.rejects(async () => client.enqueue("echo", {}, {tenant: "shop-7"}), TypeError);
  },

  async expiry(client) {
    const stored = await client.get((await client.enqueue("echo", {}, {...idle, expiresInMs: 3600000})).id);
    assert.equal(stored.expires_at_ms - stored.inserted_at_ms, 3600000);
    const job = await client.enqueue("echo", {}, {...idle, expiresInMs: 10});
    await assert.rejects(job.result(), JobFailed);
    assert.equal((await client.get(job.id)).state, "cancelled");
  },

  async orderedGroup(client) {
    const jobs = [1, 2, 3].map((n) => newJob("post", {n}, {...work, group: "account-7", groupOrdered: true}));
    await client.enqueueMany(jobs);
    assert.deepEqual([await client.result(jobs[2].id), posted], ["account-7", [1, 1, 2, 3]]);
  },

  async steps(client) {
    const job = await client.enqueue("checkout", {}, work);
    assert.deepEqual([await job.result(), charged], ["1970-01-01T00:00:00.000Z", [job.id]]);
  },

  async anotherWorkerResumesFromTheCheckpoint(client) {
    const job = await client.enqueue("export", {}, {queue: "exports"});
    const started = once(events, "started");
    const first = newWorker(client, {queues: ["exports"], graceMs: 600000}).start();
    assert.deepEqual(await started, [false]);
    await first.end();
    const second = newWorker(client, {queues: ["exports"]}).start();
    assert.deepEqual(await job.result(), [{row: 500}, 1]);
    await second.end();
  },

  async backlogWithPrefetch(client) {
    const batch = await client.batch({then}, (open) => open.enqueueMany(echoes(...Array(100).keys())));
    assert.equal(await callbackResult(client, batch), 4950);
  },

  // A retry may run with a later package, which must derive the same ids.
  async batchWithAKey(client) {
    const options = {then, key: "payroll"};
    const interrupted = client.batch(options, async (open) => {
      await open.enqueue("echo", {n: 1}, work);
      throw new RangeError("interrupted");
    });
    await assert.rejects(interrupted, RangeError);
    for (const outcomes of [["exists", "new"], ["exists", "exists"]]) {
      const jobs = [];
      const batch = await client.batch(options, async (open) => {
        for (const n of [1, 2]) jobs.push(await open.enqueue("echo", {n}, work));
      });
      assert.deepEqual(jobs.map((job) => job.outcome), outcomes);
      assert.deepEqual([batch.id, jobs[1].id, batch.callbackId], ["60f91a7424588e60a572f40dd7df0a12", "0a733fae119784118bb1dae024565a3c", "7b7bd45fc55a804993c23065922cd497"]);
      assert.equal(await callbackResult(client, batch), 3);
    }
  },

  async nestedBatches(client) {
    const batch = await client.batch({}, async (outer) => {
      await outer.batch({}, (inner) => inner.enqueueMany(echoes(1, 2)));
      await client.batch({outer: outer.id}, (inner) => inner.enqueueMany(echoes(-1)));
    });
    const {state, members, completed} = await batch.wait();
    assert.deepEqual([state, members, completed], ["failed", 2, 1]);
  },

  async nestedBatchesWithCallbackJobs(client) {
    for (let run = 0; run < 2; run++) {
      const batch = await client.batch({then, key: "regions"}, async (outer) => {
        await outer.batch({then}, (inner) => inner.enqueueMany(echoes(1, 2)));
        await outer.enqueue("split", {}, work);
      });
      assert.equal(await callbackResult(client, batch), 133);
    }
  },

  async batchThatNeedsOneMember(client) {
    const batch = await client.batch({need: 1}, (open) => open.enqueueMany(echoes(1, -1)));
    const {state, discarded} = await batch.wait();
    assert.deepEqual([state, discarded], ["succeeded", 1]);
  },

  async memberAddsJobs(client) {
    const batch = await client.batch({}, (open) => open.enqueue("crawl", {depth: 1}, work));
    assert.equal((await batch.wait()).completed, 3);
  },

  async duplicateInABatch(client) {
    const enqueue = (target) => target.enqueue("echo", {}, {...idle, unique: "report"});
    await enqueue(client);
    assert.equal((await (await client.batch({}, enqueue)).wait()).members, 0);
    await assert.rejects(client.batch({duplicates: "error"}, enqueue), Conflict);
  },

  async resultThatCannotBeStored(client) {
    for (const large of [false, true]) assert.equal(await (await client.enqueue("unstorable", {large}, work)).result(), undefined);
  },

  async errorIncludesItsCause(client) {
    const job = await client.enqueue("echo", {n: -1}, work);
    await assert.rejects(job.result(), JobFailed);
    assert.match((await client.get(job.id)).errors[0].reason, /the bank is down/);
  },

  async exitFailsOnlyItsJob(client) {
    await assert.rejects((await client.enqueue("exit", {}, {...work, maxAttempts: 1})).result(), JobFailed);
  },
};

async function main() {
  await recorded(async (jobs) => {
    const client = new Client();
    await client.batch({then}, (batch) => batch.enqueueMany(echoes(2, 3)));
    await jobs.run(newWorker(client), {callbacks: true});
    assert.deepEqual([jobs.callbacks.map((job) => job.worker), totals], [["total"], [5]]);
  });

  const cluster = await node({timeoutMs: 600000});
  const client = new Client({url: cluster.url});
  const worker = newWorker(client, {queues: ["work"], prefetch: 16}).start();
  for (const [name, test] of Object.entries(tests)) {
    console.log(name);
    await test(client);
  }
  await worker.end();
  client.close();
  await cluster.stop();
  console.log("all passed");
}

main(); // a rejection ends the process with exit code 1
