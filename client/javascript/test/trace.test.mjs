// Tests trace propagation with a minimal OpenTelemetry stub and a fake node.
import assert from "node:assert/strict";
import {test} from "node:test";
import {clientOf, fakeNode} from "./fake_node.mjs";
import {traced} from "../lib/handler/trace.js";

// The providers that an OpenTelemetry SDK registers.
globalThis[Symbol.for("opentelemetry.js.api.1")] = {
  context: {active: () => globalThis.activeTrace},
  propagation: {inject: (from, to) => Object.assign(to, from), extract: (root, from) => from},
  trace: {getTracer: () => ({startActiveSpan: (name, options, parent, does) => does(globalThis.newSpan(name, parent, options))})},
};

test("jobs carry the trace of their sender, if it has one", async (t) => {
  const node = await fakeNode(t, () => [200, {new: 1, exists: 0, errors: []}]);
  const client = clientOf(t, [node]);
  for (const trace of [undefined, {traceparent: "00-a-b-01", tracestate: "x=1"}]) {
    globalThis.activeTrace = trace;
    await client.enqueue("w");
    await client.enqueueMany([{worker: "w"}]);
  }
  assert.deepEqual(node.requests.map(({body}) => body.trace), [undefined, undefined, "00-a-b-01 x=1", "00-a-b-01 x=1"]);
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
