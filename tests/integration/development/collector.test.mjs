// Tests the JavaScript collector of the recipe "Many jobs in one database call".
import assert from "node:assert/strict";
import {test} from "node:test";
import {collector} from "../../../client/examples/collector.mjs";

const running = new AbortController();
const outcomes = async (calls) => (await Promise.allSettled(calls)).map(({value, reason}) => value || reason.message);

test("jobs share calls, an item's error fails only its job, and a cancelled item is omitted", async () => {
  const calls = [];
  const submit = collector((items) => calls.push(items) && items.map((n) => (n === 2 ? new Error("bad") : 10 * n)), {size: 3});
  const cancelled = {signal: AbortSignal.abort(new Error("cancelled"))};
  assert.deepEqual(await outcomes([1, 2, 3, 4, 5].map((n) => submit(n, n === 4 ? cancelled : running))), [10, "bad", 30, "cancelled", 50]);
  assert.deepEqual(calls, [[1, 2, 3], [5]]);
});

test("a call with too few results fails all of its jobs", async () => {
  const submit = collector(() => [1], {size: 2});
  const message = "the shared call failed: TypeError: expected 2 results, not 1";
  assert.deepEqual(await outcomes([submit(1, running), submit(2, running)]), [message, message]);
});
