// The conformance handlers for the JavaScript package.
import {spawn} from "node:child_process";
import {once} from "node:events";
import {existsSync, writeFileSync} from "node:fs";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import {fileURLToPath} from "node:url";
import {isMainThread} from "node:worker_threads";

const {QUEUE, STARTED, GRACE, LONG, EMBEDDED} = process.env;
const started = (pid) => writeFileSync(STARTED, String(pid));

// Runs in a process of its own.
export default async function program(args, job) {
  const child = spawn("sleep", ["600"], {stdio: "ignore"});
  started(child.pid);
  if (job.worker === "crash") process.kill(process.pid, "SIGSEGV");
  await once(child, "exit");
}

async function main() {
  const {Discard} = await import("../../../../client/javascript/lib/index.js");
  const {Worker} = await import("../../../../client/javascript/lib/worker.js");
  const wait = async (args, job) => {
    started(process.pid);
    await sleep(600000, undefined, {signal: job.signal});
  };
  const around = async (job, next) => {
    await next();
    if (job.worker === "around") await wait(undefined, job); // its time goes by here
  };
  const worker = new Worker({queues: [QUEUE], concurrency: 2, graceMs: GRACE * 1000, around})
    .handle("ok", () => "ok")
    .handle("odd", () => {
      throw new Discard("no picture: caf\ud83d");
    })
    .handle("hang", () => new Promise(() => undefined), {timeLimitMs: 1000})
    .handle("hog", () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LONG * 1000); // blocks the loop without using the processor
    })
    .handle("slow", async () => {
      started(process.pid);
      while (!existsSync(`${STARTED}.go`)) await sleep(100);
    })
    .handle("wait", wait)
    .handle("around", () => undefined)
    .handle("stray", async () => {
      setTimeout(() => {
        throw new Error("out of place");
      }, 200);
      await sleep(600000);
    })
    .handle("program", new URL(import.meta.url), {process: true})
    .handle("limited", new URL(import.meta.url), {process: true, timeLimitMs: LONG * 1000})
    .handle("crash", new URL(import.meta.url), {process: true});
  if (!EMBEDDED) return worker.run();
  worker.start(); // a program with a worker in it: after SIGTERM it still has a request to answer
  await once(process, "SIGTERM");
  await sleep(1000);
  await worker.end();
  process.exit(7);
}

if (isMainThread && process.argv[1] === fileURLToPath(import.meta.url)) main(); // what it throws ends the process
