// The worker for faults.py. It serves the queue that its argument names.
import {writeFileSync} from "node:fs";
import process from "node:process";
import {Worker} from "kathikon/worker";

process.on("SIGUSR2", () => {
  throw new Error("a shared connection failed");
});

const rows = [];
new Worker({queues: [process.argv[2]], concurrency: 2})
  .handle("freeze", () => process.kill(process.pid, "SIGSTOP"))
  .handle("charge", () => writeFileSync("charged", ""))
  .handle("wait", () => new Promise(() => undefined))
  .handle("leave timer", () => void setInterval(() => JSON.stringify(rows), 10))
  .handle("break timer", ({failures}, job) => {
    if (job.attempt <= failures) throw new Error("busy");
    return new Promise(() => rows.push(1n));
  }, {backoffMs: [1]})
  .run();
