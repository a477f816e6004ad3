// The program for handled_errors.test.mjs. Usage: surviving.mjs FAULT finishes|watches [EVENT...]
//
// It runs a job whose callbacks fail twice, and listens for the events, as Next.js does. It prints the stop that a watching
// handler has seen, and then the job's state and error.
import {once} from "node:events";
import process from "node:process";
import {setImmediate} from "node:timers";
import {setImmediate as nextIteration} from "node:timers/promises";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";

const [fault, style, ...events] = process.argv.slice(2);
for (const event of events) process.on(event, () => undefined);

function fail() {
  if (fault !== "rejection") throw new Error("no such file");
  Promise.reject(new Error("no such file"));
}

async function main() {
  const client = new Client(), queue = `surviving-${process.pid}`;
  const job = await client.enqueue("import", {}, {queue, maxAttempts: 1});
  const worker = new Worker({client, queues: [queue], log: () => undefined}).handle("import", async (args, attempt) => {
    if (fault === "late") return void once(worker, "completed").then(() => setImmediate(fail));
    if (style === "watches") await (await fetch(`${process.env.KATHIKON_URL}/healthz`, {signal: attempt.signal})).text();
    for (let iteration = 0; iteration < 5; iteration++) {
      if (iteration < 2) setImmediate(fail);
      await nextIteration();
    }
    if (style === "watches" && attempt.signal.aborted) console.log(attempt.signal.reason.message);
  }).start();

  await job.result().catch(() => undefined);
  await worker.end();
  const {state, errors} = await client.get(job.id);
  console.log(state, ...errors.map(({reason}) => reason.split("\n")[0]));
}
main();
