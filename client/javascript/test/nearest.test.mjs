// Tests the choice of the nearest node, with a clock that only the fake nodes advance.
import assert from "node:assert/strict";
import {test} from "node:test";
import {Endpoint} from "../lib/endpoint.js";
import {Nearest} from "../lib/nearest.js";

test("a client moves only to a ready node that is twice as near", async (t) => {
  let clock = 0;
  t.mock.method(performance, "now", () => clock);
  t.mock.method(Endpoint.prototype, "send", async function send() {
    clock += this.node.ms || 0;
    return {status: this.node.ms ? 200 : 503};
  });
  // Each node has a response time, or null if it is not ready. The client starts at the first node.
  const choice = async (...times) => {
    let chosen = 0;
    await new Nearest(times.map((ms) => ({node: {ms}})), () => ({}), (from, to) => (chosen = to))._survey(0);
    return chosen;
  };
  assert.deepEqual([await choice(10, 4, 2), await choice(10, null, 4), await choice(10, 6), await choice(0.4, 0.1), await choice(null, 1)], [2, 2, 0, 0, 0]);
});

test("surveys start after a second of use, and slow down to once a minute", (t) => {
  const nearest = new Nearest();
  const survey = t.mock.method(nearest, "_survey", async () => undefined);
  for (const now of Array.from({length: 300}, (nothing, i) => 500 * i)) nearest.noteSuccess(now, now);
  assert.deepEqual(survey.mock.calls.map((call) => call.arguments[0]), [1000, 5000, 21000, 81000, 141000]);
});
