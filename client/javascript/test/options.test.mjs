// Tests the options of an embedded worker against a real node.
import assert from "node:assert/strict";
import {AsyncLocalStorage} from "node:async_hooks";
import {Buffer} from "node:buffer";
import {once} from "node:events";
import process from "node:process";
import {after, before, test} from "node:test";
import {Client, Conflict, Discard, JobFailed, defineJob, newJob} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import steps from "./steps.mjs";
import {Lease} from "../lib/handler/attempt.js";
import {shared} from "../lib/base/shared.js";

const factor = Number(process.env.KTH_TIME_FACTOR || 1);
const soon = {timeoutMs: 30000 * factor};
const once1 = {maxAttempts: 1};
const client = new Client(); // made before the node is there, which turns it
let there;

// A worker gives up on closing its session after a second, which is too soon on a busy machine.
const {transport} = client;
const send = transport.call.bind(transport);
transport.call = (method, path, body, options) => send(method, path, body, method === "DELETE" ? {...options, ...soon} : options);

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
  for (const [name, reason] of [["bad", /in the middle/], ["late", /no commit/]]) {
    await assert.rejects((await client.enqueue(name, {}, once1)).result(soon), reason);
  }
  await (await client.enqueue("odd", {}, once1)).wait(soon);
  assert.deepEqual(said, ["committed", "rolled back: in the middle", "committed"]);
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

test("a logger, a backoff function and a listener that fail do not change a job's outcome", async (t) => {
  const printed = t.mock.method(console, "error", () => undefined);
  const {worker} = working(t, {log: () => assert.fail("no log")});
  worker.on("failed", () => Promise.reject(new Error("no listener")));
  worker.handle("hooks", () => Promise.reject(new Error("the real reason")), {backoffMs: () => assert.fail("no backoff")});
  worker.handle("fine", () => 1).start();
  await assert.rejects((await client.enqueue("hooks", {}, once1)).result(soon), /the real reason/);
  assert.equal(await (await client.enqueue("fine")).result(soon), 1);
  const text = printed.mock.calls.map((call) => call.arguments[0]).join("\n");
  for (const line of [/backoffMs failed.*no backoff/, /attempt 1 of 1, discarded/, /listener failed: Error: no listener/]) assert.match(text, line);
});

const idle = {worker: "nobody", queue: "nobody"};
const stored = (batch) => client.request("GET", `/v1/batches/${batch.id}`);

test("a batch with a key is filled only once", async () => {
  const options = {key: "payroll ü", then: idle};
  const outcomes = [];
  const fill = (stops) => async (batch) => {
    outcomes.push((await batch.enqueue(newJob("nobody", {}, idle))).outcome);
    await batch.batch({}, (inner) => inner.enqueue(idle));
    if (stops) throw new Error("killed");
    outcomes.push((await batch.enqueueMany([idle, idle])).new);
  };
  await assert.rejects(client.batch(options, fill(true)), /killed/);
  const [first, second] = [await client.batch(options, fill(false)), await client.batch(options, fill(false))];
  assert.deepEqual(outcomes, ["new", "exists", 2, "exists", 0]);
  const {state, members, job_id: callbackId} = await stored(first);
  assert.deepEqual([second.id, second.callbackId, state, members], [first.id, callbackId, "closed", 4]);
  assert.equal((await client.enqueue({...idle, batch: first.id, key: `batch:${first.id}:0`})).outcome, "exists");
  await first.cancel();
  await assert.rejects(client.batch(options), /was cancelled/);
  const byHeader = await client.transport.call("POST", "/v1/batches", {}, {headers: {"Idempotency-Key": "plain"}});
  assert.equal((await client.batch({key: "plain"})).id, byHeader.id);
});

test("a member of a keyed batch can be sent twice, and can be a dependency", async () => {
  const first = newJob("nobody", {}, idle);
  const batch = await client.batch({key: "dependencies"});
  const {id} = await batch.enqueue(first);
  const second = await batch.enqueue({...idle, after: [first]});
  assert.deepEqual((await client.get(second.id)).after, [id]);
  const again = await batch.enqueue(first);
  assert.deepEqual([again.id, again.outcome, (await stored(batch)).members], [id, "exists", 2]);
});

test("a closed batch accepts only its own jobs", async () => {
  const repeated = {...idle, unique: "repeated"};
  const fill = () => client.batch({key: "short"}, (open) => open.enqueueMany([{...idle}, {...repeated}, {...repeated}]));
  const batch = await fill().then(fill);
  assert.equal((await client.getBatch(batch.id)).members, 2);
  await assert.rejects(batch.enqueue({...idle}), /was closed without job/);
  await assert.rejects(batch.enqueueMany([{...idle, unique: "another"}]), {name: "Conflict"});
});

test("a store that a job enters does not reach the other jobs of its claim", async (t) => {
  const tenant = new AsyncLocalStorage();
  const {worker} = working(t, {concurrency: 2});
  worker.handle("tenant", ({name}) => {
    const previous = tenant.getStore();
    tenant.enterWith(name);
    return previous;
  });
  const jobs = await Promise.all(["acme", "globex"].map((name) => client.enqueue("tenant", {name}, once1)));
  tenant.run("the application", () => worker.start());
  for (const job of jobs) assert.equal(await job.result(soon), "the application");
});

test("a duplicate in a batch waits for the holder, or is an error on request", async () => {
  const job = {...idle, unique: "held"};
  const holder = await client.enqueue(job);
  const member = await (await client.batch({})).enqueue(job);
  assert.deepEqual([member.outcome, member.id === holder.id, (await client.get(member.id)).state], ["duplicate", false, "scheduled"]);
  for (const fill of [(batch) => batch.enqueue(job), (batch) => batch.enqueueMany([job])]) {
    await assert.rejects(client.batch({duplicates: "error"}, fill), (error) => error instanceof Conflict && error.holder === holder.id);
  }
});

test("a member adds to its closed batch from a function, a thread and a process", async (t) => {
  const {worker} = working(t);
  const url = new URL("./grows.mjs", import.meta.url);
  worker.handle("function grows", (await import(url)).default).handle("thread grows", url).handle("process grows", url, {process: true});
  worker.handle("leaf", () => 1).handle("broken", () => Promise.reject(new Discard()));
  const names = ["function grows", "thread grows", "process grows", "broken"];
  const batch = await client.batch({need: 12}, (open) => open.enqueueMany(names.map((name) => ({worker: name, ...once1}))));
  worker.start();
  const {state, members, completed} = await batch.wait(soon);
  assert.deepEqual([state, members, completed], ["succeeded", 13, 12]);
});

test("a member adds to its closed batch in bulk, and only while it has its lease", async (t) => {
  const queue = "bulk-members";
  const batch = await client.batch({}, (open) => open.enqueue("w", {}, {queue}));
  const {jobs: [claimed]} = await client.request("POST", "/v1/jobs/claim", {queues: [queue], lease_ms: 3600000});
  const asMember = (does) => shared.attempts.run(new Lease(claimed, {client}), does);
  const members = (count, options) => Array.from({length: count}, () => newJob("leaf", {}, {queue: "bulk-leaves", batch: batch.id, ...options}));
  const isClosed = (error) => error instanceof Conflict && /the batch is closed/.test(error.message);
  const jobs = members(2000);
  const {mock} = t.mock.method(transport, "call");
  assert.equal((await asMember(() => client.enqueueMany(jobs))).new, 2000);
  assert.equal(mock.callCount(), 2);
  assert.equal((await asMember(() => client.enqueueMany(jobs))).exists, 2000);

  t.mock.method(process, "emitWarning", () => undefined);
  const [holder, duplicate] = members(2, {unique: "bulk-members"});
  const mixed = await asMember(() => client.enqueueMany([holder, newJob("leaf", {}, {queue: "bulk-leaves"}), duplicate]));
  assert.deepEqual([mixed.new, [...mixed.duplicates]], [2, [[duplicate.id, holder.id]]]);

  const other = await client.batch({}, (open) => open.enqueueMany(members(1, {batch: null})));
  await assert.rejects(asMember(() => client.enqueueMany(members(1, {batch: other.id}))), isClosed);
  await assert.rejects(client.enqueueMany(members(1)), isClosed);
  await client.request("POST", `/v1/jobs/${claimed.id}/release`, {token: claimed.token});
  await assert.rejects(asMember(() => client.enqueueMany(members(1))), isClosed);
  assert.equal((await client.request("GET", `/v1/batches/${batch.id}`)).members, 2002);
});

test("the rule for settings does not apply to stored arguments, and a handler gets JSON that was stored as UTF-16", async (t) => {
  const wide = (text) => Buffer.from(`\ufeff${text}`, "utf16le");
  const [json, value] = ['{"to":"“Zoë” 😀"}\r\n', {to: "“Zoë” 😀"}];
  const unchanged = [wide("no JSON"), wide(json).subarray(2), wide(json).subarray(0, -1), Buffer.from([0, 255]), " 'a' ", "“a”\u200b", "\ufeffa"];
  const cases = [
    ...[wide(json), wide(json).swap16(), `\ufeff${json}`, `\u00a0${json}`].map((bytes) => [bytes, value]),
    ...unchanged.map((bytes) => [bytes, bytes]),
  ];
  const received = new Map();
  const {worker} = working(t, {queues: ["stored"]});
  worker.handle("stored", (args, job) => void received.set(job.id, args)).start();
  for (const [bytes, wanted] of cases) {
    const {id} = await client.request("POST", "/v1/jobs", {worker: "stored", queue: "stored", args_base64: Buffer.from(bytes).toString("base64")});
    await client.result(id, soon);
    assert.deepEqual(received.get(id), wanted);
  }
});

test("a handler module's causes, stray errors and unusable results are reported", async (t) => {
  const {worker, lines} = working(t, {concurrency: 1});
  const url = new URL("./unruly.mjs", import.meta.url);
  worker.handle("thread", url).handle("process", url, {process: true}).start();
  for (const name of ["thread", "process"]) {
    const result = async (how) => (await client.enqueue(name, {how}, once1)).result(soon);
    await assert.rejects(result("cause"), /Error: outer[^]*Caused by: RangeError: inner/);
    await assert.rejects(result("stray"), /Error: stray/);
    await assert.rejects(result("function"), {name: "ResultDropped", message: /not JSON: it has a part that cannot be copied, such as a function$/});
    assert.equal(await result("message"), "after a message");
  }
  assert.equal(await (await client.enqueue("process", {how: "signals"}, once1)).result(soon), "survived");
  assert.equal(lines.filter((line) => line.includes("its result was dropped")).length, 2);
  for (const how of ["leave", "trigger"]) assert.equal(await (await client.enqueue("thread", {how}, once1)).result(soon), how);
  assert.match(lines.join("\n"), /after its attempt had ended: AssertionError: left behind/);
});

test("stopping a test's node stops the workers that use it", async () => {
  const other = await node();
  const worker = new Worker({log: () => undefined}).handle("w", () => 1).start();
  await other.stop();
  assert.equal(worker.engine, null);
});

test("steps survive a failed attempt, in a function, a thread and a process", async (t) => {
  const {worker} = working(t, {queues: ["steps"]});
  const module = new URL("./steps.mjs", import.meta.url);
  worker.handle("function", steps).handle("thread", module).handle("process", module, {process: true}).start();
  await Promise.all(["function", "thread", "process"].map(async (task) => {
    const job = await client.enqueue(task, {}, {queue: "steps", group: task});
    assert.deepEqual(await job.result(soon), {group: task, attempt: 2, checkpoint: {charge: {attempt: 1, at: "1970-01-01T00:00:00.000Z", reply: {kathikon_unsaved: "Response"}, ids: {kathikon_unsaved: "Set"}}, mail: 2}});
  }));
});

test("a handler module's job has its schedule and occurrence, in a thread and a process", async (t) => {
  const {worker} = working(t, {queues: ["due"]});
  const module = new URL("data:text/javascript,export default (args, job) => [job.schedule, job.occurrence instanceof Date].map(String)");
  worker.handle("thread", module).handle("process", module, {process: true}).start();
  for (const task of ["thread", "process"]) {
    assert.deepEqual(await (await client.enqueue(task, {}, {queue: "due"})).result(soon), ["undefined", "false"]);
    await client.schedule(task, "0 0 1 1 *", {worker: task, queue: "due"});
    const {id} = await client.request("POST", `/v1/schedules/${task}/run`);
    assert.deepEqual(await client.result(id, soon), [task, "true"]);
  }
});

test("a handler's process inherits the option that forbids eval(), and still runs", async (t) => {
  process.execArgv.push("--disallow-code-generation-from-strings");
  t.after(() => process.execArgv.pop());
  const {worker} = working(t, {queues: ["hardened"]});
  const module = new URL("data:text/javascript,export default () => { try { return eval('1'); } catch (error) { return error.name; } }");
  worker.handle("process", module, {process: true}).start();
  assert.equal(await (await client.enqueue("process", {}, {queue: "hardened", ...once1})).result(soon), "EvalError");
});

test("the cluster stores the options for groups and expiry, also in bulk and in schedules", async () => {
  const options = {queue: "nobody", group: "acme", groupLimit: 2, groupRate: {count: 5, periodMs: 1000}};
  const fields = {group: "acme", group_limit: 2, group_rate_count: 5, group_rate_period_ms: 1000};
  const expiresAt = new Date("2100-01-01T00:00Z");
  const jobs = [1, 2, 3].map(() => newJob("w", {}, {...options, expiresAt}));
  await Promise.all([client.enqueue(jobs[0]), client.enqueue(jobs[1]), client.enqueueMany([jobs[2]])]);
  for (const {id} of jobs) {
    const record = await client.get(id);
    assert.deepEqual(record, {...record, ...fields, expires_at_ms: expiresAt.getTime()});
  }
  await client.schedule("grouped", "0 6 29 2 *", {worker: "w", ...options, expiresInMs: 5000});
  const {job} = await client.request("GET", "/v1/schedules/grouped");
  assert.deepEqual(job, {...job, ...fields, expires_in_ms: 5000});
  await assert.rejects(client.enqueue("w", {}, {groupOrdered: true}), {name: "Invalid", message: /group/});
});
