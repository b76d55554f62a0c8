package admin_test

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.opentelemetry.io/otel/trace"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// A receiver takes traces by OTLP, as a collector does.
type receiver struct {
	collector.UnimplementedTraceServiceServer
	address string

	mutex sync.Mutex
	spans []exportedSpan
}

// An exportedSpan is a span with the name of its exporter.
type exportedSpan struct {
	*otlp.Span
	by, service string
}

func receive(t testing.TB) *receiver {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &receiver{address: "http://" + listener.Addr().String()}
	taking := grpc.NewServer()
	collector.RegisterTraceServiceServer(taking, r)
	go func() { _ = taking.Serve(listener) }()
	t.Cleanup(taking.Stop)
	return r
}

// Export implements [collector.TraceServiceServer].
func (r *receiver) Export(_ context.Context, request *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, resource := range request.GetResourceSpans() {
		about := map[string]string{}
		for _, attribute := range resource.GetResource().GetAttributes() {
			about[attribute.GetKey()] = attribute.GetValue().GetStringValue()
		}
		for _, scope := range resource.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				r.spans = append(r.spans, exportedSpan{span, about["service.instance.id"], about["service.name"]})
			}
		}
	}
	return &collector.ExportTraceServiceResponse{}, nil
}

// traced starts a cluster whose servers and client export spans to a collector. The returned function flushes them.
func traced(t testing.TB, collector string, rate float64) (*cluster, func()) {
	t.Helper()
	providers, flushes := map[raft.ID]trace.TracerProvider{}, []func(context.Context) error{}
	for id := range raft.ID(4) {
		name := fmt.Sprintf("server %d", id)
		if id == 0 {
			name = "client"
		}
		provider, err := admin.Traces(t.Context(), &admin.TracesConfig{Collector: collector, Server: name})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = provider.Shutdown(context.Background()) })
		providers[id], flushes = provider, append(flushes, provider.ForceFlush)
	}
	return startCluster(t, providers, rate), func() {
		for _, flush := range flushes {
			if err := flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// hops returns the spans of the latest trace that has a span of the given name, by exporter, name and parent's name.
func (r *receiver) hops(last string) map[string]exportedSpan {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	var whole []byte
	for _, s := range r.spans {
		if s.GetName() == last {
			whole = s.GetTraceId()
		}
	}
	names, hops := map[string]string{}, map[string]exportedSpan{}
	for _, s := range r.spans {
		names[string(s.GetSpanId())] = s.GetName()
	}
	for _, s := range r.spans {
		if string(s.GetTraceId()) == string(whole) {
			hops[s.by+": "+names[string(s.GetParentSpanId())]+" > "+s.GetName()] = s
		}
	}
	return hops
}

// putHops are all hops of a put, named as [receiver.hops] does.
func (c *cluster) putHops(leader raft.ID) []string {
	const call = "driftless.v1.KeyValue/Put"
	all := []string{"client:  > driftless put", fmt.Sprintf("server %d: driftless put > %s", leader, call)}
	for id := range c.Services {
		names := []string{"append", "fsync", "apply"}
		if id == leader {
			names = append(names, "quorum", "reply")
		}
		for _, name := range names {
			all = append(all, fmt.Sprintf("server %d: %s > %s", id, call, name))
		}
	}
	return all
}

func TestOneTraceFollowsAWriteFromTheClientThroughEveryServerAndBack(t *testing.T) {
	r := receive(t)
	c, flush := traced(t, r.address, sampleAll)
	t.Parallel()
	c.Leader()
	var leader raft.ID
	var hops map[string]exportedSpan
	var want []string
	c.Until("every hop of a write was told", func() bool { // the first ones may change leaders
		if _, err := c.Put(t.Context(), "key", []byte("value")); err != nil {
			t.Fatal(err)
		}
		leader = c.Leader()
		want = c.putHops(leader)
		flush()
		hops = r.hops("driftless put")
		return !slices.ContainsFunc(want, func(name string) bool { return hops[name].Span == nil })
	})
	slices.SortFunc(want, func(a, b string) int {
		return cmp.Compare(hops[a].GetStartTimeUnixNano(), hops[b].GetStartTimeUnixNano())
	})
	whole := hops["client:  > driftless put"]
	if exposed := c.openMetrics(leader); !strings.Contains(exposed, fmt.Sprintf(`# {trace_id="%x"} `, whole.GetTraceId())) {
		t.Errorf("no metric leads to trace %x", whole.GetTraceId())
	}
	for _, name := range want {
		hop := hops[name]
		t.Logf("%8.3f ms  %8.3f ms  %s", float64(hop.GetStartTimeUnixNano()-whole.GetStartTimeUnixNano())/1e6,
			float64(hop.GetEndTimeUnixNano()-hop.GetStartTimeUnixNano())/1e6, name)
		if hop.GetStartTimeUnixNano() < whole.GetStartTimeUnixNano() || hop.GetEndTimeUnixNano() < hop.GetStartTimeUnixNano() {
			t.Errorf("%s begins before it was caused, or ends before it begins", name)
		}
	}
}

func TestElectionsAreTracesOfTheirOwnHoweverFewRequestsAreSampled(t *testing.T) {
	r := receive(t)
	c, flush := traced(t, r.address, 0)
	t.Parallel()
	leader := c.Leader()
	if _, err := c.Put(t.Context(), "key", nil); err != nil {
		t.Fatal(err)
	}
	c.Until("an election was told", func() bool { flush(); return len(r.hops("election")) > 0 })
	if _, told := r.hops("election")[fmt.Sprintf("server %d: election > vote", leader)]; !told {
		t.Errorf("server %d leads, and there is %v", leader, slices.Collect(maps.Keys(r.hops("election"))))
	}
	if hops := r.hops("driftless put"); len(hops) > 0 {
		t.Errorf("unexpected spans: %v", slices.Collect(maps.Keys(hops)))
	}
}

func TestACallersOwnTraceIsFollowedThroughTheServersHoweverFewOthersAre(t *testing.T) {
	r := receive(t)
	c, flush := traced(t, r.address, 0)
	t.Parallel()
	const caller = "0af7651916cd43dd8448eb211c80319c"
	c.Until("a caller's trace reached the leader, by way of another server", func() bool {
		leader := c.Leader()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut,
			"http://"+c.Services[leader%3+1].Address()+"/v1/keys/key", strings.NewReader("value"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("traceparent", "00-"+caller+"-b7ad6b7169203331-01")
		request.Header.Add("tracestate", "one=1")
		request.Header.Add("tracestate", "two=2")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil {
			t.Fatal(err)
		}
		flush()
		hop, told := r.hops(http.MethodPut)[fmt.Sprintf("server %d: driftless.v1.KeyValue/Put > quorum", leader)]
		return told && hex.EncodeToString(hop.GetTraceId()) == caller
	})
	for name, hop := range r.hops(http.MethodPut) {
		if hop.GetKind() == otlp.Span_SPAN_KIND_SERVER && hop.GetTraceState() != "one=1,two=2" {
			t.Errorf("%s has the trace state %q", name, hop.GetTraceState())
		}
	}
}

func TestTheEnvironmentNamesTheService(t *testing.T) {
	for variable, want := range map[string]string{"": "driftless", "locks": "locks"} {
		t.Setenv("OTEL_SERVICE_NAME", variable)
		t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "malformed")
		r := receive(t)
		provider, err := admin.Traces(t.Context(), &admin.TracesConfig{Collector: r.address, Server: "one"})
		if err != nil {
			t.Fatal(err)
		}
		_, span := provider.Tracer("test").Start(t.Context(), "span")
		span.End()
		if err := provider.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := r.hops("span")["one:  > span"].service; got != want {
			t.Errorf("with %q the service is %q", variable, got)
		}
	}
}

func TestAFailedSpanHasTheReasonButNotTheKey(t *testing.T) {
	r := receive(t)
	c, flush := traced(t, r.address, sampleAll)
	t.Parallel()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/v1/keys/secret-name?revision=7", strings.NewReader("value"))
	request.Header.Set("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	response := httptest.NewRecorder()
	c.Services[c.Leader()].Handler().ServeHTTP(response, request)
	flush()
	var got []string
	for _, span := range r.hops(http.MethodPut) {
		if message := span.GetStatus().GetMessage(); message != "" {
			got = append(got, message)
		}
	}
	if want := []string{"MISMATCH"}; !slices.Equal(got, want) || !strings.Contains(response.Body.String(), "secret-name") {
		t.Errorf("got the statuses %q for %s, want %q for an error that names the key", got, response.Body, want)
	}
}

func TestTheConsolesRequestsAreNotTraced(t *testing.T) {
	r := receive(t)
	provider, err := admin.Traces(t.Context(), &admin.TracesConfig{Collector: r.address})
	if err != nil {
		t.Fatal(err)
	}
	c := servicetest.StartCluster(t, nil, func(_ raft.ID, config *service.Config) { config.Tracing, config.TraceRate = provider, sampleAll })
	t.Parallel()
	c.Leader()
	for range 10 {
		if _, err := c.Services[1].StatusAt(t.Context(), c.Services[2].Address()); err != nil {
			t.Fatal(err)
		}
	}
	if err := provider.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if hops := r.hops("driftless.v1.Cluster/Status"); len(hops) > 0 {
		t.Errorf("unexpected spans: %v", slices.Collect(maps.Keys(hops)))
	}
}

func TestTracesNeedTheURLOfACollector(t *testing.T) {
	for _, collector := range []string{"", "10.0.0.1:4317", "collector"} {
		if traces, err := admin.Traces(t.Context(), &admin.TracesConfig{Collector: collector}); err == nil {
			t.Errorf("the collector %q is accepted: %v", collector, traces.Shutdown(t.Context()))
		}
	}
}
