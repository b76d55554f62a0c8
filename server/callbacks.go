package server

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
)

// Callbacks
//
// An application's code may block for any length of time, but a leader that misses its heartbeats is replaced. So the
// main loop keeps one invariant, except while the server is empty, starting or stopping:
//
//	It calls the application's code only while the stand-in can take over.
//
// The stand-in is the second goroutine of package applier, which runs the loop during a slow call. It never calls the
// application's code itself, so the state machine is "free" only in the turns of the main goroutine.
//
// The applier keeps the invariant for the state machine and for the functions of reads. This file keeps it for the
// callbacks of [Calls] and for the [Tracer]: the parts of the loop only collect completed calls and spans, and
// [mainLoop.callBack] delivers them at the end of a turn. The logger is behind a queue, and the state machine's Needs
// runs in the goroutine that proposes. statemachine/README.md lists all callbacks.

// Callbacks implements [hosting.Server].
func (s ownedServer) Callbacks() *hosting.Callbacks { return &s.loop.background.callbacks }

// spansMax is how many spans may wait for the tracer while the state machine is busy. Further spans are dropped.
const spansMax = 1 << 14

// endSpan queues a finished span, which [mainLoop.callBack] passes to the tracer.
func (r *replica) endSpan(s *Span) {
	if len(r.spans) < spansMax {
		r.spans = append(r.spans, s)
	}
}

// callBack passes completed calls to their callbacks, and finished spans to the tracer.
func (m *mainLoop) callBack() {
	// A service's callbacks neither block nor use the state machine, so they run even while the state machine is busy.
	for _, c := range slices.Clone(m.answeredCalls) {
		if c.owned {
			c.notify(m.takeAnswers(c))
		}
	}
	for len(m.answeredCalls) > 0 && m.applier.IsFree() { // The stand-in may add to the list during a callback.
		c := m.answeredCalls[0]
		ended := m.takeAnswers(c)
		m.applier.Call(func() { c.notify(ended) })
	}
	if spans := m.spans; len(spans) > 0 && m.applier.IsFree() {
		m.spans = nil
		m.applier.Call(func() {
			for _, s := range spans {
				m.passToTracer(s)
			}
		})
	}
}

// passToTracer gives a finished span to the tracer, and logs the tracer's panic. Any goroutine may call it.
func (r *replica) passToTracer(s *Span) {
	hosting.ReportPanic(r.config.problems, hosting.Shield("the tracer", func() { r.config.Tracer.Ended(s) }))
}

// takeAnswers returns the calls that have completed since the last notification, and marks them as no longer in flight,
// so that they may be started again.
func (m *mainLoop) takeAnswers(c *Calls) []*Call {
	now, ended := time.Now(), c.ended
	for _, call := range ended {
		if call.Command != nil {
			c.server.reportReply(context.Background(), &call.request, call.Err, now, m.endSpan)
		}
		call.inFlightAt.Store(nil)
	}
	c.ended = nil
	m.answeredCalls = slices.DeleteFunc(m.answeredCalls, func(other *Calls) bool { return other == c })
	return ended
}

// reportPanic logs where the application's code has panicked, and returns the error for the request's caller. It
// returns nil if err is nil. Any goroutine may call it.
func (r *replica) reportPanic(err error) *Error {
	if err == nil {
		return nil
	}
	hosting.ReportPanic(r.config.problems, err)
	return &Error{Err: err}
}
