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

test("a stray exception or a handled rejection repeats no job that succeeds", () => {
  for (const fault of ["exception", "late"]) assert.equal(run(fault, "finishes", "uncaughtException"), "completed\n");
  for (const event of ["uncaughtException", "unhandledRejection"]) assert.equal(run("rejection", "watches", event), "completed\n");
});

test("a stray exception repeats no job that has used its signal for a fetch", () => {
  assert.equal(run("exception", "watches", "uncaughtException"), "completed\n");
});

test("without a listener, a rejection fails the attempt", () => {
  assert.equal(run("rejection", "finishes"), "discarded Error: no such file\n");
});
