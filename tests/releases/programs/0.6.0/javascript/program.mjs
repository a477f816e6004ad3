// A program for the API that release 0.6.0 added. It uses only the documented API, and must pass with every later package and node.
import assert from "node:assert/strict";
import {setTimeout as sleep} from "node:timers/promises";
import {defineJob} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";

const checkout = defineJob("checkout", {leaseMs: 15000});
const effects = [];

async function handle(args, job) {
  effects.push(await job.step("charge", () => "charged"));
  while (!job.signal.aborted) await sleep(50);
  effects.push(await job.step("refund", () => "refunded", {cleanup: true}).catch(String));
  throw job.signal.reason;
}

async function main() {
  const server = await node({timeoutMs: 600000});
  const worker = new Worker().handle(checkout, handle).start();
  const job = await checkout.enqueue({});
  while (effects.length < 1) await sleep(50);
  await job.cancel();
  while (effects.length < 2) await sleep(50);
  assert.deepEqual(effects, ["charged", "refunded"]);
  await worker.end();
  await server.stop();
  console.log("all passed");
}

main(); // a rejection ends the process with exit code 1
