// Enqueues jobs for another language and runs its own jobs, until FILE exists.
//
//   adds.mjs OWN_QUEUE OTHER_QUEUE FILE
//
// Prints the number of enqueued jobs once all have completed correctly on their first attempt. Then keeps working until
// SIGTERM.
import assert from "node:assert/strict";
import {existsSync} from "node:fs";
import process from "node:process";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";

const [mine, other, until] = process.argv.slice(2);
const client = new Client();
const worker = new Worker({client, queues: [mine], concurrency: 8});
worker.handle("add", ({n}) => n + 1);
worker.run();

async function produce() {
  const made = [];
  for (let n = 0; !existsSync(until); n++) {
    made.push((await client.enqueue("add", {n}, {queue: other})).id);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  for (const [n, id] of made.entries()) {
    assert.equal(await client.result(id), n + 1);
    const job = await client.get(id);
    assert.deepEqual([job.attempts, job.errors], [1, []], JSON.stringify(job));
  }
  console.log(made.length);
}
produce();
