package server

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
)

// The main loop calls a program's code only while the stand-in can take over, so no call delays a heartbeat. The
// applier does that for the machine and for reads, and this file for the functions of Calls and for a Tracer. The log
// has a queue, and Needs runs in the goroutine that proposes. docs/embed/state-machines.md lists them all.

// Callbacks implements [hosting.Server].
func (s ownedServer) Callbacks() *hosting.Callbacks { return &s.loop.background.callbacks }

// spansMax is how many spans wait while the machine is busy. Further ones are dropped.
const spansMax = 1 << 14

// endSpan puts a span aside for the tracer.
func (r *replica) endSpan(s *Span) {
	if len(r.spans) < spansMax {
		r.spans = append(r.spans, s)
	}
}

// callBack hands answered calls to their callers, and spans to the tracer.
func (m *mainLoop) callBack() {
	// A service's functions don't wait and don't use the machine, so they are called even while that is busy.
	for _, c := range slices.Clone(m.answeredCalls) {
		if c.owned {
			c.notify(m.takeAnswers(c))
		}
	}
	for len(m.answeredCalls) > 0 && m.applier.IsFree() { // The stand-in may add to them.
		c := m.answeredCalls[0]
		ended := m.takeAnswers(c)
		m.applier.Call(func() { c.notify(ended) })
	}
	if spans := m.spans; len(spans) > 0 && m.applier.IsFree() {
		m.spans = nil
		m.applier.Call(func() {
			for _, s := range spans {
				if err := hosting.Shield("the tracer", func() { m.config.Tracer.Ended(s) }); err != nil {
					hosting.ReportPanic(m.config.problems, err)
				}
			}
		})
	}
}

// takeAnswers returns the calls that were answered since the last notification. They may be started again.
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

// reportPanic logs where a program has panicked, and returns the error for its caller, or nil. Any goroutine may call it.
func (r *replica) reportPanic(err error) *Error {
	if err == nil {
		return nil
	}
	hosting.ReportPanic(r.config.problems, err)
	return &Error{Err: err}
}
