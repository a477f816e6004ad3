// Exits with code 0 if the watchdog can reach the node. The handler cancels its own job, and only a heartbeat can
// deliver that request.
import assert from "node:assert/strict";
import {once} from "node:events";
import process from "node:process";
import {Client} from "kathikon";
import {Worker} from "kathikon/worker";

const client = new Client();
const worker = new Worker({client}).handle("cancels", async (args, job) => {
  await Promise.all([once(job.signal, "abort"), client.cancel(job.id)]);
  worker.stop();
  process.exitCode = Number(job.signal.reason.message !== "cancelled");
});
const leaseMs = 2000 * Number(process.env.KTH_TIME_FACTOR || 1);
client.enqueue("cancels", {}, {leaseMs}).then(() => worker.run(), assert.ifError);
