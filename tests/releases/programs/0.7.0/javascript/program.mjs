// A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node.
import assert from "node:assert/strict";
import process from "node:process";
import {Client, JobFailed} from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";

async function mistypedTaskFailsWithoutTheDeployWait() {
  process.env.KATHIKON_DEPLOY_WAIT_MS = "0";
  const server = await node();
  const worker = new Worker().handle("note", () => 7).start();
  await assert.rejects((await new Client().enqueue("typo", {}, {maxAttempts: 1})).result(), JobFailed);
  await worker.end();
  await server.stop();
}

mistypedTaskFailsWithoutTheDeployWait().then(() => console.log("all passed"));
