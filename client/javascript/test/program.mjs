// A worker that runs as a service. Usage: program.mjs GRACE_MS
import assert from "node:assert/strict";
import process, {exit} from "node:process";
import {Worker} from "kathikon/worker";

const worker = new Worker({queues: ["program"], graceMs: Number(process.argv[2])});
worker.handle("js.nap", ({ms}, job) => {
  job.progress(1, "begun");
  return new Promise((resolve) => setTimeout(() => resolve(ms), ms));
});
worker.handle("js.wait", (args, job) => new Promise((resolve, reject) => {
  setInterval(() => undefined, 1000); // left behind: it must not keep the process
  job.signal.addEventListener("abort", () => reject(job.signal.reason));
}));
worker.handle("js.stray", () => new Promise(() => {
  setTimeout(() => Promise.reject(new Error("an await was forgotten")), 10);
}));
worker.handle("js.throws", () => new Promise(() => {
  setTimeout(() => assert.fail("thrown in a callback"), 10);
}));
worker.handle("js.exits", ({later}) => new Promise(() => (later ? setTimeout(() => exit(3), 10) : process.exit(3))));
worker.handle("js.forgets", () => void new Promise((resolve) => worker.once("completed", resolve)).then(() => assert.fail("too late")));
worker.handle("js.leaves", new URL("./leaves.mjs", import.meta.url), {process: true});
worker.run();
