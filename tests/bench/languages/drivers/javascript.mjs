// The JavaScript driver, for `kathikon` and `bullmq`. tests/bench/README.md describes its arguments.
import {writeSync} from "node:fs";
import {createRequire} from "node:module";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";

const [system, mode, ...numbers] = process.argv.slice(2);
const [count, prefetch, jobMs] = numbers.map(Number);
const queue = "bench";
const pad = "x".repeat(84);
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

async function noop({t}) {
  if (jobMs > 0) await sleep(jobMs);
  if (t > 0) writeSync(1, `${nowMs() - t}\n`);
}

async function kathikon() {
  const {Client} = await import("../../../../client/javascript/lib/index.js");
  const {Worker} = await import("../../../../client/javascript/lib/worker.js");
  const client = new Client();
  return {
    enqueue: (t) => client.enqueue("noop", {t, pad}, {queue}),
    work: () => new Worker({client, queues: [queue], concurrency: count, ...(prefetch > 0 && {prefetch})}).handle("noop", noop).run(),
  };
}

function bullmq() {
  const {Queue, Worker} = createRequire(import.meta.url)("bullmq");
  const connection = {host: "127.0.0.1", port: Number(process.env.REDIS_PORT)};
  const jobs = new Queue(queue, {connection});
  return {
    enqueue: (t) => jobs.add("noop", {t, pad}),
    work: () => new Worker(queue, (job) => noop(job.data), {connection, concurrency: count}),
    async fill() {
      for (let added = 0; added < count; added += 1000) {
        await jobs.addBulk(Array.from({length: 1000}, () => ({name: "noop", data: {t: 0, pad}})));
      }
      await jobs.close();
    },
  };
}

async function main() {
  const subject = await {kathikon, bullmq}[system]();
  const modes = {
    ...subject,
    enqueue: () => Promise.all(Array.from({length: count}, async () => {
      for (;;) await subject.enqueue(0);
    })),
    async pace() {
      for (;;) {
        await subject.enqueue(nowMs());
        await sleep(5);
      }
    },
  };
  await modes[mode]();
}

main(); // an error ends the process
