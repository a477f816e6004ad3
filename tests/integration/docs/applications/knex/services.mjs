// Reports the calls of services, the saves and the new members to interrupt.py.
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import {Batch} from "kathikon";
import {Worker} from "kathikon/worker";
import {handlers} from "./libraries.mjs";

let latestJob;

async function report(kind, subject, detail = "") {
  const {status} = await fetch(`http://127.0.0.1:${process.env.SERVICES_PORT}/${kind}/${subject}/${detail}`);
  if (status === 500) throw new Error("interrupted");
  while (status === 202 && !latestJob.stopping) await sleep(10);
}

export async function readPage(file, page) {
  await report("read", file, page);
  return Array.from({length: 10}, (_, row) => ({id: 100 * file + 10 * page + row}));
}

export const chargeCard = (order, {idempotencyKey}) => report("charge", order, idempotencyKey);
export const sendReceipt = (order) => report("mail", order);

const {handle, run} = Worker.prototype, {enqueue} = Batch.prototype;

Worker.prototype.handle = function (name, handler) {
  return handle.call(this, name, (args, job) => {
    const save = job.saveCheckpoint.bind(job);
    job.saveCheckpoint = (page) => report("save", args.file, page).then(() => save(page));
    latestJob = job;
    return handler(args, job);
  });
};

Worker.prototype.run = function () {
  for (const [name, handler] of Object.entries(handlers)) this.handle(name, handler);
  return run.call(this);
};

Batch.prototype.enqueue = async function (name, args, options) {
  await report("member", args.id);
  return enqueue.call(this, name, args, options);
};
