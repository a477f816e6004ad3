// Tests what a client writes to its spool when no node accepts its jobs.
import assert from "node:assert/strict";
import fs from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Client, Full, Invalid, OutcomeUnknown, Refused, Spool, Unavailable} from "kathikon";

// A client whose nodes answer with what `answer` holds, and the lines that it has written.
function begin(t) {
  const folder = fs.mkdtempSync(join(tmpdir(), "kathikon-spool-"));
  t.after(() => fs.rmSync(folder, {recursive: true}));
  const client = new Client({url: "http://127.0.0.1:1", spool: folder});
  const found = {
    folder,
    client,
    asked: [],
    answer: new Unavailable("nobody there"),
    lines: () =>
      fs.readdirSync(folder).filter((name) => name.endsWith(".jobs")).sort()
        .flatMap((name) => fs.readFileSync(join(folder, name), "utf8").trim().split("\n").map((line) => JSON.parse(line))),
  };
  client.transport.call = async (method, path, body, {timeoutMs} = {}) => {
    found.asked.push({body, timeoutMs});
    if (found.answer instanceof Error) throw found.answer;
    return found.answer;
  };
  return found;
}

test("a job that no node took is written as it was sent", async (t) => {
  const {client, asked, lines, folder} = begin(t);
  const job = await client.enqueue("w", {a: 1}, {delayMs: 5000, meta: {x: "ä"}, unique: "k", uniqueUntil: 60000});
  assert.equal(job.outcome, "spooled");
  const {meta_base64: meta, ...line} = lines()[0];
  assert.equal(meta, "eyJ4Ijoiw6QifQ==");
  assert.deepEqual({...line, meta: {x: "ä"}}, JSON.parse(asked[0].body));
  assert.equal(line.schedule_in_ms, 5000);
  assert.equal(fs.statSync(join(folder, fs.readdirSync(folder)[0])).mode & 0o777, 0o640);
});

test("a job is spooled even if the tracer fails", async (t) => {
  const {folder, lines} = begin(t);
  const providers = Symbol.for("opentelemetry.js.api.1");
  globalThis[providers] = {context: {active: () => assert.fail("the tracer is broken")}, propagation: {}};
  t.after(() => delete globalThis[providers]);
  const id = await new Spool(folder).enqueue("w");
  assert.equal(lines()[0].id, id);
});

test("while no node answers one call tries for a moment, and the others rest", async (t) => {
  const found = begin(t);
  const {client, asked} = found;
  t.mock.method(performance, "now", () => 5000); // syncing a file can take longer than the pause between two tries
  for (let i = 0; i < 3; i++) await client.enqueue("w");
  assert.deepEqual(asked.map(({timeoutMs}) => timeoutMs), [undefined]);
  client.awayUntil = 1; // which is over
  found.answer = new OutcomeUnknown("cut off");
  await Promise.all([client.enqueue("w"), client.enqueue("w")]);
  assert.deepEqual(asked.map(({timeoutMs}) => timeoutMs), [undefined, 1000]);
  client.awayUntil = 1;
  found.answer = {id: "1", state: "available", outcome: "new"};
  for (let i = 0; i < 2; i++) assert.equal((await client.enqueue("w")).outcome, "new");
  assert.deepEqual(asked.map(({timeoutMs}) => timeoutMs), [undefined, 1000, 1000, undefined]);
  assert.equal(found.lines().length, 5);
});

test("many jobs are few files, and those without room are written alone", async (t) => {
  const found = begin(t);
  const jobs = Array.from({length: 2500}, (_, n) => ({worker: "w", args: {n}}));
  assert.equal((await found.client.enqueueMany(jobs)).spooled, 2500);
  assert.deepEqual(found.lines().map(({args}) => args.n), jobs.map(({args}) => args.n));
  found.client.awayUntil = 0;
  found.answer = {new: 1, exists: 0, errors: [{line: 2, status: 507, detail: "full"}]};
  const made = await found.client.enqueueMany(jobs.slice(0, 2));
  assert.deepEqual([made.new, made.spooled, found.lines().length], [1, 1, 2501]);
});

test("ordered jobs do not follow an unordered job", async (t) => {
  const found = begin(t);
  const jobs = Array.from({length: 2000}, (_, n) => ({worker: "w", group: "g", groupOrdered: n !== 999}));
  found.answer = {new: 999, exists: 0, errors: [{line: 1000, status: 507, detail: "full"}]};
  assert.equal((await found.client.enqueueMany(jobs)).spooled, 2);
});

test("ordered jobs follow a spooled job of the same call", async (t) => {
  const found = begin(t);
  const jobs = Array.from({length: 2000}, (_, n) => ({worker: "w", args: {n}, group: "g", groupOrdered: true}));
  found.answer = {new: 999, exists: 0, errors: [{line: 1000, status: 507, detail: "full"}]};
  assert.equal((await found.client.enqueueMany(jobs)).new, 999);
  assert.deepEqual(found.lines().map(({args}) => args.n), jobs.slice(999).map(({args}) => args.n));
});

test("what is refused, or of a batch, or finds no room, is not written", async (t) => {
  const found = begin(t);
  const {client, folder} = found;
  await assert.rejects(client.enqueue("w", {}, {batch: "1"}), Unavailable);
  await assert.rejects(new Spool(folder).enqueue("w", {}, {batch: "1"}), Invalid);
  t.mock.method(fs.promises, "statfs", async () => ({blocks: 100, bavail: 50, files: 100, ffree: 9}));
  found.answer = new Full("full");
  await assert.rejects(client.enqueue("w"), Full);
  found.answer = new Refused("not you");
  await assert.rejects(client.enqueue("w"), Refused);
  assert.deepEqual(fs.readdirSync(folder), []);
  assert.throws(() => new Client({url: "http://127.0.0.1:1", spool: join(folder, "none")}), /kathikon relay --spool creates it/);
});

test("a file's name has the time at which its call started", async (t) => {
  const {client, folder, lines} = begin(t);
  const startMs = Date.now() + 1000;
  const clock = t.mock.method(Date, "now", () => startMs);
  const calls = [];
  client.transport.call = () => new Promise((resolve, reject) => calls.push(reject));
  const jobs = [];
  for (const n of [0, 1]) {
    jobs.push(client.enqueue("w", {n}));
    await setImmediate(); // so that each call has its own request
  }
  clock.mock.mockImplementation(() => startMs + 10000);
  for (const n of [1, 0]) {
    calls[n](new Unavailable("no node"));
    await jobs[n];
  }
  assert.deepEqual(lines().map(({args}) => args.n), [0, 1]);
  for (const name of fs.readdirSync(folder)) assert.match(name, new RegExp(`^${startMs}-[0-9a-f]{16}\\.jobs$`));
});

test("each request of a slow stream of jobs has its own time", async (t) => {
  const {client, folder} = begin(t);
  const startMs = Date.now() + 60000;
  let nowMs = startMs;
  t.mock.method(Date, "now", () => nowMs);
  function* stream() {
    for (let n = 0; n < 1002; n++) {
      if (n === 1001) nowMs += 3600000;
      yield {worker: "w", delayMs: 60000};
    }
  }
  await client.enqueueMany(stream());
  assert.deepEqual(fs.readdirSync(folder).sort().map((name) => parseInt(name, 10) - startMs), [0, 3600000]);
});

test("a failed sync of the directory is an unknown outcome", async (t) => {
  const {client, folder, lines} = begin(t);
  const {open} = fs.promises;
  t.mock.method(fs.promises, "open", (name, ...rest) => (name === folder ? Promise.reject(new Error("EIO")) : open(name, ...rest)));
  for (const sender of [client, new Spool(folder)]) {
    const error = await sender.enqueue("w").catch((caught) => caught);
    assert.ok(error instanceof OutcomeUnknown);
    assert.equal(error.job.id, lines().pop().id);
  }
});
