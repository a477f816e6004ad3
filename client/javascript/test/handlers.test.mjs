// Tests several registrations of one task, against a real node.
import assert from "node:assert/strict";
import {after, before, test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {runInNewContext} from "node:vm";
import {defineJob} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {hangMs} from "./fake_node.mjs";

let server;
before(async () => (server = await node()));
after(() => server.stop());

const [email, sms] = ["email", "sms"].map((queue) => defineJob("send", {queue, maxAttempts: 1}));
const resultOf = async (task) => (await task.enqueue({})).result({timeoutMs: hangMs});
const returning = (value) => () => value;

test("a worker with two different handlers for a task does not start", async () => {
  for (const [one, other, task] of [[() => 1, () => 2, email], [returning(1), returning(2), sms], [new URL("file:///a.js"), new URL("file:///b.js"), email]]) {
    await assert.rejects(new Worker().handle(email, one).handle(task, other).run(), /task send has two different handlers/);
  }
});

test("start() throws for two wrapped handlers, but not for a module that is imported under two URLs", async (t) => {
  const wrapped = new Worker().handle(email, returning(1)).handle(email, returning(2));
  t.after(() => wrapped.stop());
  assert.throws(() => wrapped.start(), /task send has two different handlers/);
  const worker = new Worker({log: () => undefined});
  t.after(() => worker.end());
  for (const filename of ["file:///app/send.js", "file:///app/send.js?t=1/2", "/copy/send.js"]) {
    runInNewContext("worker.handle(email, () => 7)", {worker, email}, {filename});
  }
  worker.start();
  assert.equal(await resultOf(email), 7);
});

test("closures from one call are different handlers, unless they come from two copies of a module", async () => {
  const workers = [1, 2, 3].map(() => new Worker());
  for (const value of [1, 2]) workers[0].handle(email, () => value);
  const register = (worker, handler) => worker.handle(email, handler);
  register(workers[1], returning(1));
  register(workers[1], returning(2));
  for (const filename of ["/app/send.js", "/copy/send.js"]) runInNewContext("register(workers[2], () => 7)", {register, workers}, {filename});
  assert.deepEqual(workers.map(({handlers}) => handlers.conflict), ["send", "send", null]);
});

test("a module that is imported twice serves both of its queues with their options, and can be reloaded", async (t) => {
  const worker = new Worker({log: () => undefined});
  t.after(() => worker.end());
  for (let imports = 0; imports < 2; imports++) {
    const send = (args, job) => job.queue;
    worker.handle(email, send, {timeLimitMs: hangMs}).handle(sms, send);
    await setImmediate();
  }
  assert.deepEqual(["email", "sms"].map((queue) => worker.handlers.find("send", queue).timeLimitMs), [hangMs, Infinity]);
  worker.start();
  assert.deepEqual([await resultOf(email), await resultOf(sms)], ["email", "sms"]);
  worker.handle(email, () => "edited").handle(email, () => "edited again");
  assert.equal(await resultOf(email), "edited again");
  await worker.end();
  worker.handle(email, () => "restarted").start();
  assert.equal(await resultOf(email), "restarted");
});
