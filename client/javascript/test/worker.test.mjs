// Tests producers and workers against a real node.
import assert from "node:assert/strict";
import {spawn, spawnSync} from "node:child_process";
import {readFileSync, readdirSync} from "node:fs";
import process from "node:process";
import {after, before, test} from "node:test";
import {Client, Discard, JobFailed, Retry, Snooze} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";

const factor = Number(process.env.KTH_TIME_FACTOR || 1);
const hourMs = 3600000;
const mine = {queue: "javascript", leaseMs: hourMs};
const renewed = {...mine, leaseMs: 2000 * factor}; // for tests of renewal and cancellation, which need frequent heartbeats
let there, client, worker, running;
const stops = [];
const traced = [];

async function within(seconds, condition) {
  const until = performance.now() + seconds * 1000 * factor;
  for (;;) {
    if (await condition()) return true;
    if (performance.now() > until) return false;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

function lives(pid) {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "latin1").includes(") Z ");
  } catch {
    return false;
  }
}

const failure = async (job) => {
  const error = await job.result({timeoutMs: 30000 * factor}).catch((caught) => caught);
  assert.ok(error instanceof JobFailed, String(error));
  return error.job;
};
const isExecuting = (job) => async () => (await client.get(job.id)).state === "executing";

const around = async (job, next) => {
  await next();
  traced.push(job.id);
};

before(async () => {
  there = await node();
  process.env.KATHIKON_URL = there.url;
  client = new Client({url: there.url}); // which no other node of a test turns
  worker = new Worker({client, queues: ["javascript=5", "nobody"], concurrency: 8, graceMs: 1000, around, log: () => undefined});
  const errors = {snooze: new Snooze(3600000), later: new Retry("busy", {afterMs: 3600000}), never: new Discard("no such user"), other: new RangeError("x")};
  worker
    .handle("js.greet", async ({to, template = "hello"}) => `${template} sent to ${to}`)
    .handle("js.block", ({ms}) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms); // blocks the loop without using the processor
      return "done";
    })
    .handle("js.say", ({what}) => Promise.reject(errors[what]), {discardOn: [RangeError]})
    .handle("js.busy", new URL("./busy.mjs", import.meta.url))
    .handle("js.hang", new URL("./busy.mjs", import.meta.url), {timeLimitMs: 300})
    .handle("js.until_stopped", (args, job) => new Promise((resolve, reject) => {
      job.signal.addEventListener("abort", () => {
        stops.push(job.signal.reason.message);
        reject(job.signal.reason);
      });
    }));
  running = worker.run();
});

after(async () => {
  worker.stop();
  await running;
  client.close();
  await there.stop();
});

test("functions and modules give results", async () => {
  const jobs = [await client.enqueue("js.greet", {to: "ada"}, mine), await client.enqueue("js.busy", {below: 1000}, mine)];
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result({timeoutMs: 30000 * factor}))), ["hello sent to ada", 499500]);
  assert.ok(await within(5, () => traced.includes(jobs[0].id)));
});

test("a job without arguments has an empty object of them", async () => {
  const {id} = await client.request("POST", "/v1/jobs", {worker: "js.greet", queue: "javascript"});
  assert.equal(await client.result(id, {timeoutMs: 30000 * factor}), "hello sent to undefined");
});

test("what holds the loop for longer than its lease runs once", async () => {
  const job = await client.enqueue("js.block", {ms: 1.25 * renewed.leaseMs}, renewed);
  assert.equal(await job.result({timeoutMs: 60000 * factor}), "done");
  assert.deepEqual((await client.get(job.id)).errors, []);
});

test("errors decide when a job is tried again", async () => {
  const state = {snooze: "scheduled", later: "retryable", never: "discarded", other: "discarded"};
  for (const [what, wanted] of Object.entries(state)) {
    const job = await client.enqueue("js.say", {what}, {...mine, maxAttempts: 5});
    assert.ok(await within(20, async () => (await client.get(job.id)).state === wanted), what);
    assert.equal((await client.get(job.id)).attempts, what === "snooze" ? 0 : 1);
  }
});

test("a thread that dies fails its own job", async () => {
  const job = await client.enqueue("js.busy", {below: 0}, {...mine, maxAttempts: 1});
  assert.equal((await failure(job)).errors[0].reason, "the handler's thread exited: exit code 3");
});

test("a handler stops when somebody cancels its job, in a busy loop too", async () => {
  for (const [name, args] of [["js.until_stopped", {}], ["js.busy", {below: -1}]]) {
    const job = await client.enqueue(name, args, renewed);
    assert.ok(await within(20, isExecuting(job)));
    await job.cancel();
    assert.equal((await failure(job)).state, "cancelled");
  }
  assert.deepEqual(stops, ["cancelled"]);
});

test("who hangs does not keep his job", async () => {
  const job = await client.enqueue("js.hang", {below: -1}, {...mine, maxAttempts: 1});
  assert.equal((await failure(job)).errors[0].reason, "time limit");
});

test("a grouped job of an unknown task is requeued without using an attempt", async () => {
  const job = await client.enqueue("js.typo", {}, {...mine, maxAttempts: 1, group: "g"});
  assert.ok(await within(20, async () => (await client.get(job.id)).state === "scheduled"));
  assert.equal((await client.get(job.id)).attempts, 0);
});

test("many, a duplicate, a batch and a schedule", async () => {
  const rest = {worker: "nobody", queue: "rest"};
  const holder = await client.enqueue({...rest, unique: "many"});
  assert.equal((await client.enqueue({...rest, unique: "many"})).id, holder.id);
  async function* all() {
    for (let i = 0; i < 1500; i++) yield {...rest, args: {i}};
    yield {...rest, unique: "many"};
  }
  const made = await client.enqueueMany(all());
  assert.deepEqual([made.new, [...made.duplicates.values()]], [1500, [holder.id]]);
  const batch = await client.batch({then: rest, when: "succeeded"});
  await batch.enqueue("nobody", {}, {queue: "rest"});
  await batch.enqueueMany([rest, rest]);
  await batch.close();
  const found = await client.request("GET", `/v1/batches/${batch.id}`);
  assert.deepEqual([found.state, found.members], ["closed", 3]);
  let given;
  const filled = client.batch({then: rest}, async (open) => {
    given = {id: open.id, job: await open.enqueue(rest)};
    throw new RangeError("page 2");
  });
  await assert.rejects(filled, /page 2/);
  assert.equal((await client.request("GET", `/v1/batches/${given.id}`)).state, "failed");
  assert.equal((await client.get(given.job.id)).state, "cancelled");
  const whole = await client.batch({}, (open) => open.enqueueMany([rest]));
  assert.equal((await client.request("GET", `/v1/batches/${whole.id}`)).state, "closed");
  await client.schedule("daily/1", "0 6 * * *", rest, {zone: "Asia/Tokyo"});
  assert.equal((await client.request("GET", "/v1/schedules/daily%2F1")).zone, "Asia/Tokyo");
});

// A worker in a process of its own: {program, ended}, of which the second resolves to its signal or exit code.
function started(graceMs, stdio = "inherit", environment = {}) {
  const program = spawn(process.execPath, [new URL("./program.mjs", import.meta.url).pathname, String(graceMs)], {stdio, env: {...process.env, ...environment}});
  return {program, ended: new Promise((resolve) => program.on("exit", (code, signal) => resolve(signal || code)))};
}

test("a rejection or an exit call fails only its job, and after an uncaught exception the others are requeued", async (t) => {
  const {program, ended} = started(1000, "ignore");
  t.after(() => program.kill("SIGKILL"));
  const wait = await client.enqueue("js.wait", {}, {queue: "program"});
  assert.ok(await within(20, isExecuting(wait)));
  const enqueue = (name, args) => client.enqueue(name, args, {queue: "program", maxAttempts: 1});
  const reason = async (name, args) => (await failure(await enqueue(name, args))).errors[0].reason;
  await (await enqueue("js.forgets")).result({timeoutMs: 30000 * factor});
  assert.match(await reason("js.stray"), /^Error: an await was forgotten\n +at /);
  for (const later of [false, true]) assert.match(await reason("js.exits", {later}), /^Error: the handler called process.exit\(3\)/);
  assert.ok(await isExecuting(wait)());
  assert.match(await reason("js.throws"), /thrown in a callback/);
  assert.equal(await ended, 1);
  assert.ok(await within(20, async () => (await client.get(wait.id)).state === "available"));
  assert.equal((await client.get(wait.id)).attempts, 0);
  await wait.cancel();
});

const childrenOf = (pid) => readdirSync(`/proc/${pid}/task`).flatMap((task) => readFileSync(`/proc/${pid}/task/${task}/children`, "latin1").match(/\d+/g) || []);

test("what reads the errors of a killed worker is not held up, though no node responded", async () => {
  const other = await node();
  const {program} = started(1000, "pipe", {KATHIKON_URL: other.url});
  const apart = new Client({url: other.url});
  const {id} = await apart.enqueue("js.wait", {}, {queue: "program"});
  assert.ok(await within(20, async () => (await apart.get(id)).state === "executing"));
  assert.ok(await within(20, () => childrenOf(program.pid).length > 0));
  const [keeper] = childrenOf(program.pid);
  apart.close();
  await other.stop();
  const closed = new Promise((resolve) => program.on("close", resolve));
  program.kill("SIGKILL");
  await closed;
  assert.ok(lives(keeper), "the pipes were open until the keeper gave up");
});

test("what a handler's process has started ends with its job", async (t) => {
  const {program, ended} = started(1000);
  t.after(() => program.kill("SIGTERM") && ended);
  const pid = await (await client.enqueue("js.leaves", {}, {queue: "program"})).result({timeoutMs: 30000 * factor});
  assert.ok(await within(20, () => !lives(pid)));
});

test("at SIGTERM work ends within the grace time, and then the process does", async () => {
  const {program, ended} = started(hourMs);
  const nap = await client.enqueue("js.nap", {ms: 2000}, {queue: "program"});
  assert.ok(await within(20, async () => (await client.get(nap.id)).progress || (await client.get(nap.id)).state === "completed"));
  program.kill("SIGTERM");
  assert.equal(await ended, 0);
  assert.equal(await nap.result({timeoutMs: 30000 * factor}), 2000);
});

test("after the grace time work goes back without an attempt, and the process ends", async () => {
  const {program, ended} = started(1000);
  const wait = await client.enqueue("js.wait", {}, {queue: "program"});
  assert.ok(await within(20, isExecuting(wait)));
  program.kill("SIGTERM");
  assert.equal(await ended, 0);
  assert.ok(await within(20, async () => (await client.get(wait.id)).state === "available"));
  assert.equal((await client.get(wait.id)).attempts, 0);
  await wait.cancel();
});

test("a second signal ends it now", async () => {
  const {program, ended} = started(hourMs);
  const wait = await client.enqueue("js.wait", {}, {queue: "program"});
  assert.ok(await within(20, isExecuting(wait)));
  program.kill("SIGTERM");
  program.kill("SIGINT");
  assert.equal(await ended, 0);
  await wait.cancel();
});

test("a signal that npm forwards does not count as a second signal", () => {
  const script = `import {Worker} from "kathikon/worker";
    const worker = new Worker({queues: ["interrupted"]}).handle("w", () => 1);
    worker._shutDown = (isRepeated) => process.stdout.write(isRepeated + " ");
    worker.run();
    setImmediate(() => {
      for (const now of [1000, 1010, 2000]) {
        performance.now = () => now;
        process.emit(process.env.SIGNAL, process.env.SIGNAL);
      }
      process.exit();
    });`;
  for (const [SIGNAL, event, wanted] of [["SIGINT", "", "false true "], ["SIGTERM", "start", "false true "], ["SIGTERM", "", "false true true "]]) {
    const env = {...process.env, SIGNAL, npm_lifecycle_event: event};
    const {stdout} = spawnSync(process.execPath, ["--input-type=module", "-e", script], {env, timeout: 60000 * factor});
    assert.equal(String(stdout), wanted);
  }
});

test("a worker that cannot start exits with an error", () => {
  const noHelpers = 'process.execPath = "/none"; threads.Worker = class { constructor() { throw new Error("no threads"); } }; syncBuiltinESMExports();';
  const imports = 'import {syncBuiltinESMExports} from "node:module"; import threads from "node:worker_threads"; import {Worker} from "kathikon/worker";';
  for (const method of ["run", "start"]) {
    const script = `${imports} ${noHelpers} new Worker().handle("w", () => 1).${method}();`;
    const {status, stderr} = spawnSync(process.execPath, ["--input-type=module", "-e", script], {timeout: 60000 * factor});
    assert.match(String(stderr), /cannot start the watchdog, .*: no threads/);
    assert.equal(status, 1);
  }
});

test("a generator function fails its job, because its body never runs", async () => {
  const module = new URL("data:text/javascript,export default function* () {}");
  const other = new Worker({client, queues: ["generators"], log: () => undefined});
  other.handle("inline", async function* () {}).handle("module", module).handle("wrapped", () => (function* () {})());
  other.handle("iterator", () => [1].values()).start();
  try {
    for (const name of ["inline", "module", "wrapped"]) {
      const job = await client.enqueue(name, {}, {queue: "generators", maxAttempts: 1});
      await assert.rejects(job.result({timeoutMs: 30000 * factor}), /the handler is a generator function/);
    }
    await (await client.enqueue("iterator", {}, {queue: "generators", maxAttempts: 1})).wait({timeoutMs: 30000 * factor});
  } finally {
    await other.end();
  }
});

test("repeated calls of start() and end() neither leave a worker behind nor prevent a restart", () => {
  const script = `
    import assert from "node:assert/strict";
    import {Worker} from "kathikon/worker";
    const worker = new Worker({queues: ["restarts"]}).handle("w", () => "done");
    const work = async () => console.log(await (await worker.client.enqueue("w", {}, {queue: "restarts"})).result());
    worker.start().start();
    await work();
    const ending = worker.end();
    assert.throws(() => worker.start(), /still shutting down/);
    await ending;
    await worker.end();
    worker.run();
    await work();
    await worker.end();
    await worker.start().end();`;
  const {status, stdout, stderr} = spawnSync(process.execPath, ["--input-type=module", "-e", script], {timeout: 30000 * factor, killSignal: "SIGKILL"});
  assert.deepEqual([status, String(stdout), String(stderr)], [0, "done\ndone\n", ""]);
});

test("a job waits until its task is registered", async () => {
  const job = await client.enqueue("js.late", {}, mine);
  assert.ok(await within(20, async () => (await client.request("GET", `/v1/jobs/${job.id}/cause`)).cause === "unknown_task"));
  assert.deepEqual((await client.get(job.id)).history.map(({event}) => event), ["enqueued"]);
  worker.handle("js.late", () => "served");
  assert.equal(await job.result({timeoutMs: 30000 * factor}), "served");
});
