// Tests the options of an embedded worker against a real node.
import assert from "node:assert/strict";
import {once} from "node:events";
import process from "node:process";
import {after, before, test} from "node:test";
import {Client, Discard, JobFailed, defineJob} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";

const factor = Number(process.env.KTH_TIME_FACTOR || 1);
const soon = {timeoutMs: 30000 * factor};
const once1 = {maxAttempts: 1};
const client = new Client(); // made before the node is there, which turns it
let there;

before(async () => (there = await node()));
after(async () => {
  client.close();
  await there.stop();
});

// A worker for one test, which ends with it.
function working(t, options) {
  const lines = [];
  const worker = new Worker({client, graceMs: 1000, log: (text, level) => lines.push(`${level} ${text}`), ...options});
  t.after(() => worker.end());
  return {worker, lines};
}

test("a client that was made before a test's node uses it, and so does a defined job without queues", async (t) => {
  const greet = defineJob("mail.greet", {queue: "mail", maxAttempts: 7});
  const {worker, lines} = working(t);
  const signals = ["SIGTERM", "SIGINT", "SIGHUP"].map((name) => process.listenerCount(name));
  const done = once(worker.handle(greet, ({to}) => `hello ${to}`).start(), "completed");
  const job = await client.enqueue(greet, {to: "ada"});
  assert.equal(await job.result(soon), "hello ada");
  const {queue, max_attempts: attempts} = await client.get(job.id);
  assert.deepEqual([queue, attempts], ["mail", 7]);
  const [about, value] = await done;
  assert.deepEqual([about.id, value], [job.id, "hello ada"]);
  assert.match(lines.join("\n"), new RegExp(`info kathikon: job ${job.id} \\(mail.greet\\) done in \\d+\\.\\d\\d s`));
  assert.deepEqual(["SIGTERM", "SIGINT", "SIGHUP"].map((name) => process.listenerCount(name)), signals);
});

test("listeners hear of errors that no handler foresaw, and what they throw harms nothing", async (t) => {
  const {worker, lines} = working(t);
  const failed = [];
  worker.handle("means.it", () => Promise.reject(new Discard("no such user"))).handle("breaks", () => Promise.reject(new RangeError("page 7")));
  worker.on("failed", (job, error) => {
    failed.push([job.worker, error.name, error.message]);
    throw new Error("the listener's own");
  });
  worker.start();
  for (const name of ["means.it", "breaks"]) await assert.rejects((await client.enqueue(name, {}, once1)).result(soon), JobFailed);
  assert.deepEqual(failed, [["breaks", "RangeError", "page 7"]]);
  assert.match(lines.join("\n"), /error kathikon: a "failed" listener failed: Error: the listener's own/);
});

test("a transaction sees that a job fails, and its own failure counts", async (t) => {
  const said = [];
  const transaction = async (job, next) => {
    try {
      await next();
    } catch (error) {
      said.push(`rolled back: ${error.message}`);
      return; // as a library may do that rolls back by itself
    }
    if (job.worker === "late") throw new Error("no commit");
    said.push("committed");
  };
  const {worker} = working(t, {transaction});
  worker.handle("good", () => 1).handle("bad", () => Promise.reject(new Error("in the middle"))).handle("late", () => 1);
  worker.handle("odd", () => new Date()).start();
  assert.equal(await (await client.enqueue("good", {}, once1)).result(soon), 1);
  for (const [name, reason] of [["bad", /in the middle/], ["late", /no commit/], ["odd", /is not JSON serializable/]]) {
    await assert.rejects((await client.enqueue(name, {}, once1)).result(soon), reason);
  }
  assert.deepEqual(said.slice(0, 2), ["committed", "rolled back: in the middle"]);
  assert.match(said[2], /rolled back: .*is not JSON serializable/);
});

test("a handler says how long its failed jobs wait", async (t) => {
  const {worker} = working(t);
  const fails = () => Promise.reject(new Error("busy"));
  worker.handle("list", fails, {backoffMs: [3600000]}).handle("function", fails, {backoffMs: (attempt) => attempt * 7200000}).start();
  for (const [name, hours] of [["list", 1], ["function", 2]]) {
    const failed = once(worker, "failed");
    const {id} = await client.enqueue(name);
    await failed;
    let job;
    do job = await client.get(id);
    while (job.state !== "retryable");
    const waits = (job.available_at_ms - job.errors[0].at_ms) / 3600000;
    assert.ok(Math.abs(waits - hours) < 0.01, `${name}: ${waits} hours`);
  }
});

test("a worker inside a program may begin again", async (t) => {
  const {worker} = working(t);
  worker.handle("again", () => "done");
  for (let i = 0; i < 2; i++) {
    worker.start();
    assert.equal(await (await client.enqueue("again")).result(soon), "done");
    await worker.end();
  }
  assert.deepEqual((await client.request("GET", "/v1/sessions")).sessions, []);
});

test("a wait can be given up", async () => {
  const job = await client.enqueue("nobody", {}, {queue: "nobody"});
  const giving = new AbortController();
  const wait = job.result({...soon, signal: giving.signal});
  giving.abort(new Error("the visitor has left"));
  await assert.rejects(wait, /the visitor has left/);
});
