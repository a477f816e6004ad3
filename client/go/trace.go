package kathikon

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Tracing connects the package to a tracing library such as OpenTelemetry, without depending on
// one. Either function may be nil. If one panics, the job continues without a trace.
type Tracing struct {
	// Inject writes the trace context of ctx to the carrier. The client calls it for each new job.
	Inject func(ctx context.Context, carrier Carrier)
	// Start starts a consumer span for an attempt and returns the handler's context. The worker
	// calls end when the handler has returned. If the attempt failed, end receives the error and
	// the value for the attribute error.type.
	Start func(ctx context.Context, span Span) (_ context.Context, end func(err error, errorType string))
}

// Span describes the span for one attempt of a job.
type Span struct {
	Name       string            // the task name
	Parent     Carrier           // the trace context of the enqueue; empty if the job has none
	Attributes map[string]string // OpenTelemetry's messaging attributes
}

// Carrier holds the W3C headers traceparent and tracestate. It implements OpenTelemetry's
// TextMapCarrier.
type Carrier map[string]string

// Get returns a header's value, or "".
func (c Carrier) Get(key string) string { return c[key] }

// Set stores a header.
func (c Carrier) Set(key, value string) { c[key] = value }

// Keys returns the names of the headers.
func (c Carrier) Keys() (keys []string) {
	for key := range c {
		keys = append(keys, key)
	}
	return keys
}

// traceContext returns the traceparent of ctx, followed by a space and the tracestate if it fits.
// It returns "" outside a trace.
func (c *Client) traceContext(ctx context.Context) string {
	tracing, carrier := c.config.Tracing, Carrier{}
	if tracing == nil || tracing.Inject == nil {
		return ""
	}
	callHook(c.log, "the tracing function Inject", func() { tracing.Inject(ctx, carrier) })
	parent := carrier["traceparent"]
	if whole := strings.TrimSpace(parent + " " + carrier["tracestate"]); parent != "" && len(whole) <= maxTraceBytes {
		return whole
	}
	return parent
}

// startSpan returns the handler's context, and the function to call with the handler's error.
func (c *Client) startSpan(r *Running) (context.Context, func(error)) {
	if c == nil || c.config.Tracing == nil || c.config.Tracing.Start == nil {
		return r.ctx, func(error) {}
	}
	r.markStarted()
	span := Span{Name: r.Task, Parent: Carrier{}, Attributes: map[string]string{"messaging.system": "kathikon",
		"messaging.operation.name": "process", "messaging.operation.type": "process",
		"messaging.destination.name": r.Queue, "messaging.message.id": r.ID}}
	if parent, state, _ := strings.Cut(r.Trace, " "); parent != "" {
		span.Parent = Carrier{"traceparent": parent, "tracestate": state}
	}
	var ctx context.Context
	var end func(error, string)
	if callHook(c.log, "the tracing function Start", func() { ctx, end = c.config.Tracing.Start(r.ctx, span) }); ctx == nil {
		ctx = r.ctx
	}
	return ctx, func(err error) {
		if r.timedOut.Load() && (err == nil || IsSnooze(err)) {
			err = errors.New("time limit")
		}
		if end != nil {
			callHook(c.log, "the tracing function end", func() { end(spanError(err)) })
		}
	}
}

// spanError returns the error and error type that a span records. A snooze is not a failure.
func spanError(err error) (error, string) {
	typed := err
	if requested := requestedOutcome(err); err == nil || requested != nil && requested.verb == "snooze" {
		return nil, ""
	} else if requested != nil {
		typed = requested.cause
	}
	return explain(err), fmt.Sprintf("%T", typed)
}
