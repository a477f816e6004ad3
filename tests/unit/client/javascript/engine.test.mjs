// Tests how the worker engine handles unexpected responses, without a cluster.
import assert from "node:assert/strict";
import {test} from "node:test";
import {Invalid, OutcomeUnknown} from "kathikon";
import {Engine} from "./node_modules/kathikon/lib/engine.js";

// A worker with two places whose claims get these answers, one after the other. It ends when there are none left.
async function claims(t, ...answers) {
  const sent = [];
  const call = async (method, path, body) => {
    if (method === "PUT") return {number: 1};
    if (path.endsWith("/heartbeat")) return {jobs: [{id: "a", token: "1"}, {id: "b", token: "2"}]};
    sent.push([path, body]);
    if (path !== "/v1/jobs/claim") return {};
    const answer = answers.shift();
    if (answers.length === 0) engine.over = true;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const client = {transport: {call, settings: {nodes: [{}]}}};
  const does = () => ({run: async () => ({outcome: ["complete", {}]}), timeLimitMs: Infinity});
  const engine = new Engine({client, name: "", concurrency: 2, does, ended: () => undefined, log: () => undefined});
  t.after(() => engine.keeper.end());
  await engine.run(["q"]);
  return sent;
}

test("a claim keeps its number and its count until it is answered", async (t) => {
  const job = {id: "a", token: "1", worker: "w", lease_ms: 30000, attempt: 1};
  const sent = await claims(t, new OutcomeUnknown("cut"), {jobs: [job]}, {jobs: []});
  const asked = sent.filter(([path]) => path === "/v1/jobs/claim").map(([, {number, count}]) => [number, count]);
  assert.deepEqual(asked.slice(0, 2), [[1, 2], [1, 2]]);
  assert.equal(asked[2][0], 2);
});

test("jobs that cannot be read go back, and come one by one", async (t) => {
  const sent = await claims(t, new SyntaxError("Unexpected token"), new SyntaxError("Unexpected token"), {jobs: []});
  const paths = sent.map(([path, {count}]) => (count ? `${path} ${count}` : path));
  assert.deepEqual(paths.slice(0, 4), ["/v1/jobs/claim 2", "/v1/jobs/a/release", "/v1/jobs/b/release", "/v1/jobs/claim 1"]);
  assert.deepEqual(sent[4][1], {token: "1", reason: "its worker cannot read it: Unexpected token", permanent: true});
});

test("a refusal at the start ends it at once", async (t) => {
  await assert.rejects(claims(t, new Invalid("no such queue"), {jobs: []}), /no such queue/);
});
