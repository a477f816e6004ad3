// The JavaScript driver, for `kathikon`, `bullmq`, `pgboss` and `graphile`. tests/bench/README.md describes its arguments.
import {readFileSync, writeSync} from "node:fs";
import {createRequire} from "node:module";
import process from "node:process";
import {setImmediate as nextIteration, setTimeout as sleep} from "node:timers/promises";

const [system, mode, ...numbers] = process.argv.slice(2);
const [count, prefetch, jobMs] = numbers.map(Number);
const queue = "bench";
const pad = "x".repeat(84);
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const load = createRequire(import.meta.url);
const connectionString = `postgres://postgres@127.0.0.1:${process.env.POSTGRES_PORT}/postgres`;
const thousand = (job) => Array.from({length: 1000}, () => ({...job}));
let done = 0;

async function noop({t}) {
  if (jobMs > 0) await sleep(jobMs);
  if (t > 0) writeSync(1, `${nowMs() - t}\n`);
  done += 1;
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

// BullMQ cannot wait for replicas, so this holds each script's reply until a WAIT returns. The scripts of one event-loop iteration
// share that WAIT, and go out in one write with it.
function waitForReplica({prototype}) {
  const send = prototype.sendCommand;
  prototype.sendCommand = function (command, stream) {
    if (!command.name.startsWith("eval")) return send.call(this, command, stream);
    if (!this.sharedWait) {
      this.stream.cork();
      this.sharedWait = nextIteration().then(() => {
        const confirmed = this.wait(1, 0);
        this.sharedWait = null;
        this.stream.uncork();
        return confirmed;
      });
    }
    return Promise.all([send.call(this, command, stream), this.sharedWait]).then(([value]) => value);
  };
}

function bullmq() {
  const {Queue, Worker} = load("bullmq");
  const synced = Number(process.env.REDIS_SYNCED);
  if (synced > 1 && mode !== "fill") waitForReplica(load("ioredis").Redis);
  const connection = {host: "127.0.0.1", port: Number(process.env.REDIS_PORT)};
  const jobs = new Queue(queue, {connection});
  return {
    enqueue: (t) => jobs.add("noop", {t, pad}),
    work: () => new Worker(queue, (job) => noop(job.data), {connection, concurrency: count, ...(synced && {removeOnComplete: {count: 0}})}),
    addThousand: () => jobs.addBulk(thousand({name: "noop", data: {t: 0, pad}})),
  };
}

// By default, each slot of pg-boss fetches one job every 2 s. `burstWhenBatchFull` removes that pause, but needs batches of two or more.
async function pgboss() {
  const boss = await new (load("pg-boss").PgBoss)({connectionString}).start();
  await boss.createQueue(queue);
  const options = {localConcurrency: count, batchSize: prefetch / count || 2, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5};
  return {
    enqueue: (t) => boss.send(queue, {t, pad}),
    work: () => boss.work(queue, options, async (jobs) => {
      for (const job of jobs) await noop(job.data);
    }),
    addThousand: () => boss.insert(queue, thousand({data: {t: 0, pad}})),
  };
}

async function graphile() {
  const {Logger, makeWorkerUtils, run} = load("graphile-worker");
  const options = {connectionString, logger: new Logger(() => () => undefined)};
  const utils = await makeWorkerUtils(options);
  await utils.migrate();
  const worker = prefetch > 0 ? {localQueue: {size: prefetch}, completeJobBatchDelay: 0, failJobBatchDelay: 0} : {};
  return {
    enqueue: (t) => utils.addJob("noop", {t, pad}),
    work: () => run({...options, concurrency: count, preset: {worker}, taskList: {noop}}),
    addThousand: () => utils.addJobs(thousand({identifier: "noop", payload: {t: 0, pad}})),
  };
}

function printVersions() {
  const name = {bullmq: "BullMQ", pgboss: "pg-boss", graphile: "graphile-worker"}[system];
  const {version} = JSON.parse(readFileSync(`${process.env.NODE_PATH}/${name.toLowerCase()}/package.json`, "utf8"));
  writeSync(1, JSON.stringify({[name]: version, "Node.js": process.versions.node}));
}

async function main() {
  if (mode === "versions") return printVersions();
  const subject = await {kathikon, bullmq, pgboss, graphile}[system]();
  if (process.env.POSTGRES_PORT && mode !== "fill") process.stdin.on("data", () => writeSync(1, `${done}\n`));
  const modes = {
    work: subject.work,
    async fill() {
      for (let added = 0; added < count; added += 1000) await subject.addThousand();
      process.exit(0);
    },
    enqueue: () => Promise.all(Array.from({length: count}, async () => {
      for (;; done += 1) await subject.enqueue(0);
    })),
    async pace() {
      for (;;) {
        await subject.enqueue(nowMs());
        await sleep(5);
      }
    },
  };
  return modes[mode]();
}

main(); // an error ends the process
