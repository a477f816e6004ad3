// Usage: load.mjs enqueue|work JOBS. Prints CPU microseconds per job, and jobs per second.
import process from "node:process";
import {Client} from "../../../../client/javascript/lib/index.js";
import {Worker} from "../../../../client/javascript/lib/worker.js";

const warmUp = 5000; // jobs before the measured ones: V8 compiles what runs often, once in a process

const does = {
  async enqueue(client, count) {
    for (let i = 0; i < count; i++) await client.enqueue("bench", {n: 1}, {queue: "bench"});
  },
  async work(client, count) {
    let left = count;
    const worker = new Worker({client, queues: ["bench-node"]});
    worker.handle("bench", () => {
      left -= 1;
      if (left === 0) worker.stop();
    });
    await worker.run();
  },
};

async function main(what, count) {
  const client = new Client();
  await client.request("GET", "/v1"); // connections are made by the first call
  if (what === "enqueue") await does.enqueue(client, warmUp);
  const cpu = process.cpuUsage();
  const begun = performance.now();
  await does[what](client, count);
  const {user, system} = process.cpuUsage(cpu);
  console.log((user + system) / count, (count * 1000) / (performance.now() - begun));
}

main(process.argv[2], Number(process.argv[3]));
