// Package sampling decides which requests are traced.
package sampling

import (
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// A Sampler follows the caller's sampling decision, and samples other requests
// at a fixed rate. A percentage would cost most under high load without
// showing more. It is safe for concurrent use.
type Sampler struct {
	every time.Duration
	due   atomic.Bool // set by a timer, which is cheaper than reading the clock for each request
}

// New returns a sampler with a maximum rate per second for requests without a
// caller's decision. 0 samples none of them.
func New(second float64) *Sampler {
	s := &Sampler{every: time.Duration(min(float64(time.Second)/second, 1<<62))}
	if second > 0 {
		s.pause()
	}
	return s
}

func (s *Sampler) pause() { time.AfterFunc(s.every, func() { s.due.Store(true) }) }

// ShouldTrace reports whether to trace a request. Pass the zero SpanContext if the
// caller has no span.
func (s *Sampler) ShouldTrace(caller trace.SpanContext) bool {
	if caller.IsValid() {
		return caller.IsSampled()
	}
	if !s.due.Load() || !s.due.CompareAndSwap(true, false) {
		return false
	}
	s.pause()
	return true
}
