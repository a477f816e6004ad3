// The JavaScript package's part of serial_steps.py. It prints lines of JSON, with times in seconds on the monotonic clock.
import {writeSync} from "node:fs";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";

import {Client} from "../../../client/javascript/lib/index.js";
import {Worker} from "../../../client/javascript/lib/worker.js";

const WARM_UP_CALLS = 6;
const MEASURED_CALLS = 9;
const now = () => Number(process.hrtime.bigint()) / 1e9;
const print = (value) => writeSync(1, `${JSON.stringify(value)}\n`);
const inParallel = (count, run) => Promise.all(Array.from({length: Number(count)}, run));

// Prints when each job was sent, started and ended.
function work(queue, slots) {
  return new Worker({queues: [queue], concurrency: Number(slots), log() {}}).handle("sleep", async ({sent, seconds}) => {
    const start = now();
    if (seconds > 0) await sleep(1000 * seconds);
    print({sent, start, end: now()});
  }).run();
}

// Prints the durations of each client's enqueues.
function enqueue(clients, callers, pauseMax) {
  return inParallel(clients, async () => {
    const client = new Client();
    const durations = [];
    await inParallel(callers, async () => {
      for (let call = -WARM_UP_CALLS; call < MEASURED_CALLS; call++) {
        await sleep(1000 * pauseMax * Math.random());
        const start = now();
        await client.enqueue("sleep", {});
        if (call >= 0) durations.push(now() - start);
      }
    });
    print(durations);
    client.close();
  });
}

({work, enqueue})[process.argv[2]](...process.argv.slice(3));
