// Tests how the worker engine handles unexpected responses, without a cluster.
import assert from "node:assert/strict";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Invalid, OutcomeUnknown} from "kathikon";
import {Engine} from "./node_modules/kathikon/lib/engine.js";

// Runs an engine whose claims get these answers in turn, until none are left. A leading number sets the concurrency.
async function claims(t, ...answers) {
  const concurrency = typeof answers[0] === "number" ? answers.shift() : 2;
  const sent = [];
  const call = async (method, path, body, {inspect} = {}) => {
    if (method === "PUT") return {number: 1};
    if (path.endsWith("/heartbeat")) return {jobs: [{id: "a", token: "1"}, {id: "b", token: "2"}]};
    sent.push([path, body]);
    if (path === "/v1/jobs/release") inspect({jobs: [{}, {}]});
    if (path !== "/v1/jobs/claim") return {};
    const answer = answers.shift();
    if (answers.length === 0) engine.over = true;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const client = {transport: {call, settings: {nodes: [{}]}}};
  const does = () => ({run: async () => ({outcome: ["complete", {}]}), timeLimitMs: Infinity});
  const engine = new Engine({client, name: "", concurrency, does, ended: () => undefined, log: () => undefined});
  t.after(() => engine.keeper.end());
  await engine.run(["q"]);
  return sent;
}

test("a claim keeps its number and its count until it is answered", async (t) => {
  const job = {id: "a", token: "1", worker: "w", lease_ms: 30000, attempt: 1};
  const sent = await claims(t, new OutcomeUnknown("cut"), {jobs: [job]}, {jobs: []});
  const asked = sent.filter(([path]) => path === "/v1/jobs/claim").map(([, {number, count}]) => [number, count]);
  assert.deepEqual(asked.slice(0, 2), [[1, 2], [1, 2]]);
  assert.equal(asked[2][0], 2);
});

test("jobs that cannot be read go back, and come one by one", async (t) => {
  const sent = await claims(t, new SyntaxError("Unexpected token"), new SyntaxError("Unexpected token"), {jobs: []});
  const paths = sent.map(([path, {count}]) => (count ? `${path} ${count}` : path));
  assert.deepEqual(paths.slice(0, 3), ["/v1/jobs/claim 2", "/v1/jobs/release", "/v1/jobs/claim 1"]);
  assert.deepEqual(sent[3], ["/v1/jobs/a/snooze", {token: "1", delay_ms: 10007}]);
});

test("a refusal at the start ends it at once", async (t) => {
  await assert.rejects(claims(t, new Invalid("no such queue"), {jobs: []}), /no such queue/);
});

test("a claim asks for at most 1,000 jobs", async (t) => {
  assert.equal((await claims(t, 2000, {jobs: []}))[0][1].count, 1000);
});

test("a rejected report never discards a job", async () => {
  const sent = [];
  const call = async (method, path, body) => (sent.push([path, body]) % 2 === 1 ? Promise.reject(new Invalid("too deep")) : {});
  const engine = new Engine({client: {transport: {call, settings: {nodes: []}}}, log: () => undefined});
  engine.keeper.end();
  await engine.reporter.report("a", "1", ["complete", {result: 1}]);
  await engine.reporter.report("a", "1", ["snooze", {delay_ms: 1}]);
  assert.deepEqual(sent[1], ["/v1/jobs/a/complete", {token: "1"}]);
  assert.deepEqual(sent[3], ["/v1/jobs/a/fail", {token: "1", reason: "the cluster rejected the outcome: too deep"}]);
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
  const engine = new Engine({client, concurrency: 1, does: () => ({run, timeLimitMs: Infinity}), ended: () => undefined, log: () => undefined});
  engine.keeper.end();
  engine.reporter.report = async (id, token, [verb]) => events.push(verb);
  await engine._job(engine._hold({id: "a", token: "1", worker: "w", lease_ms: 300000}));
  assert.deepEqual(events, ["PUT", "release"]);
});
