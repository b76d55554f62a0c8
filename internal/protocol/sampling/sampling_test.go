package sampling_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol/sampling"
)

func TestSoManyRequestsASecondAreFollowedHoweverManyThereAre(t *testing.T) {
	for second, want := range map[float64]int64{0: 0, 0.1: 1, 2: 20, 1e6: 1000} { // there are 1,000 moments with 10 requests each
		virtualtime.Test(t, func(t *testing.T) {
			sampler := sampling.New(second)
			var followed atomic.Int64
			for range 1000 {
				time.Sleep(10 * time.Millisecond)
				synctest.Wait()
				var callers sync.WaitGroup
				for range 10 {
					callers.Go(func() {
						if sampler.ShouldTrace(trace.SpanContext{}) {
							followed.Add(1)
						}
					})
				}
				callers.Wait()
			}
			if followed.Load() != want {
				t.Errorf("%v a second: %d were followed in 10 seconds, and not %d", second, followed.Load(), want)
			}
		})
	}
}

func TestTheCallersDecisionIsFollowed(t *testing.T) {
	caller := trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}}
	unsampled := trace.NewSpanContext(caller)
	caller.TraceFlags = trace.FlagsSampled
	sampled := trace.NewSpanContext(caller)
	none, all := sampling.New(0), sampling.New(1e9)
	for range 100 {
		if !none.ShouldTrace(sampled) || all.ShouldTrace(unsampled) {
			t.Fatal("a caller's decision was not kept to")
		}
	}
}
