// Package tracing creates OpenTelemetry spans for the requests of clients and for the server's own work, and passes the
// trace context on when a request is forwarded to another server.
//
// Tracing must cost almost nothing for a request that is not sampled. So this package makes the sampling decision
// itself, before it calls the provider. It follows the caller's decision if there is one, and samples other requests at
// a limited rate.
package tracing

import (
	"cmp"
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol/sampling"
	"github.com/driftless-raft/driftless/server"
)

// A Tracer creates spans for the requests of clients and, as the [server.Tracer], for what the server does. It is safe
// for concurrent use. A nil *Tracer means that tracing is off: [Tracer.Unary] accepts nil, but callers of
// [Tracer.Start] must check for nil first.
type Tracer struct {
	tracer  trace.Tracer
	sampler *sampling.Sampler
}

// These are the names of the W3C Trace Context headers, in HTTP and in gRPC metadata alike.
const (
	// Header identifies the caller's span, and says whether the caller's trace is sampled.
	Header = "traceparent"
	// StateHeader carries data that belongs to tracing systems, and is passed on.
	StateHeader = "tracestate"
)

// New returns a tracer that uses a provider, or nil if the provider is nil. rate is how many requests per second are
// sampled at most among those that belong to no trace. 0 samples none of them.
func New(provider trace.TracerProvider, rate float64) *Tracer {
	if provider == nil {
		return nil
	}
	return &Tracer{provider.Tracer("github.com/driftless-raft/driftless/service"), sampling.New(rate)}
}

// Start starts a span for a request if the request is sampled. caller and state are the values of the request's
// [Header] and [StateHeader], if it has them, and the span becomes a child of the caller's span. Start returns the
// context for serving the request, and a function that must be called with the request's outcome to end the span.
//
// The sampling is decided here, because asking the provider would cost more than serving the request.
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
			reason, _ := errorinfo.Reason(err) // The message may name a key.
			span.SetStatus(codes.Error, cmp.Or(reason, status.Code(err).String()))
		}
		span.End()
	}
}

func noSpan(error) {}

// Unary is a [grpc.UnaryServerInterceptor] that creates a span for each sampled call.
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

// Outgoing returns the context for a gRPC request to another server. If the context has a sampled span, Outgoing adds
// that span to the outgoing metadata, so that the other server continues the trace.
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

// Sampled implements [server.Tracer]. It returns the zero Trace unless the context has a sampled span.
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

// record creates a span that has already ended, with its parts as child spans.
func (t *Tracer) record(ctx context.Context, s *server.Span) {
	ctx, span := t.tracer.Start(ctx, s.Name, trace.WithTimestamp(s.Begin), trace.WithAttributes(
		attribute.Int64("driftless.server", int64(s.Server)), attribute.Int64("driftless.term", int64(s.Term)),
		attribute.Int64("driftless.index", int64(s.Index))))
	for i := range s.Parts {
		t.record(ctx, &s.Parts[i])
	}
	span.End(trace.WithTimestamp(s.End))
}
