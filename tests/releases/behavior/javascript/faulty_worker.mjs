// The worker for faults.py. It serves the queue that its argument names.
import {writeFileSync} from "node:fs";
import process from "node:process";
import {Worker} from "kathikon/worker";

process.on("SIGUSR2", () => {
  throw new Error("a shared connection failed");
});

const rows = [];
new Worker({queues: [process.argv[2]], concurrency: 2, ...(process.argv[2].startsWith("stopped") && {graceMs: 4000})})
  .handle("freeze", () => process.kill(process.pid, "SIGSTOP"))
  .handle("charge", () => writeFileSync("charged", ""))
  .handle("wait", () => new Promise(() => undefined))
  .handle("leave timer", () => void setInterval(() => JSON.stringify(rows), 10))
  .handle("break timer", ({failures}, job) => {
    if (job.attempt <= failures) throw new Error("busy");
    return new Promise(() => rows.push(1n));
  }, {backoffMs: [1]})
  .handle("replace stop", (_, job) => new Promise((resolve, reject) => {
    job.signal.addEventListener("abort", () => reject(new Error("the connection was closed")));
    writeFileSync(job.id, "");
  }))
  .run();
