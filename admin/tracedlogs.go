package admin

import (
	"context"
	"log/slog"

	"go.opentelemetry.io/otel/trace"
)

// WithTraces wraps a log handler so that log records can be matched with OpenTelemetry traces. If the context of a
// record carries a sampled span, the returned handler adds the attributes trace_id and span_id before it passes the
// record to h. If the logger has a group, as after [slog.Logger.WithGroup], both attributes are inside that group.
func WithTraces(h slog.Handler) slog.Handler { return tracedHandler{h} }

type tracedHandler struct{ slog.Handler }

// Handle implements [slog.Handler].
func (h tracedHandler) Handle(ctx context.Context, r slog.Record) error {
	if span := trace.SpanContextFromContext(ctx); span.IsSampled() {
		r.AddAttrs(slog.String("trace_id", span.TraceID().String()), slog.String("span_id", span.SpanID().String()))
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements [slog.Handler].
func (h tracedHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return tracedHandler{h.Handler.WithAttrs(attributes)}
}

// WithGroup implements [slog.Handler].
func (h tracedHandler) WithGroup(name string) slog.Handler {
	return tracedHandler{h.Handler.WithGroup(name)}
}
