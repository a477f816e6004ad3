// Prints the error type of a snoozed attempt's span. The tracer is an imitation, because Debian does not package OpenTelemetry.
/* global globalThis */
import {Client, Snooze} from "kathikon";
import {Worker} from "kathikon/worker";

const worker = new Worker({queues: ["spans"], log: (text) => console.error(text)}).handle("snooze", () => Promise.reject(new Snooze(3600000)));
const attributes = new Map();
const span = {setAttribute: (name, value) => attributes.set(name, value), recordException() {}, setStatus() {}, end: () => worker.stop()};
globalThis[Symbol.for("opentelemetry.js.api.1")] = {trace: {getTracer: () => ({startActiveSpan: (name, options, context, run) => run(span)})}};

new Client().enqueue("snooze", {}, {queue: "spans"})
  .then(() => worker.run())
  .then(() => console.log(`span of a snoozed attempt: error.type=${attributes.get("error.type")}`));
