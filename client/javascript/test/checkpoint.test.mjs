// Tests steps, checkpoints and the options for groups and expiry, without a cluster.
import assert from "node:assert/strict";
import {test} from "node:test";
import {inspect} from "node:util";
import {setImmediate} from "node:timers/promises";
import {Client, Snooze, defineJob} from "kathikon";
import {recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {clientOf, fakeNode} from "./fake_node.mjs";
import {laterBody} from "../lib/producer/job.js";
import {Lease} from "../lib/handler/attempt.js";
import {callHandler} from "../lib/worker/slots.js";

// Returns a running job whose node responds with `respond(request)`, and that node's requests.
async function attemptOf(t, respond) {
  const node = await fakeNode(t, respond);
  const lease = new Lease({id: "a", token: "7"}, {client: clientOf(t, [node]), log: () => undefined});
  return {lease, job: lease.toAttempt(), requests: node.requests};
}

test("options for groups and expiry become the API's fields", () => {
  const options = {group: "acme", groupLimit: "2", groupOrdered: false, groupRate: {count: 5, periodMs: 1000}, expiresInMs: 0.6, expiresAt: new Date(7)};
  assert.deepEqual(laterBody({worker: "w", ...options}), {
    worker: "w", args: {}, group: "acme", group_limit: 2, group_ordered: false, group_rate_count: 5, group_rate_period_ms: 1000, expires_in_ms: 1, expires_at_ms: 7,
  });
  assert.deepEqual(laterBody({worker: "w", group: null, groupRate: null}), {worker: "w", args: {}});
  const invalid = [[{group: 7}, /must be a string/], [{groupRate: [5, 1]}, /such as {count/], [{groupRate: {count: 5, period: 1}}, /"periodMs"\?/], [{expiresIn: 5}, /"expiresInMs"\?/]];
  for (const [given, why] of invalid) assert.throws(() => defineJob("w", given), why);
});

test("a 404 from a proxy is retried, and does not end the lease", async (t) => {
  let count = 0;
  const {job} = await attemptOf(t, () => (++count % 2 ? [404, {type: "about:blank", detail: "no job has that id"}] : [200, {}]));
  assert.deepEqual([await job.step("charge", () => 1), count, job.signal.aborted], [1, 4, false]);
});

test("concurrent steps keep each other's results, and every save has a new number", async (t) => {
  const {job, requests} = await attemptOf(t, ({body}) => (body.number === 1 ? [400, {}] : [200, {checkpoint: {saved: {n: 1}}}]));
  await assert.rejects(job.step("date", () => 1), {name: "Invalid"});
  const steps = [job.step("saved", assert.fail), job.step("date", () => new Date(0)), job.step("__proto__", async () => undefined)];
  const [saved, ...results] = await Promise.all(steps);
  assert.deepEqual([saved, results], [{n: 1}, ["1970-01-01T00:00:00.000Z", null]]);
  saved.n = 2; // the handler's copy
  assert.deepEqual(await job.loadCheckpoint(), {saved: {n: 1}, date: results[0], ["__proto__"]: null});
  assert.deepEqual(requests.map(({body}) => body.number), [undefined, 1, 2, 3]);
  assert.deepEqual(requests[3].body.checkpoint, await job.loadCheckpoint());
  for (const name of ["saved", "date"]) await assert.rejects(job.step(name, assert.fail), /already used in this attempt/);
});

test("a step's Set or Response can be ignored, logged and passed on, but throws when it is used", async (t) => {
  const {job} = await attemptOf(t);
  class Row {}
  const values = [new Response("sent"), {ids: new Set([1]), late: Promise.resolve()}, Object.assign(new Row(), {id: 1}), new Row(), [], new URL("http://a/")];
  const wanted = [{kathikon_unsaved: "Response"}, {ids: {kathikon_unsaved: "Set"}, late: {kathikon_unsaved: "Promise"}}, {id: 1}, {}, [], "http://a/"];
  const results = await Promise.all(values.map((value, at) => job.step(`${at}`, () => value)));
  assert.deepEqual(results, wanted);
  assert.deepEqual(await job.loadCheckpoint(), {...wanted});
  const [response, {ids, late}] = results;
  for (const use of [() => response?.ok, () => ids.size, () => ids.has(1), () => Array.from(ids)]) assert.throws(use, /a step cannot save this (Response|Set);/);
  assert.throws(() => new Set(ids), TypeError);
  assert.match(inspect([ids, await late]), /Set.*Promise/);
  await job.saveCheckpoint(results);
});

test("a checkpoint must be JSON of limited size, and an object if it holds steps", async (t) => {
  const {job, requests} = await attemptOf(t);
  await assert.rejects(job.saveCheckpoint(new Date()), /the checkpoint is not JSON serializable/);
  await assert.rejects(job.saveCheckpoint("x".repeat(32767)), /32769 bytes, and the limit is 32768/);
  await job.saveCheckpoint([1]);
  await assert.rejects(job.step("charge", assert.fail), /not a JSON object/);
  await job.saveCheckpoint(null);
  assert.deepEqual([await job.loadCheckpoint(), requests[1].body], [undefined, {token: "7", number: 2}]);
});

test("a lost lease stops the handler", async (t) => {
  for (const problem of [[409, {type: "urn:kathikon:fenced"}], [404, {type: "urn:kathikon:not_found"}]]) {
    const {job} = await attemptOf(t, ({method}) => (method === "PUT" ? problem : [200, {}]));
    for (const does of [() => 1, assert.fail]) await assert.rejects(job.step("charge", does), (error) => error === job.signal.reason && error.message === "lost");
  }
});

test("only cleanup steps run after a cancellation, while the lease holds", async (t) => {
  const {lease, job} = await attemptOf(t);
  lease.stop("cancelled");
  assert.ok(job.signal.aborted);
  await assert.rejects(job.step("publish", assert.fail), {name: "Stopped"});
  assert.equal(await job.step("refund", () => 1, {cleanup: true}), 1);
  lease.presumeLost();
  await assert.rejects(job.step("too late", assert.fail, {cleanup: true}), {name: "Stopped"});
});

test("a hook's next call gets the arguments with the hook's changes, but without the handler's", async (t) => {
  const {job} = await attemptOf(t);
  const [args, calls] = [{ids: [1, 2], rows: []}, []];
  const around = async (attempt, next) => {
    for (args.tenant of "ab") await next();
  };
  const handler = (given) => {
    calls.push(structuredClone(given));
    given.count = given.rows.push(given.ids.shift());
  };
  await callHandler(new Worker({around}), {handler}, args, job);
  assert.deepEqual(calls, [..."ab"].map((tenant) => ({ids: [1, 2], rows: [], tenant})));
});

test("a loop that catches an interrupted step's error starts no further step", async (t) => {
  const {lease, job} = await attemptOf(t);
  const started = [];
  for (const name of "abc") await job.step(name, () => started.push(name) && Promise.reject(lease.stop("cancelled"))).catch(String);
  assert.deepEqual(started, ["a"]);
});

test("a hook's next call cannot start a step that is still running", async (t) => {
  const {lease, job} = await attemptOf(t);
  await job.step("charge", async () => {
    lease.checkpoint.forgetFinishedNames();
    await assert.rejects(job.step("charge", assert.fail), /already used/);
  });
});

test("a stop leaves unsaved only the steps whose own work it could reach", async (t) => {
  const {lease, job} = await attemptOf(t, () => [200, {jobs: [], cursor: null}]);
  const {signal} = job;
  signal.throwIfAborted();
  const derived = AbortSignal.any([AbortSignal.any([signal])]);
  const uses = {
    deaf: () => undefined,
    upstream: () => job.before(),
    property: () => job.signal,
    listener: () => setImmediate(null, {signal}),
    poll: () => signal.aborted,
    derived: () => AbortSignal.any([signal]),
    derivedEarlier: () => setImmediate(null, {signal: derived}),
    nested: () => job.step("inner", () => signal.throwIfAborted()),
  };
  let begun = 0, go;
  const gate = new Promise((resolve) => (go = resolve));
  const results = await Promise.all(Object.entries(uses).map(([name, use]) => job.step(name, async () => {
    await use();
    if (++begun === Object.keys(uses).length) go(lease.stop("cancelled"));
    return gate.then(() => name);
  })));
  assert.deepEqual(results, Object.keys(uses));
  await job.step("refund", () => signal.reason.message, {cleanup: true});
  assert.deepEqual(await job.loadCheckpoint(), {deaf: "deaf", upstream: "upstream", inner: null, refund: "cancelled"});
});

test("a stop decides the outcome only if it has reached the handler before the handler returned", async (t) => {
  const verbOf = async (handler, hooks) => {
    const {lease, job} = await attemptOf(t);
    const stop = () => void lease.stop("shutdown");
    return (await callHandler(new Worker(hooks && hooks(stop)), {handler: () => handler(job, stop)}, {}, job)).outcome[0];
  };
  assert.equal(await verbOf((job, stop) => stop() || job.stopping), "complete");
  assert.equal(await verbOf((job, stop) => job.signal && stop()), "release");
  assert.equal(await verbOf((job, stop) => stop() || job.step("late", assert.fail).catch(String)), "release");
  assert.equal(await verbOf((job) => job.signal.aborted, (stop) => ({transaction: (job, next) => next().then(stop)})), "complete");
});

test("a step that ignores the signal is saved, even if its own code causes the stop", async (t) => {
  const {lease, job} = await attemptOf(t);
  job.signal.throwIfAborted();
  await job.step("charge", () => lease.stop("cancelled") && "paid");
  assert.deepEqual(await job.loadCheckpoint(), {charge: "paid"});
});

test("a hook that omits return neither repeats a successful job nor hides a failure", async (t) => {
  for (const name of ["around", "transaction"]) {
    const run = async (hook, handler) => (await callHandler(new Worker({[name]: hook}), {handler}, {}, (await attemptOf(t)).job)).outcome;
    assert.deepEqual(await run((job, next) => void next(), () => setImmediate(7)), ["complete", {result: 7}]);
    assert.match((await run((job, next) => void next(), () => setImmediate().then(() => assert.fail("declined"))))[1].reason, /declined/);
    let calls = 0, late;
    assert.deepEqual(await run((job, next) => void next().catch(next), () => setImmediate().then(() => calls++ || assert.fail())), ["complete", {result: 1}]);
    assert.match((await run((job, next) => void (late = next), assert.fail))[1].reason, /did not call next/);
    await assert.rejects(late(), /after it had returned/);
  }
});

test("a save in a transaction follows the commit, and a snooze that would lose it forever is final", async (t) => {
  const run = async (options, error, stopping = false) => {
    const {lease, job, requests} = await attemptOf(t);
    lease.pool.stopping = stopping;
    const handler = () => job.saveCheckpoint(1, options).then(() => error && Promise.reject(error));
    const end = await callHandler(new Worker({transaction: (attempt, next) => next()}), {handler}, {}, job);
    const [verb, {reason, permanent}] = {...end, ...lease.judge(end)}.outcome;
    return [permanent ? /external/.exec(reason)[0] : verb, requests.length];
  };
  assert.deepEqual([await run(), await run({}, new Error())], [["complete", 1], ["fail", 0]]);
  const snooze = new Snooze(1);
  assert.deepEqual([await run({}, snooze), await run({}, snooze, true)], [["external", 0], ["snooze", 0]]);
  assert.deepEqual([await run({external: true}, snooze), await run({external: false}, snooze)], [["snooze", 1], ["snooze", 0]]);
});

test("steps see a save that waits for the commit, and an external step neither commits nor loses to it", async (t) => {
  const {lease, job, requests} = await attemptOf(t, () => [200, {checkpoint: {old: 1}}]);
  await lease.transaction.run(lease, (next) => next(), async () => {
    await job.saveCheckpoint({page: 2});
    assert.equal(await job.step("old", () => 3, {external: true}), 3);
  });
  assert.deepEqual(requests.map(({body}) => body.checkpoint).filter(Boolean), [{old: 3}, {page: 2, old: 3}]);
});

test("after a transaction, the checkpoint has only what was committed", async (t) => {
  for (const [error, expected] of [[null, {page: 2, row: 3}], [new Error("deadlock"), {page: 1}]]) {
    const {lease, job} = await attemptOf(t, () => [200, {checkpoint: {page: 1}}]);
    await lease.transaction.run(lease, (next) => next(), async () => {
      await job.saveCheckpoint({page: 2});
      await job.step("row", () => 3);
      if (error) throw error;
    }).catch(String);
    assert.deepEqual(await job.loadCheckpoint(), expected);
  }
});

test("middleware can copy a running job or replace its signal", () => {
  const lease = new Lease({id: "a", token: "7"}, {stopping: true});
  const job = lease.toAttempt();
  lease.stop("cancelled");
  const copy = {...job};
  assert.deepEqual([copy.signal.reason.message, copy.stopping], ["cancelled", true]);
  job.signal = new AbortController().signal;
  assert.ok(!job.signal.aborted);
});

test("recorded() keeps the options, and keeps steps until the job completes", async () => {
  const calls = [];
  const post = defineJob("post", {groupOrdered: true});
  const worker = new Worker().handle(post, async (args, job) => {
    await job.step("charge", () => calls.push(`charge ${job.group}`));
    await job.step("mail", () => assert.ok(calls.push("mail") > 2, "no mail server"));
  });
  await recorded(async (jobs) => {
    await new Client().enqueue(post, {}, {group: "acme", expiresInMs: 5});
    assert.deepEqual([jobs[0].groupOrdered, jobs[0].expiresInMs], [true, 5]);
    await assert.rejects(jobs.run(worker), /no mail server/);
    await jobs.run(worker);
    await jobs.run(worker);
  });
  assert.deepEqual(calls, ["charge acme", "mail", "mail", "charge acme", "mail"]);
});
