// Tests trace propagation with a minimal OpenTelemetry stub and a fake node.
import assert from "node:assert/strict";
import {createServer} from "node:http";
import {cpSync, mkdirSync, writeFileSync} from "node:fs";
import {test} from "node:test";

/* global globalThis */
const api = `
export const ROOT_CONTEXT = {};
export const SpanKind = {CONSUMER: 4};
export const SpanStatusCode = {ERROR: 2};
export const context = {active: () => globalThis.activeTrace};
export const propagation = {inject: (from, to) => Object.assign(to, from), extract: (root, from) => from};
export const trace = {getTracer: () => ({startActiveSpan: (name, options, parent, does) => does(globalThis.newSpan(name, parent))})};
`;
// In a program of its own, so that no other test finds it.
const folder = new URL("./traced/node_modules/@opentelemetry/api/", import.meta.url);
mkdirSync(folder, {recursive: true});
writeFileSync(new URL("index.js", folder), api);
writeFileSync(new URL("package.json", folder), '{"name": "@opentelemetry/api", "type": "module", "exports": "./index.js"}');
cpSync(new URL("./node_modules/kathikon", import.meta.url), new URL("./traced/node_modules/kathikon", import.meta.url), {recursive: true});
const lib = "./traced/node_modules/kathikon/lib";

test("jobs carry the trace of their sender to nodes that know traces", async (t) => {
  const {Client} = await import(`${lib}/index.js`);
  const bodies = [];
  const old = {type: "urn:kathikon:invalid", detail: "trace: no such key; there are id, queue"};
  const made = {new: 1, exists: 0, errors: []};
  const answers = [[200, {}], [200, made], [200, {...made, errors: [{line: 1, ...old}]}], [200, made], [200, {}], [400, old], [200, {}]];
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (part) => (body += part)).on("end", () => {
      bodies.push(JSON.parse(body).trace);
      const [status, answer] = answers.shift();
      response.writeHead(status, {"Content-Type": status < 300 ? "application/json" : "application/problem+json"}).end(JSON.stringify(answer));
    });
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const clients = [1, 2].map(() => new Client({url: `http://127.0.0.1:${server.address().port}`}));
  t.after(() => {
    clients.forEach((client) => client.close());
    server.close();
  });
  globalThis.activeTrace = {traceparent: "00-a-b-01", tracestate: "x=1"};
  const known = "00-a-b-01 x=1";
  await clients[0].enqueue("w");
  await clients[0].enqueueMany([{worker: "w"}]);
  await clients[0].enqueueMany([{worker: "w"}]); // refused, and sent again without
  await clients[0].enqueue("w");
  await clients[1].enqueue("w"); // the same
  assert.deepEqual(bodies, [known, known, known, undefined, undefined, known, undefined]);
});

test("an attempt is a span, child of its sender's, and has its error", async () => {
  const {traced} = await import(`${lib}/trace.js`);
  const said = [];
  const words = ["recordException", "setStatus", "end"].map((word) => [word, (about) => said.push([word, about && (about.message || about)])]);
  globalThis.newSpan = (name, parent) => said.push([name, parent]) && Object.fromEntries(words);
  await traced({worker: "mail.send"}, "00-a-b-01 x=1", async () => ({error: new Error("no such user")}));
  assert.deepEqual(said, [
    ["mail.send", {traceparent: "00-a-b-01", tracestate: "x=1"}],
    ["recordException", "no such user"],
    ["setStatus", "no such user"],
    ["end", undefined],
  ]);
});
