// Tests a worker inside a program that listens for uncaught errors and continues.
import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import process from "node:process";
import {after, before, test} from "node:test";
import {fileURLToPath} from "node:url";
import {node} from "kathikon/testing";
import {hangMs} from "./fake_node.mjs";

let server;
before(async () => (server = await node()));
after(() => server.stop());

const run = (...args) => execFileSync(process.execPath, [fileURLToPath(new URL("./surviving.mjs", import.meta.url)), ...args],
  {env: {...process.env, KATHIKON_URL: server.url}, encoding: "utf8", timeout: hangMs});

test("the worker names the job that may hang once for its task, and lets that job finish", () => {
  const wanted = /^kathikon: job ID \(import\): .* may hang; .* timeLimitMs .*\ncompleted\n$/;
  assert.match(run("exception", "Infinity", "uncaughtException"), wanted);
  assert.match(run("rejection", "Infinity", "uncaughtException", "unhandledRejection"), wanted);
});

test("the warning does not ask for a time limit that the job already has", () => {
  assert.match(run("exception", "3600000", "uncaughtException"), /^.* may hang until its time limit\ncompleted\n$/);
});

test("a job that has finished or failed cannot hang", () => {
  assert.equal(run("late", "Infinity", "uncaughtException"), "completed\n");
  assert.equal(run("rejection", "Infinity"), "discarded\n");
});
