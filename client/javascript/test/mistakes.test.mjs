// Tests that the errors for common mistakes lead to their causes.
import assert from "node:assert/strict";
import {test} from "node:test";
import {inspect} from "node:util";
import {Client, defineJob} from "kathikon";
import {Worker} from "kathikon/worker";
import {findProblem} from "../lib/producer/validation.js";
import {clientOf, factor, fakeNode} from "./fake_node.mjs";

test("a wrong type names its argument", async (t) => {
  const client = clientOf(t, [await fakeNode(t)]);
  assert.throws(() => new Client({url: ["a"]}), /url must be a string/);
  assert.throws(() => new Client({token: 7}), /token must be a string/);
  await assert.rejects(client.enqueue("a", {}, {key: 7}), /key must be a string/);
  await assert.rejects(client.enqueue("a", {at: new Date()}), /args.at .* a Date; convert it with toISOString/);
  await assert.rejects(client.enqueue("a", {id: 1n}), /args.id .* a BigInt; convert it with String/);
  await assert.rejects(client.enqueue("a", {}, {unique: 5n}), /unique_key .* a BigInt/);
  await assert.rejects(client.batch({then: "a"}), /then must be an object/);
  await assert.rejects(client.schedule("a", "* * * * *", "a"), /job must be an object/);
});

test("the habits of other queues get advice", () => {
  assert.throws(() => defineJob("a", () => 1), /defineJob\(\) does not take a handler/);
  assert.throws(() => new Worker().handle("a", () => 1, {timeout: 5}), /did you mean "timeLimitMs"/);
  assert.throws(() => defineJob("a", {timeout: 5}), /pass timeLimitMs to worker.handle/);
  for (const name of ["rate", "rateLimit"]) assert.throws(() => defineJob("a", {[name]: 5}), /a rate limit is a queue setting/);
  assert.throws(() => defineJob("a", {qeue: 5}), /unknown option "qeue"; did you mean "queue"\? Valid job options/);
  assert.throws(() => defineJob("a", {timeLimitMs: 5}), /pass timeLimitMs to worker.handle/);
  assert.throws(() => new Worker().handle("a", () => 1, {maxAttempts: 5}), /"maxAttempts". Valid handler options/);
  assert.throws(() => new Worker({onError: String}), /"onError". Valid worker options/);
  assert.match(inspect(findProblem({id: "order-7", args: {}})), /use the option key/);
});

test("a wait that times out names its cause without another request", async (t) => {
  const record = {id: "7", state: "available", errors: []};
  const node = await fakeNode(t, () => [200, record]);
  const client = clientOf(t, [node]);
  await assert.rejects(client.result("7", {timeoutMs: 0}), /it is available; see `kathikon show 7`$/);
  record.errors.push({reason: "old"}, {reason: "busy\n  at mail.js"});
  await assert.rejects(client.result("7", {timeoutMs: 0}), /it is available; last error: busy$/);
  assert.equal(node.requests.length, 2);
  const batch = await client.batch();
  assert.equal(inspect(batch), "Batch { id: '7' }");
  await assert.rejects(batch.wait({timeoutMs: 0}), /see `kathikon batch show 7`$/);
});

test("a node that never answers suggests the access token", async (t) => {
  const node = Object.assign(await fakeNode(t), {isSilent: true});
  await assert.rejects(clientOf(t, [node], {timeoutMs: 1000 * factor}).get("7"), /the access token may be missing or wrong$/);
});
