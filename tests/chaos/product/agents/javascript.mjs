// The producer and worker that use the JavaScript package.
import {createHash, randomUUID} from "node:crypto";
import {appendFileSync, existsSync} from "node:fs";
import process from "node:process";
import {createInterface} from "node:readline";
import {setTimeout as sleep} from "node:timers/promises";
import {Client, Full, OutcomeUnknown, ResultsGone, Unavailable, newJob} from "../../../../client/javascript/lib/index.js";
import {leaseOf} from "../../../../client/javascript/lib/handler/attempt.js";
import {Worker} from "../../../../client/javascript/lib/worker.js";

const client = new Client();

function outcomeOf(error) {
  if (error instanceof Full) return "full";
  if (error instanceof Unavailable) return "unavailable";
  return error instanceof OutcomeUnknown ? "unknown" : JSON.stringify(String(error));
}

async function handle(args, job) {
  const run = {job: job.id, result: randomUUID(), checksum: createHash("md5").update(args.data).digest("hex")};
  try {
    if (args.step) run.step = await job.step("charge", () => run.result);
    if (args.upstream) {
      const pairs = [];
      for await (const other of await job.before()) pairs.push([other.id, other.result]);
      run.upstream = pairs;
    }
  } catch (error) {
    run.error = outcomeOf(error);
    if (!(error instanceof ResultsGone)) throw error;
    run.upstream = null;
  } finally {
    appendFileSync(process.env.JOURNAL, `${JSON.stringify(run)}\n`);
  }
  if (job.attempt <= args.failures || !existsSync(args.needs)) throw new Error("planned failure");
  return run.result;
}

async function timed({ticks, hold, crashes}, job) {
  const note = (event) => appendFileSync(process.env.JOURNAL, `${job.id} ${leaseOf(job).token} ${event} ${Date.now()}\n`);
  note("starts");
  for (let tick = 0; tick < ticks || existsSync(hold); tick++) {
    await sleep(200);
    job.signal.throwIfAborted();
    note("runs");
  }
  note(crashes ? "crashes" : "returns");
  if (crashes) process.kill(process.pid, "SIGKILL");
}

async function enqueue(line) {
  const jobs = JSON.parse(line).map(({args, options}) => newJob("task", args, options));
  if (jobs.length === 1) return (await client.enqueue(jobs[0])).outcome;
  await client.enqueueMany(jobs);
  return "stored";
}

const {QUEUES, SLOTS, POOLS, PREFETCH} = process.env;
const queues = QUEUES.split(",");
if (SLOTS) {
  const concurrency = POOLS ? Object.fromEntries(queues.map((queue) => [queue, Number(SLOTS)])) : Number(SLOTS);
  new Worker({client, queues, concurrency, prefetch: Number(PREFETCH), graceMs: 3000}).handle("timed", timed).run();
} else {
  new Worker({client, queues}).handle("task", handle).start();
  createInterface({input: process.stdin}).on("line", (line) => enqueue(line).catch(outcomeOf).then(console.log));
}
