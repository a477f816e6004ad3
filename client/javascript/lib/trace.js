// Optional OpenTelemetry tracing. Each attempt gets a span whose parent is the span that enqueued the job.
const stateBytes = 512; // the tracestate size that W3C Trace Context asks every system to propagate
let api; // null if OpenTelemetry is not installed
const loaded = import("@opentelemetry/api").then((found) => (api = found), () => (api = null));

export const mayTrace = () => api !== null;

// Returns the current `traceparent`, followed by a space and the `tracestate` if it fits, or undefined outside a trace.
export async function here() {
  await loaded;
  if (!api) return undefined;
  const carrier = {};
  api.propagation.inject(api.context.active(), carrier);
  const {traceparent, tracestate} = carrier;
  return traceparent && tracestate && tracestate.length <= stateBytes ? `${traceparent} ${tracestate}` : traceparent;
}

// Runs an attempt in a new span. If the callback's result has an `error`, records it in the span.
export async function traced(job, trace, does) {
  await loaded;
  if (!api) return does();
  const [traceparent, ...rest] = (trace || "").split(" ");
  const sender = api.propagation.extract(api.ROOT_CONTEXT, {traceparent, tracestate: rest.join(" ") || undefined});
  const attributes = {"messaging.system": "kathikon", "messaging.destination.name": job.queue, "messaging.message.id": job.id};
  return api.trace.getTracer("kathikon").startActiveSpan(job.worker, {kind: api.SpanKind.CONSUMER, attributes}, sender, async (span) => {
    const end = await does();
    if (end.error) {
      span.recordException(end.error);
      span.setStatus({code: api.SpanStatusCode.ERROR, message: end.error.message});
    }
    span.end();
    return end;
  });
}
