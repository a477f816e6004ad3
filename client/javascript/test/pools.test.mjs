// Tests the parts of pools, the final-failure hook and recycling that are specific to JavaScript, against real nodes.
import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import process from "node:process";
import {after, before, test} from "node:test";
import {Client, Discard, defineJob} from "kathikon";
import {node, recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {clientOf, fakeNode, hangMs, until} from "./fake_node.mjs";

const soon = {timeoutMs: hangMs};
const moduleOf = (source) => new URL(`data:text/javascript,${source}`);
const discard = () => Promise.reject(new Discard("boom"));
let billing, home;

before(async () => ([billing, home] = [await node(), await node()]));
after(() => home.stop().then(billing.stop));

function workerOf(t, options) {
  const worker = new Worker({graceMs: hangMs, log: () => undefined, ...options});
  t.after(() => worker.end());
  return worker;
}

// Runs a program while this event loop is blocked, and returns the program's output.
function runProgram(source) {
  const options = {timeout: hangMs, encoding: "utf8", env: {...process.env, KATHIKON_URL: home.url}};
  return execFileSync(process.execPath, ["--input-type=module", "-e", `import {Client} from "kathikon"; ${source}`], options);
}

test("a handler module reads upstream results from its job's cluster", async (t) => {
  const client = new Client({url: billing.url});
  const [first, second] = ["first", "second"].map((name) => defineJob(name, {client}));
  const reads = moduleOf("export default async (args, job) => { for await (const {result} of await job.before()) return result; }");
  workerOf(t).handle(first, () => "paid").handle(second, reads).start();
  assert.equal(await (await second.enqueue({}, {after: [await first.enqueue()], maxAttempts: 1})).result(soon), "paid");
  assert.deepEqual(await new Client().workers(), []);
});

test("a task's client uses the test node instead of its own cluster", async (t) => {
  const real = await fakeNode(t);
  const {id} = await defineJob("charge", {queue: "charge", client: clientOf(t, [real], {token: "kth_real"})}).enqueue();
  assert.deepEqual(real.requests, []);
  assert.equal((await new Client().get(id)).worker, "charge");
});

test("the error hooks run after the watchdog has failed a job that blocked the event loop", async (t) => {
  const blocks = defineJob("blocks", {queue: "blocks", maxAttempts: 1});
  const errors = [];
  const handler = (args, {id}) => runProgram(`await new Client().result("${id}").catch(() => undefined);`);
  const worker = workerOf(t).handle(blocks, handler, {timeLimitMs: 1, onDiscard: (job, {message}) => errors.push(message)}).start();
  worker.on("failed", (job, {name}) => errors.push(name));
  await assert.rejects((await blocks.enqueue()).result(soon), /time limit/);
  await worker.end();
  assert.deepEqual(errors, ["Stopped", "time limit"]);
});

test("a slow onDiscard delays the shutdown but not the next job", async (t) => {
  const [doomed, fine] = ["doomed", "fine"].map((name) => defineJob(name, {queue: "hooks"}));
  let sessions;
  const onDiscard = async (job) => {
    await until(() => job.stopping);
    sessions = (await new Client().workers()).filter(({queues}) => queues.includes("hooks")).length;
  };
  const worker = workerOf(t, {concurrency: 1}).handle(doomed, discard, {onDiscard}).handle(fine, () => 1).start();
  await assert.rejects((await doomed.enqueue()).result(soon), /boom/);
  await (await fine.enqueue()).result(soon);
  await worker.end();
  assert.equal(sessions, 1);
});

test("a recorded job calls onDiscard only for a permanent failure", (t) => recorded(async (jobs) => {
  const onDiscard = t.mock.fn();
  await defineJob("doomed").enqueue();
  for (const handler of [discard, () => assert.fail("temporary")]) await assert.rejects(jobs.run(new Worker().handle("doomed", handler, {onDiscard})));
  assert.deepEqual(onDiscard.mock.calls.map(({arguments: [job, error]}) => [job.worker, error.message]), [["doomed", "boom"]]);
}));

test("a thread is replaced after maxJobsPerThread jobs, without losing its output", () => {
  const counts = moduleOf("let jobs = 0; export default () => { jobs += 1; for (let i = 0; i < 3; i++) process.stdout.write(String(jobs)); }");
  const output = runProgram(`
    import {Worker} from "kathikon/worker";
    const worker = new Worker({queues: ["counts"], maxJobsPerThread: 2}).handle("counts", new URL("${counts}")).start();
    for (let i = 0; i < 4; i++) await (await new Client().enqueue("counts", {}, {queue: "counts"})).result();
    await worker.end();`);
  assert.equal(output, "111222111222");
  assert.throws(() => new Worker({maxJobsPerThread: 0}), /maxJobsPerThread must be at least 1/);
});
