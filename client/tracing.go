package client

import (
	"cmp"
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// trace starts a span for a caller's request, which covers all attempts. It returns the traceparent to send to
// servers, and the function that ends the span. Without a span of the client, the traceparent is that of the
// caller's span; it is empty if the request isn't sampled.
func (c *Client) trace(ctx context.Context, name string) (traceparent string, end func(error)) {
	caller := trace.SpanContextFromContext(ctx)
	end = func(error) {}
	if c.tracer != nil && c.sampler.ShouldTrace(caller) {
		var span trace.Span
		ctx, span = c.tracer.Start(ctx, "driftless "+name, trace.WithSpanKind(trace.SpanKindClient),
			trace.WithAttributes(attribute.String("db.system.name", "driftless"), attribute.String("db.operation.name", name)))
		end = func(err error) {
			if err != nil {
				failure := errorOf(err) // Its message may name a key.
				span.SetStatus(codes.Error, cmp.Or(failure.Reason, failure.code.String()))
			}
			span.End()
		}
	} else if !caller.IsSampled() {
		return "", end
	}
	header := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, header)
	return header["traceparent"], end
}
