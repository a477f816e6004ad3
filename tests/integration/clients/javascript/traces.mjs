// Checks with the real OpenTelemetry SDK that an attempt's span continues the trace that enqueued its job.
import assert from "node:assert/strict";
import {SpanKind, SpanStatusCode, trace} from "@opentelemetry/api";
import {InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor} from "@opentelemetry/sdk-trace-node";
import {Client, JobFailed} from "kathikon";
import {Worker} from "kathikon/worker";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({spanProcessors: [new SimpleSpanProcessor(exporter)]}).register();
const tracer = trace.getTracer("test");

const worker = new Worker({log() {}}).handle("traced", () => {
  tracer.startSpan("query").end();
  throw new RangeError("no such row");
});
worker.start();

tracer.startActiveSpan("request", async (request) => {
  const job = await new Client().enqueue("traced", {}, {maxAttempts: 1});
  await assert.rejects(job.result(), JobFailed);
  await worker.end();
  const [query, attempt] = exporter.getFinishedSpans();
  assert.equal(attempt.parentSpanContext.spanId, request.spanContext().spanId);
  assert.equal(query.parentSpanContext.spanId, attempt.spanContext().spanId);
  assert.deepEqual([attempt.kind, attempt.status.code, attempt.attributes["error.type"]], [SpanKind.CONSUMER, SpanStatusCode.ERROR, "RangeError"]);
});
