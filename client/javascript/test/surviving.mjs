// The program for handled_errors.test.mjs. Usage: surviving.mjs FAULT TIME_LIMIT_MS [EVENT...]
//
// It runs two jobs whose callbacks fail twice, and listens for the events, as Next.js does. It prints the worker's warnings about
// those jobs, and then the first job's state.
import {once} from "node:events";
import process from "node:process";
import {setImmediate} from "node:timers";
import {setImmediate as nextIteration} from "node:timers/promises";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";

const [fault, limit, ...events] = process.argv.slice(2);
for (const event of events) process.on(event, () => undefined);

function fail() {
  if (fault !== "rejection") throw new Error("no such file");
  Promise.reject(new Error("no such file"));
}

async function main() {
  const client = new Client(), queue = `surviving-${process.pid}`;
  const job = await client.enqueue("import", {}, {queue, maxAttempts: 1});
  const log = (text) => text.includes("may hang") && console.log(text.replace(job.id, "ID"));
  const worker = new Worker({client, queues: [queue], log}).handle("import", async () => {
    if (fault === "late") return void once(worker, "completed").then(() => setImmediate(fail));
    for (let iteration = 0; iteration < 5; iteration++) {
      if (iteration < 2) setImmediate(fail);
      await nextIteration();
    }
  }, {timeLimitMs: Number(limit)}).start();

  await job.result().catch(() => undefined);
  await (await client.enqueue("import", {}, {queue, maxAttempts: 1})).result().catch(() => undefined);
  await worker.end();
  console.log((await client.get(job.id)).state);
}
main();
