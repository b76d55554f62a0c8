package requests_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

const sampledCaller = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"

// takeSpans returns the different spans since the last call, each as "parent > name", its trace state and its error.
func takeSpans(spans *tracetest.SpanRecorder) (lines []string) {
	names := map[string]string{"0123456789abcdef": "caller"}
	for _, span := range spans.Ended() {
		names[span.SpanContext().SpanID().String()] = span.Name()
	}
	for _, span := range spans.Ended() {
		line := fmt.Sprint(names[span.Parent().SpanID().String()], " > ", span.Name(), " ",
			span.SpanContext().TraceState(), span.Status().Description)
		lines = append(lines, strings.TrimSpace(strings.ReplaceAll(line, api.KeyValue_ServiceDesc.ServiceName+"/", "")))
	}
	spans.Reset()
	slices.Sort(lines)
	return slices.Compact(lines)
}

func expectSpans(c *fixtures.Cluster, spans *tracetest.SpanRecorder, want ...string) {
	c.Helper()
	synctest.Wait()
	if got := takeSpans(spans); !slices.Equal(got, want) {
		c.Errorf("got the spans %q, want %q", got, want)
	}
}

// spansOfPut returns the spans of the server's steps for a Put, and others.
func spansOfPut(others ...string) []string {
	return slices.Sorted(slices.Values(append(others, "Put > append", "Put > apply", "Put > fsync", "Put > quorum", "Put > reply")))
}

func TestASampledRequestHasASpanWithItsErrorOrTheServersSteps(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	fixtures.WithCluster(t, 1, fixtures.WithTracing(spans), func(c *fixtures.Cluster) {
		spans.Reset()
		store := api.NewKeyValueClient(c.Dial(1))
		sampled := metadata.AppendToOutgoingContext(c.Ctx, tracing.Header, sampledCaller, tracing.StateHeader, "a=1",
			tracing.StateHeader, "b=2")
		store.Put(c.Ctx, &api.PutRequest{Key: "a"})
		store.Put(metadata.AppendToOutgoingContext(c.Ctx, tracing.Header, protocol.NotSampled), &api.PutRequest{Key: "a"})
		expectSpans(c, spans)
		store.Put(sampled, &api.PutRequest{Key: "a"})
		expectSpans(c, spans, spansOfPut("caller > Put a=1,b=2")...)
		store.Get(metadata.AppendToOutgoingContext(c.Ctx, tracing.Header, sampledCaller), &api.GetRequest{})
		expectSpans(c, spans, "caller > Get "+protocol.BadKey)

		traced := fmt.Sprintf("traceparent:%q ", sampledCaller)
		sendQuestions(c, recordPipeline(c, 1), 0, traced+`put:{key:"a"}`, traced+`get:{}`, `delete:{key:"a"}`)
		expectSpans(c, spans, spansOfPut("caller > Put", "caller > Get "+protocol.BadKey)...)
	})
}

func TestATraceFollowsARequestOverHTTPToTheLeader(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	fixtures.WithCluster(t, 2, fixtures.WithTracing(spans), func(c *fixtures.Cluster) {
		spans.Reset()
		fixtures.ExpectExchanges(c, c.Follower(), []fixtures.Exchange{
			{"PUT /v1/keys/a\ntracestate: a=1\ntraceparent: " + sampledCaller, "", 200, ""},
			{"GET /v1/keys/\ntraceparent: " + sampledCaller, "", 400, ""},
		})
		expectSpans(c, spans, spansOfPut("caller > PUT a=1", "PUT > Put a=1", "caller > GET "+protocol.BadKey)...)
	})
}

func TestATraceThatIsNotSampledIsNotPassedOn(t *testing.T) {
	ctx := trace.ContextWithSpanContext(t.Context(),
		trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}}))
	if sent, _ := metadata.FromOutgoingContext(tracing.Outgoing(ctx)); len(sent) > 0 || new(tracing.Tracer).Sampled(ctx) != (server.Trace{}) {
		t.Errorf("the leader gets %v, and the server %v", sent, new(tracing.Tracer).Sampled(ctx))
	}
}

func TestAnElectionIsATraceOfItsOwnWithItsPartsAndTimes(t *testing.T) {
	spans, begin := tracetest.NewSpanRecorder(), time.Unix(100, 0)
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
	defer provider.Shutdown(context.Background())
	tracing.New(provider, 0).Ended(&server.Span{
		Name: "election", Begin: begin, End: begin.Add(time.Second), Parts: []server.Span{{Name: "vote"}},
	})
	ended := spans.Ended()
	if got := takeSpans(spans); !slices.Equal(got, []string{"> election", "election > vote"}) ||
		ended[1].EndTime().Sub(ended[1].StartTime()) != time.Second {
		t.Errorf("got %q", got)
	}
}
