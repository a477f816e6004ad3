// Tests the choice of the nearest node, with a clock that only the fake nodes advance.
import assert from "node:assert/strict";
import {test} from "node:test";
import {Endpoint} from "../lib/transport/connections.js";
import {Nearest} from "../lib/transport/nearest.js";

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

test("surveys slow down to one in ten minutes, until the node changes or a probe fails", async (t) => {
  let status = 200;
  t.mock.method(Endpoint.prototype, "send", async () => ({status}));
  const nearest = new Nearest([{node: {}}, {node: {}}], () => ({}), () => undefined);
  const {mock} = t.mock.method(nearest, "_survey");
  let second = 0;
  // Makes a call to this node each second, and returns the seconds that had a survey.
  const surveysUntil = async (end, at) => {
    const seconds = [];
    for (; second < end; second++) {
      const count = mock.callCount();
      nearest.noteSuccess(at, 1000 * second);
      if (mock.callCount() === count) continue;
      await mock.calls[count].result;
      seconds.push(second);
    }
    return seconds;
  };
  assert.deepEqual(await surveysUntil(700, 0), [1, 5, 21, 621]);
  status = 503;
  assert.deepEqual(await surveysUntil(1000, 1), [741, 801, 861, 921, 981]);
});
