// Tests many concurrent waits, without a cluster.
import assert from "node:assert/strict";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Client, TimeoutError, Unavailable} from "kathikon";
import {sleep} from "../lib/base/sleep.js";

// Returns a client with 200 waits that never end. Only the job "done" has completed, and a short poll takes no time.
function crowded(t) {
  const [client, over] = [new Client(), []];
  const state = {client, open: 0, openMax: 0, isDown: false};
  client.transport.call = async (method, path, body, {waitMs, signal}) => {
    state.openMax = Math.max(state.openMax, ++state.open);
    await (waitMs > 1000 ? sleep(waitMs, signal) : setImmediate()).finally(() => state.open--);
    signal?.throwIfAborted();
    if (state.isDown) throw new Unavailable(`no node for ${path}`);
    return {state: path.endsWith("/done") ? "completed" : "available", result: 7, errors: []};
  };
  state.waits = Array.from({length: 200}, (nothing, i) => client.wait(i, {signal: (over[i] = new AbortController()).signal}).catch((error) => error));
  state.end = () => over.forEach((controller) => controller.abort()) || Promise.all(state.waits);
  t.after(state.end);
  return state;
}

test("waits share 64 connections, and none starves or outlasts its timeout or its signal", async (t) => {
  const state = crowded(t), {client} = state;
  assert.equal(await client.result("done"), 7);
  assert.equal(await client.result("done", {coming: true}), 7);
  await assert.rejects(client.result("other", {timeoutMs: 0}), TimeoutError);
  assert.deepEqual(new Set((await state.end()).map(({name}) => name)), new Set(["AbortError"]));
  assert.deepEqual([state.openMax, client.waits.polls], [64, {long: 0, short: 0}]);
});

test("an outage fails the queued waits together", async (t) => {
  const errors = await Promise.all(Object.assign(crowded(t), {isDown: true}).waits.slice(64));
  assert.deepEqual([...new Set(errors)].map(({name}) => name), ["Unavailable"]);
});
