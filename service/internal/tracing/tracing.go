// Package tracing creates the spans of requests, and passes traces on to other servers.
package tracing

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/sampling"
	"github.com/driftless-raft/driftless/server"
)

// Tracer creates spans for the requests of clients and, as the [server.Tracer], for what the server does. It is nil if
// no spans are wanted.
type Tracer struct {
	tracer  trace.Tracer
	sampler *sampling.Sampler
}

// The W3C's trace context, in HTTP headers and gRPC metadata alike.
const (
	Header      = "traceparent" // names the caller's span
	StateHeader = "tracestate"  // belongs to tracing systems, and is passed on
)

// New returns nil without a provider. The rate limits the sampled requests a second that belong to no trace.
func New(provider trace.TracerProvider, rate float64) *Tracer {
	if provider == nil {
		return nil
	}
	return &Tracer{provider.Tracer("github.com/driftless-raft/driftless/service"), sampling.New(rate)}
}

// Start starts a span for a sampled request, as a child of the caller's span if there is one, and returns the function
// that ends it. The sampling is decided here, because asking the provider would cost more than the request.
func (t *Tracer) Start(ctx context.Context, name, caller string, state ...string) (context.Context, func(error)) {
	var parent trace.SpanContext
	if caller != "" {
		ctx = propagation.TraceContext{}.Extract(ctx,
			propagation.MapCarrier{Header: caller, StateHeader: strings.Join(state, ",")})
		parent = trace.SpanContextFromContext(ctx)
	}
	if !t.sampler.ShouldTrace(parent) {
		return ctx, noSpan
	}
	ctx, span := t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
	return ctx, func(err error) {
		if err != nil {
			span.SetStatus(codes.Error, status.Convert(err).Message())
		}
		span.End()
	}
}

func noSpan(error) {}

// Unary is a [grpc.UnaryServerInterceptor] that creates a span for each call.
func (t *Tracer) Unary(
	ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	if t == nil {
		return handle(ctx, request)
	}
	caller := ""
	if values := metadata.ValueFromIncomingContext(ctx, Header); len(values) > 0 {
		caller = values[0]
	}
	ctx, end := t.Start(ctx, call.FullMethod[1:], caller, metadata.ValueFromIncomingContext(ctx, StateHeader)...)
	answer, err := handle(ctx, request)
	end(err)
	return answer, err
}

// Outgoing adds the context's span to the metadata of a request to another server.
func Outgoing(ctx context.Context) context.Context {
	if !trace.SpanContextFromContext(ctx).IsSampled() {
		return ctx
	}
	header := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, header)
	for name, value := range header {
		ctx = metadata.AppendToOutgoingContext(ctx, name, value)
	}
	return ctx
}

// Sampled implements [server.Tracer].
func (*Tracer) Sampled(ctx context.Context) server.Trace {
	span := trace.SpanContextFromContext(ctx)
	if !span.IsSampled() {
		return server.Trace{}
	}
	return server.Trace{ID: span.TraceID(), Parent: span.SpanID()}
}

// Ended implements [server.Tracer]. It returns quickly, because the provider exports spans in another goroutine.
func (t *Tracer) Ended(s *server.Span) {
	ctx := context.Background()
	if s.Trace != (server.Trace{}) {
		ctx = trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
			TraceID: s.Trace.ID, SpanID: s.Trace.Parent, TraceFlags: trace.FlagsSampled, Remote: true,
		}))
	}
	t.record(ctx, s)
}

func (t *Tracer) record(ctx context.Context, s *server.Span) {
	ctx, span := t.tracer.Start(ctx, s.Name, trace.WithTimestamp(s.Begin), trace.WithAttributes(
		attribute.Int64("driftless.server", int64(s.Server)), attribute.Int64("driftless.term", int64(s.Term)),
		attribute.Int64("driftless.index", int64(s.Index))))
	for i := range s.Parts {
		t.record(ctx, &s.Parts[i])
	}
	span.End(trace.WithTimestamp(s.End))
}
