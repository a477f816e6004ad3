// Optional OpenTelemetry tracing. Each attempt gets a span whose parent is the span that enqueued the job.
//
// All 1.x copies of @opentelemetry/api share their providers through a global symbol. Reading that symbol instead of
// importing the package works with every bundler, whether or not the package is installed.
import {safely} from "../base/safely.js";

const stateBytes = 512; // the tracestate size that W3C Trace Context asks every system to propagate
const consumerKind = 4; // SpanKind.CONSUMER
const errorStatus = 2; // SpanStatusCode.ERROR
const accessor = {get: (carrier, key) => carrier[key], set: (carrier, key, value) => (carrier[key] = value), keys: Object.keys};

const providers = () => globalThis[Symbol.for("opentelemetry.js.api.1")] || {};

// Returns an immutable OpenTelemetry Context with the given entries.
const contextOf = (entries) => ({
  getValue: (key) => new Map(entries).get(key),
  setValue: (key, value) => contextOf([...entries, [key, value]]),
  deleteValue: (key) => contextOf(entries.filter(([other]) => other !== key)),
});

// Returns the current `traceparent`, followed by a space and the `tracestate` if it fits, or undefined outside a trace.
export function here() {
  const {context, propagation} = providers();
  if (!context || !propagation) return undefined;
  const carrier = {};
  propagation.inject(context.active(), carrier, accessor);
  const {traceparent, tracestate} = carrier;
  return traceparent && tracestate && tracestate.length <= stateBytes ? `${traceparent} ${tracestate}` : traceparent;
}

function endSpan(span, error) {
  if (error) {
    span.setAttribute("error.type", String(error.name || "_OTHER"));
    span.recordException(error);
    span.setStatus({code: errorStatus, message: error.message});
  }
  span.end();
}

// Runs an attempt in a new span. If the callback's result has a `failure`, records it in the span. An exception from
// the tracer goes to `onError` and does not change the attempt's outcome.
export function traced(job, trace, does, onError) {
  const {trace: provider, propagation} = providers();
  if (!provider) return does();
  let running;
  safely(() => {
    const [traceparent, ...rest] = (trace || "").split(" ");
    const carrier = {traceparent, tracestate: rest.join(" ") || undefined};
    const sender = propagation ? propagation.extract(contextOf([]), carrier, accessor) : contextOf([]);
    const attributes = {
      "messaging.system": "kathikon",
      "messaging.operation.name": "process",
      "messaging.operation.type": "process",
      "messaging.destination.name": job.queue,
      "messaging.message.id": job.id,
    };
    provider.getTracer("kathikon").startActiveSpan(job.worker, {kind: consumerKind, attributes}, sender, (span) => {
      running = does().then((end) => {
        safely(() => endSpan(span, end.failure), onError);
        return end;
      });
    });
  }, onError);
  return running || does();
}
