// Tests that concurrent enqueues share requests, and that each caller keeps its own outcome.
import assert from "node:assert/strict";
import fs from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {test} from "node:test";
import {Full, Invalid, OutcomeUnknown, newJob} from "kathikon";
import {clientOf, fakeNode, never, until} from "./fake_node.mjs";
import {Coalescer} from "../lib/transport/coalescer.js";

const bulk = "/v1/jobs/enqueue";
const stored = ({id}) => ({id, state: "available", outcome: "new"});
const tasksOf = ({body}) => (body.jobs || [body]).map(({worker}) => worker);
const enqueueAll = (client, tasks) => Promise.all(tasks.map((task) => client.enqueue(task).catch((error) => error)));

// Returns a function that responds to both enqueue routes with `rowOf(job)`.
const byRow = (rowOf) => ({path, body}) => (path === bulk ? [207, {jobs: body.jobs.map(rowOf)}] : [rowOf(body).status || 201, rowOf(body)]);

test("concurrent enqueues share a request, and each gets its own outcome", async (t) => {
  const rows = {
    scoped: {id: "other", state: "scheduled", outcome: "exists"},
    duplicate: {type: "urn:kathikon:duplicate", status: 409, holder: "holder"},
    invalid: {status: 400, field: "queue", detail: "no such name"},
    full: {status: 507},
  };
  const node = await fakeNode(t, byRow((job) => rows[job.worker] || stored(job)));
  const client = clientOf(t, [node]);
  const [made, scoped, duplicate, invalid, full] = await enqueueAll(client, ["new", ...Object.keys(rows)]);
  assert.deepEqual([made.outcome, {...scoped}, duplicate.id, duplicate.outcome], ["new", rows.scoped, "holder", "duplicate"]);
  assert.ok(invalid instanceof Invalid && invalid.field === "queue" && full instanceof Full);
  await client.enqueue("alone");
  assert.deepEqual(node.requests.map(({path}) => path), [bulk, "/v1/jobs"]);
});

test("a shared request is bounded by rows and by size", async (t) => {
  const node = await fakeNode(t, byRow(stored));
  const client = clientOf(t, [node]);
  const sizes = () => node.requests.splice(0).map((request) => tasksOf(request).length).sort((a, b) => a - b);
  await enqueueAll(client, Array(600).fill("w"));
  assert.deepEqual(sizes(), [88, 256, 256]);
  await Promise.all([1, 2, 3].map(() => client.enqueue("w", "x".repeat(400000))));
  assert.deepEqual(sizes(), [1, 2]);
});

test("a large burst takes two requests, and a small one takes one", async (t) => {
  const node = await fakeNode(t, byRow(stored));
  for (const [calls, sizes] of [[63, [63]], [101, [50, 51]]]) {
    await enqueueAll(clientOf(t, [node]), Array(calls).fill("w"));
    assert.deepEqual(node.requests.splice(0).map((request) => tasksOf(request).length).sort(), sizes);
  }
});

test("only the rows without a final response go to the next node", async (t) => {
  const first = await fakeNode(t, byRow((job) => (Number(job.worker) ? {status: Number(job.worker)} : stored(job))));
  const second = await fakeNode(t, byRow(stored));
  const outcomes = await enqueueAll(clientOf(t, [first, second]), ["503", "new", "507", "504"]);
  assert.deepEqual(outcomes.map(({outcome, name}) => outcome || name), ["new", "new", "Full", "new"]);
  assert.deepEqual(second.requests.map(tasksOf), [["503", "504"]]);
});

test("if a shared request is rejected, each job is sent alone", async (t) => {
  const node = await fakeNode(t, ({path, body}) => (path === bulk ? [400, {}] : [201, stored(body)]));
  const client = clientOf(t, [node]);
  for (let i = 0; i < 2; i++) assert.deepEqual((await enqueueAll(client, ["a", "b"])).map(({outcome}) => outcome), ["new", "new"]);
  assert.equal(node.requests.filter(({path}) => path === bulk).length, 2);
});

test("after a timeout, each caller gets its own error or is spooled", async (t) => {
  const spool = fs.mkdtempSync(join(tmpdir(), "kathikon-"));
  t.after(() => fs.rmSync(spool, {recursive: true}));
  const jobs = [newJob("a"), newJob("b", {}, {batch: "1"}), newJob("c", {}, {batch: "1"})];
  const client = clientOf(t, [await fakeNode(t)], {spool});
  t.mock.method(client.transport, "call", () => Promise.reject(new OutcomeUnknown("timed out")));
  const [spooled, ...errors] = await enqueueAll(client, jobs);
  assert.deepEqual([spooled.outcome, fs.readdirSync(spool).length], ["spooled", 1]);
  assert.deepEqual(errors.map((error) => error instanceof OutcomeUnknown && error.job.id), [jobs[1].id, jobs[2].id]);
});

test("an aborted call returns at once, and neither harms nor outlives the others", async (t) => {
  let isAborted = false;
  const node = await fakeNode(t, (request) => (tasksOf(request).includes("hangs") ? never : until(() => isAborted).then(() => byRow(stored)(request))));
  const client = clientOf(t, [node]);
  const [early, late, last] = [1, 2, 3].map(() => new AbortController());
  const enqueue = (task, {signal} = {}) => client.enqueue(task, {}, {signal}).then(({outcome}) => outcome, (error) => error);
  const calls = [enqueue("early", early), enqueue("late", late), enqueue("kept")];
  early.abort("early");
  await until(() => node.requests.length > 0);
  late.abort("late");
  isAborted = (await calls[1]) === "late";
  assert.deepEqual([await Promise.all(calls), node.requests.map(tasksOf)], [["early", "late", "new"], [["late", "kept"]]]);
  const hanging = [enqueue("hangs", last), enqueue("hangs", last)];
  await until(() => node.requests.length > 1);
  last.abort("last");
  assert.deepEqual(await Promise.all(hanging), ["last", "last"]);
  await until(() => client.coalescer.flights === 0);
});

test("a retry of a shared request leaves out the aborted calls", async (t) => {
  const aborted = new AbortController();
  const first = await fakeNode(t, () => aborted.abort("aborted") || [503, {}]);
  const second = await fakeNode(t, byRow(stored));
  const client = clientOf(t, [first, second]);
  const [error, kept] = await Promise.all([client.enqueue("aborted", {}, {signal: aborted.signal}).catch((reason) => reason), client.enqueue("kept")]);
  assert.deepEqual([error, kept.outcome, second.requests.map(tasksOf)], ["aborted", "new", [["kept"]]]);
});

test("hanging requests do not hold up later calls", async (t) => {
  const node = await fakeNode(t, ({body}) => (body.worker === "hangs" ? never : [201, stored(body)]));
  const client = clientOf(t, [node], {timeoutMs: Infinity});
  const ended = new AbortController();
  t.after(() => ended.abort());
  for (const count of [1, 2]) {
    client.enqueue("hangs", {}, {signal: ended.signal}).catch(() => undefined);
    await until(() => node.requests.length === count);
  }
  assert.equal((await client.enqueue("w")).outcome, "new");
});

test("a call waits 1 ms for each request in flight, up to 50 ms", (t) => {
  const timers = t.mock.method(globalThis, "setTimeout", () => 1);
  for (const flights of [2, 7, 200]) Object.assign(new Coalescer(), {flights}).send("{}");
  assert.deepEqual(timers.mock.calls.map((call) => call.arguments[1]), [2, 7, 50]);
});
