package admin_test

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// What Jaeger says of traces; times are in microseconds.
type shownTraces struct {
	Data []struct {
		Spans     []shownSpan
		Processes map[string]struct {
			Tags []struct {
				Key   string
				Value any
			}
		}
	}
}

type shownSpan struct {
	SpanID, OperationName, ProcessID string
	References                       []struct{ SpanID string }
	StartTime, Duration              int64
}

// hops are the spans of each trace, named as [receiver.hops] does.
func (s *shownTraces) hops() []map[string]shownSpan {
	var all []map[string]shownSpan
	for _, trace := range s.Data {
		names, hops := map[string]string{}, map[string]shownSpan{}
		for _, span := range trace.Spans {
			names[span.SpanID] = span.OperationName
		}
		for _, span := range trace.Spans {
			by, within := any(""), ""
			for _, tag := range trace.Processes[span.ProcessID].Tags {
				if tag.Key == "service.instance.id" {
					by = tag.Value
				}
			}
			if len(span.References) > 0 {
				within = names[span.References[0].SpanID]
			}
			hops[fmt.Sprintf("%v: %s > %s", by, within, span.OperationName)] = span
		}
		all = append(all, hops)
	}
	return all
}

// jaeger starts one, and returns where it takes traces and where it answers questions.
func jaeger(t *testing.T) (collector, answers string) {
	t.Helper()
	program := os.Getenv("JAEGER")
	if program == "" {
		t.Skip("takes minutes to build Jaeger: deploy/observability/jaeger/run")
	}
	taking, answering := freeAddress(t), freeAddress(t)
	arguments := []string{"--collector.otlp.grpc.host-port=" + taking, "--query.http-server.host-port=" + answering, "--log-level=error"}
	for _, other := range []string{
		"admin.http.", "collector.grpc-server.", "collector.http-server.", "collector.otlp.http.", "http-server.", "query.grpc-server.",
		"processor.jaeger-binary.server-", "processor.jaeger-compact.server-", "processor.zipkin-compact.server-",
	} {
		arguments = append(arguments, "--"+other+"host-port=127.0.0.1:0")
	}
	ctx, kill := context.WithCancel(context.WithoutCancel(t.Context())) // servers tell it of their last spans
	process := exec.CommandContext(ctx, program, arguments...)
	process.Env = append(os.Environ(), "SPAN_STORAGE_TYPE=memory", "OTEL_TRACES_SAMPLER=always_off") // or it sends its own spans to the default port
	process.Stdout, process.Stderr = t.Output(), t.Output()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		kill()
		_ = process.Wait() // it was killed
	})
	return "http://" + taking, "http://" + answering
}

func TestJaegerShowsEveryHopOfAWriteWithItsDuration(t *testing.T) {
	collector, answers := jaeger(t)
	c, flush := traced(t, collector, sampleAll)
	c.Leader()
	c.Until("Jaeger answers", func() bool { return getJSON(t, answers+"/api/services", new(shownTraces)) })
	question := answers + "/api/traces?" + url.Values{"service": {"driftless"}, "operation": {"driftless put"}}.Encode()
	var want []string
	var whole map[string]shownSpan
	c.Until("Jaeger shows a whole write", func() bool {
		if _, err := c.Put(t.Context(), "key", []byte("value")); err != nil {
			t.Fatal(err)
		}
		want = c.putHops(c.Leader())
		flush()
		var shown shownTraces
		if !getJSON(t, question, &shown) {
			return false
		}
		for _, hops := range shown.hops() {
			if !slices.ContainsFunc(want, func(name string) bool { return hops[name].SpanID == "" }) {
				whole = hops
			}
		}
		return whole != nil
	})
	slices.SortFunc(want, func(a, b string) int { return int(whole[a].StartTime - whole[b].StartTime) })
	begin := whole["client:  > driftless put"].StartTime
	for _, name := range want {
		hop := whole[name]
		t.Logf("%8v  %8v  %s", time.Duration(hop.StartTime-begin)*time.Microsecond, time.Duration(hop.Duration)*time.Microsecond, name)
		if hop.StartTime < begin || strings.HasSuffix(name, "fsync") && hop.Duration == 0 {
			t.Errorf("%s begins before the client has asked, or takes no time", name)
		}
	}
}
