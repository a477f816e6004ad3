// The producer and worker that use the JavaScript package.
import {createHash, randomUUID} from "node:crypto";
import {appendFileSync, existsSync} from "node:fs";
import process from "node:process";
import {createInterface} from "node:readline";
import {Client, Full, OutcomeUnknown, ResultsGone, Unavailable, newJob} from "../../../../client/javascript/lib/index.js";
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

async function enqueue(line) {
  const jobs = JSON.parse(line).map(({args, options}) => newJob("task", args, options));
  if (jobs.length === 1) return (await client.enqueue(jobs[0])).outcome;
  await client.enqueueMany(jobs);
  return "stored";
}

new Worker({client, queues: process.env.QUEUES.split(",")}).handle("task", handle).start();
createInterface({input: process.stdin}).on("line", (line) => enqueue(line).catch(outcomeOf).then(console.log));
