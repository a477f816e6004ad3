// Tests how a worker's pool handles unexpected responses, without a cluster.
import assert from "node:assert/strict";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Invalid, OutcomeUnknown} from "kathikon";
import {now} from "../lib/base/clock.js";
import {Pool} from "../lib/worker/pool.js";
import {WatchedSession, stoppingMs} from "../lib/watchdog/watched_session.js";

const ignore = () => undefined;
const poolOf = (options) => new Pool({queues: ["q"], tasks: new Map(), ended: ignore, log: ignore, opened: ignore, tell: ignore, ...options});

// Runs a pool whose claims get these answers in turn, until none are left. A leading number sets the concurrency.
async function claims(...answers) {
  const concurrency = typeof answers[0] === "number" ? answers.shift() : 2;
  const sent = [];
  const call = async (method, path, body, {inspect, query} = {}) => {
    if (method === "PUT") return {number: 1};
    sent.push([path, body, query]);
    if (path !== "/v1/jobs/claim") return {};
    const answer = answers.shift();
    if (answers.length === 0) pool.over = true;
    if (answer instanceof Error) throw answer;
    inspect(answer, 1, 0);
    return answer;
  };
  const client = {transport: {call, settings: {nodes: [{}]}}};
  const does = () => ({run: async () => ({outcome: ["complete", {}]}), timeLimitMs: Infinity});
  const pool = poolOf({client, name: "", concurrency, does});
  await pool.run();
  return sent;
}

test("a claim keeps its number and its count until it is answered", async () => {
  const job = {id: "a", token: "1", worker: "w", lease_ms: 30000, attempt: 1};
  const sent = await claims(new OutcomeUnknown("cut"), {jobs: [job]}, {jobs: []});
  const asked = sent.filter(([path]) => path === "/v1/jobs/claim").map(([, {number, count}]) => [number, count]);
  assert.deepEqual(asked.slice(0, 2), [[1, 2], [1, 2]]);
  assert.equal(asked[2][0], 2);
});

test("an undecodable claim is repeated with text payloads, and closed if that fails too", async () => {
  const sent = await claims(1, new SyntaxError("Unexpected token"), new SyntaxError("Unexpected token"), {jobs: []});
  assert.deepEqual(sent.map(([, {number}, {payloads}]) => [number, payloads]), [[1, undefined], [1, "text"], [2, undefined]]);
});

test("a failure's reason has the handler's stack frames, but not the package's", async () => {
  const pool = poolOf({client: {transport: {}}, concurrency: 1, does: () => ({run: async () => assert.fail("declined"), timeLimitMs: Infinity})});
  let reason;
  pool.reporter.report = async (id, token, outcome) => ({reason} = outcome[1]);
  await pool.slots.run(pool.hold({id: "a", token: "1", worker: "w", lease_ms: 300000}, now()));
  assert.match(reason, /pool\.test\.mjs/);
  assert.doesNotMatch(reason, /slots\.js/);
});

test("a refusal at the start ends it at once", async () => {
  await assert.rejects(claims(new Invalid("no such queue"), {jobs: []}), /no such queue/);
});

test("a claim asks for at most 1,000 jobs", async () => {
  assert.equal((await claims(2000, {jobs: []}))[0][1].count, 1000);
});

test("a rejected report never discards a job", async () => {
  const sent = [];
  const call = async (method, path, body) => (sent.push([path, body]) % 2 === 1 ? Promise.reject(new Invalid("too deep")) : {});
  const pool = poolOf({client: {transport: {call, settings: {nodes: []}}}});
  await pool.reporter.report("a", "1", ["complete", {result: 1}]);
  await pool.reporter.report("a", "1", ["snooze", {delay_ms: 1}]);
  assert.deepEqual(sent[1], ["/v1/jobs/a/complete", {token: "1", result: {kathikon_dropped_result: "the cluster rejected the result: too deep"}}]);
  assert.deepEqual(sent[3], ["/v1/jobs/a/fail", {token: "1", reason: "the cluster rejected the outcome: too deep"}]);
  await pool.reporter.report("a", "1", ["complete", {result: sent[1][1].result}]);
  assert.deepEqual(sent[5], ["/v1/jobs/a/complete", {token: "1"}]);
});

test("a stopped handler's job is released only after its pending save", async () => {
  const events = [];
  const call = async (method) => {
    await setImmediate();
    events.push(method);
  };
  const run = async (args, job) => {
    job.saveCheckpoint(1); // a handler module's save continues after its thread has been terminated
    return {outcome: ["release", {}]};
  };
  const client = {transport: {call, settings: {nodes: []}}};
  const pool = poolOf({client, concurrency: 1, does: () => ({run, timeLimitMs: Infinity})});
  pool.reporter.report = async (id, token, [verb]) => events.push(verb);
  await pool.slots.run(pool.hold({id: "a", token: "1", worker: "w", lease_ms: 300000}, now()));
  assert.deepEqual(events, ["PUT", "release"]);
});

// Runs a job past its time limit. Returns once its slot is free, with the reported reasons and a function that ends the handler.
async function overdue() {
  const reasons = [];
  let end;
  const run = () => new Promise((resolve) => (end = () => resolve({outcome: ["complete", {}]})));
  const pool = poolOf({client: {transport: {settings: {nodes: []}}}, concurrency: 1, does: () => ({run, timeLimitMs: 1})});
  pool.reporter.report = async (id, token, [, {reason}]) => reasons.push(reason);
  const done = pool.slots.run(pool.hold({id: "a", token: "1", worker: "w", lease_ms: 300000}, now()));
  await pool.until(() => pool.slots.free === 1);
  await setImmediate();
  assert.deepEqual([reasons, pool.leases.held.size], [[], 1]);
  return {pool, reasons, done, end};
}

test("after a time limit, the slot is free, and the attempt fails when the handler or the grace period ends", async () => {
  for (const close of [({end}) => end(), ({pool}) => pool.end(0, () => false)]) {
    const run = await overdue();
    await Promise.all([close(run), run.done]);
    assert.deepEqual(run.reasons, ["time limit"]);
  }
});

test("the worker logs a time limit that the watchdog has enforced", () => {
  const lines = [];
  const transport = {call: async () => ({})};
  const pool = poolOf({client: {transport}, concurrency: 1, log: (text) => lines.push(text)});
  const watched = new WatchedSession(transport, (fields) => pool.onWatchdogMessage(fields), () => time);
  let time = stoppingMs;
  Object.assign(watched, {beatAt: Infinity}).receive({limit: {id: "a", token: "1", at: 0}});
  watched.tick();
  assert.deepEqual(lines, []);
  time += 1000;
  watched.tick();
  assert.match(lines.join(), /job a: its time limit passed while the event loop was blocked/);
});

for (const isRenewed of [true, false]) {
  test(`an overdue lease ${isRenewed ? "lasts if the watchdog has renewed it" : "ends if the watchdog does not answer"}`, async () => {
    const leaseMs = 3600000;
    const verbs = [];
    const tell = ({echo}) => echo && isRenewed && setImmediate().then(() => {
      pool.onWatchdogMessage({id: "s", sent: now(), jobs: [{token: "1"}, {token: "2"}]});
      pool.onWatchdogMessage({echo});
    });
    const does = () => ({run: async () => ({outcome: ["complete", {}]}), timeLimitMs: Infinity});
    const pool = Object.assign(poolOf({client: {transport: {settings: {nodes: []}}}, concurrency: 2, tell, does}), {session: "s"});
    pool.reporter.report = async (id, token, [verb]) => verbs.push(verb);
    const [running, unstarted] = ["1", "2"].map((token) => pool.hold({id: token, token, worker: "w", lease_ms: leaseMs}, now() - 2 * leaseMs));
    await Promise.all([pool._check(), pool.slots.run(unstarted)]);
    assert.deepEqual([running.signal.aborted, verbs, pool.slots.free], [!isRenewed, [isRenewed ? "complete" : "release"], 2]);
  });
}

test("a stray exception fails a handler after 10 seconds, and aborts its signal only then", async (t) => {
  const timers = t.mock.method(globalThis, "setTimeout");
  for (const finishes of [true, false]) {
    let end;
    const run = (args, {signal}) => new Promise((resolve) => signal.addEventListener("abort", (end = () => resolve({outcome: ["complete", {}]}))));
    const pool = poolOf({client: {transport: {}}, concurrency: 1, does: () => ({run, timeLimitMs: Infinity})});
    const report = t.mock.method(pool.reporter, "report", async () => ({}));
    const held = pool.hold({id: "a", token: "1", worker: "w", lease_ms: 300000}, now());
    const done = pool.slots.run(held);
    held.onUncaught(new Error("stray"));
    const [expire, ms, ...given] = timers.mock.calls.at(-1).arguments;
    assert.deepEqual([ms, held.signal.aborted], [10000, false]);
    await Promise.all([finishes ? end() : expire(...given), done]);
    const [verb, {reason}] = report.mock.calls[0].arguments[2];
    assert.deepEqual([verb, reason?.split("\n")[0], held.signal.reason?.message], finishes ? ["complete", undefined, undefined] : ["fail", "Error: stray", "uncaught exception"]);
  }
});
