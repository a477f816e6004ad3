// A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node.
import assert from "node:assert/strict";
import process from "node:process";
import {Client, JobFailed} from "kathikon";
import {node, recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";

async function mistypedTaskFailsWithoutTheDeployWait() {
  process.env.KATHIKON_DEPLOY_WAIT_MS = "0";
  const server = await node();
  const worker = new Worker().handle("note", () => 7).start();
  await assert.rejects((await new Client().enqueue("typo", {}, {maxAttempts: 1})).result(), JobFailed);
  await worker.end();
  await server.stop();
}

async function bulkActionIsRecordedOncePerState(jobs) {
  await new Client().jobs({tag: "a"}).cancelAll();
  await new Client().jobs({tag: "a", states: ["available", "retryable"]}).cancelAll();
  await new Client().jobs({tag: "a", states: ["executing", "available"]}).deleteAll();
  const cancels = "scheduled retryable available executing scheduled retryable available retryable available".split(" ");
  assert.deepEqual(jobs.calls, [
    ...cancels.map((state) => ({method: "POST", path: "/v1/jobs/cancel", body: {where: {tag: "a", state}, request: true}})),
    ...["available", "executing"].map((state) => ({method: "POST", path: "/v1/jobs/delete", body: {where: {tag: "a", state}}})),
  ]);
}

recorded(bulkActionIsRecordedOncePerState).then(mistypedTaskFailsWithoutTheDeployWait).then(() => console.log("all passed"));
