package client

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func withCallerSpan(ctx context.Context, flags trace.TraceFlags) context.Context {
	return trace.ContextWithSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: flags}))
}

func traceparentOf(span trace.SpanContext) string {
	return fmt.Sprintf("00-%s-%s-%s", span.TraceID(), span.SpanID(), span.TraceFlags())
}

func (f *fakeCluster) expectTraceparents(want ...string) {
	f.t.Helper()
	var got []string
	for _, r := range f.received() {
		got = append(got, r.message.(*api.Question).GetTraceparent())
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("the traceparents are %q, want %q", got, want)
	}
}

func (f *fakeCluster) tracingClient(rate float64) (*Client, *tracetest.SpanRecorder) {
	spans := tracetest.NewSpanRecorder()
	return f.clientWith(&Config{Servers: []string{"a"}, Tracing: sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)), TraceRate: rate}), spans
}

func TestOneSpanCoversAllAttemptsOfATracedRequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = inSequence(serverError(protocol.NoLeader, time.Millisecond), nil, nil, serverError(protocol.WrongMachine, 0))
		c, spans := f.tracingClient(0)
		ctx := withCallerSpan(f.ctx, trace.FlagsSampled)
		c.Put(ctx, "key", nil)
		c.Get(ctx, "key", Linearizable)
		var got, sent []string
		for _, s := range spans.Ended() {
			attributes := attribute.NewSet(s.Attributes()...)
			got = append(got, formatResults(s.Name(), s.SpanKind(), s.Parent().SpanID(), s.EndTime().Sub(s.StartTime()), attributes.Encoded(attribute.DefaultEncoder()), s.Status()))
			sent = append(sent, traceparentOf(s.SpanContext()))
		}
		if want := []string{
			"driftless put client 0200000000000000 10ms db.operation.name=put,db.system.name=driftless {Unset }",
			"driftless get client 0200000000000000 0s db.operation.name=get,db.system.name=driftless {Error WRONG_MACHINE}",
		}; !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
		f.expectTraceparents(sent[0], sent[0], sent[0], sent[1])
	})
}

func TestRequestsWithoutATraceAreSampledAtTheConfiguredRate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c, spans := f.tracingClient(1)
		f.get(c)
		time.Sleep(1500 * time.Millisecond)
		c.Get(withCallerSpan(f.ctx, 0), "key", Linearizable)
		f.get(c)
		f.get(c)
		if len(spans.Ended()) != 1 {
			t.Fatalf("%d spans", len(spans.Ended()))
		}
		f.expectTraceparents("", "", traceparentOf(spans.Ended()[0].SpanContext()), "")
	})
}

func TestAClientWithoutTracingPassesOnASampledSpanOfTheCaller(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, f *fakeCluster) {
		f.start("a")
		c, sampled := f.client("a"), withCallerSpan(f.ctx, trace.FlagsSampled)
		c.Get(sampled, "key", Linearizable)
		c.Get(withCallerSpan(f.ctx, 0), "key", Linearizable)
		f.expectTraceparents(traceparentOf(trace.SpanContextFromContext(sampled)), "")
	})
}
