// Tests trace propagation with a minimal OpenTelemetry stub and a fake node.
import assert from "node:assert/strict";
import {createServer} from "node:http";
import {test} from "node:test";
import {Client} from "kathikon";
import {traced} from "../lib/trace.js";

/* global globalThis */
// The providers that an OpenTelemetry SDK registers.
globalThis[Symbol.for("opentelemetry.js.api.1")] = {
  context: {active: () => globalThis.activeTrace},
  propagation: {inject: (from, to) => Object.assign(to, from), extract: (root, from) => from},
  trace: {getTracer: () => ({startActiveSpan: (name, options, parent, does) => does(globalThis.newSpan(name, parent, options))})},
};

test("jobs carry the trace of their sender to nodes that know traces", async (t) => {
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
  const said = [];
  const words = ["setAttribute", "recordException", "setStatus", "end"].map((word) => [word, (about) => said.push([word, about && (about.message || about)])]);
  globalThis.newSpan = (name, parent, {attributes}) => said.push([name, parent, attributes["messaging.operation.name"]]) && Object.fromEntries(words);
  await traced({worker: "mail.send"}, "00-a-b-01 x=1", async () => ({failure: new Error("no such user")}));
  assert.deepEqual(said, [
    ["mail.send", {traceparent: "00-a-b-01", tracestate: "x=1"}, "process"],
    ["setAttribute", "error.type"],
    ["recordException", "no such user"],
    ["setStatus", "no such user"],
    ["end", undefined],
  ]);
});

test("a tracer that throws does not change the attempt", async () => {
  const errors = [];
  for (const newSpan of [() => assert.fail("no span"), () => ({end: () => assert.fail("no end")})]) {
    globalThis.newSpan = newSpan;
    let runs = 0;
    assert.deepEqual(await traced({}, "", async () => ({value: ++runs}), (error) => errors.push(error.message)), {value: 1});
  }
  assert.deepEqual(errors, ["no span", "no end"]);
});
