// Tests `leader` with the table that all packages share, and how the transport uses it.
import assert from "node:assert/strict";
import {readFileSync} from "node:fs";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Endpoint} from "../lib/transport/connections.js";
import {Leader} from "../lib/transport/leader.js";
import {Transport} from "../lib/transport/transport.js";

const rows = JSON.parse(readFileSync(new URL("../../../tests/integration/workers/leader.json", import.meta.url), "utf8"));

const events = {
  response: (leader, {node, invites = false}, at) => leader.noteResponse(node, invites, at),
  failure: (leader, {node}, at) => leader.leave(node, at),
  found: (leader, {node, ms, home_ms: homeMs}) => leader.noteFound(node, ms, 0, homeMs),
  call: (leader, {starts}, at) => assert.equal(leader.start(0, at), starts, `at ${at}`),
};

for (const {name, random, steps} of rows) {
  test(name, () => {
    const leader = new Leader(() => random);
    for (const step of steps) {
      const {event, every = 1, until = step.at + 1} = step;
      let searches = 0;
      for (let at = step.at; at < until; at += every) if (events[event](leader, step, at)) searches += 1;
      assert.equal(searches, step.searches || 0, JSON.stringify(step));
    }
  });
}

// Returns a transport whose home is the first of these nodes. Each node is "follower", "leader", "dead" or "frozen". Only busy()
// advances the clock. `tries` and `probes` list the nodes that got requests.
function clusterOf(t, ...roles) {
  let clock = 0;
  t.mock.method(performance, "now", () => clock);
  const transport = Object.assign(new Transport({nodes: roles.map((role, port) => ({host: "127.0.0.1", port})), timeoutMs: 1000}), {first: 0});
  const [tries, probes] = [[], []];
  t.mock.method(Endpoint.prototype, "send", async function send({target}) {
    const {port} = this.node;
    (target === "/readyz" ? probes : tries).push(port);
    if (roles[port] === "frozen") await new Promise(() => undefined);
    if (roles[port] === "dead") return {error: new Error("refused")};
    return {status: 200, body: "", headers: new Map(roles[port] === "leader" ? [["kathikon-direct", "true"]] : [])};
  });
  const call = () => transport.call("GET", "/v1");
  // Makes 100 calls a second for 5 s, and returns the node of the last call.
  const busy = async () => {
    for (let i = 0; i < 500; i++, clock += 10) await call().then(() => setImmediate());
    return tries.splice(0).pop();
  };
  return {roles, transport, tries, probes, call, busy};
}

test("all calls that fail at the leader continue at home, and the client finds the next leader", async (t) => {
  const {roles, transport, tries, call, busy} = clusterOf(t, "follower", "leader", "follower");
  assert.equal(await busy(), 1);
  roles.splice(1, 2, "dead", "leader");
  await Promise.all([call(), call()]);
  assert.deepEqual(tries, [1, 1, 0, 0]);
  assert.deepEqual([await busy(), transport.first], [2, 0]);
  roles[2] = "follower";
  assert.equal(await busy(), 0);
});

test("a frozen address delays no call", async (t) => {
  const {busy, probes} = clusterOf(t, "follower", "frozen");
  assert.deepEqual([await busy(), probes.includes(1)], [0, true]);
});

test("a single address gets no probes", async (t) => {
  const {busy, probes} = clusterOf(t, "follower");
  assert.deepEqual([await busy(), probes], [0, []]);
});
