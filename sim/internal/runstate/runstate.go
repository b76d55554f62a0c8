// Package runstate holds the state that all parts of a run share. The event loop is in package simulation.
package runstate

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/trace"
)

// A RunState holds a run's options, decisions, virtual time, event queue, counters and failure.
type RunState struct {
	Options   options.Options
	Decisions decisions.Source
	Now       uint64 // true time since the start, in nanoseconds
	Queue     events.Queue
	Healed    bool // the faults are over
	Degraded  bool // after that, servers have become slow for good

	Events    uint64
	Hash      uint64 // of everything that happened
	Coverage  coverage.Counts
	Rare      [coverage.RareEventsMax]uint64
	Evaluated rules.Evaluations
	Failure   *rules.Failure // the first rule that was broken, or nil
	Emit      func(*trace.Event)

	Acting  *Process                  // the last one that was about to make a step
	Scratch [raft.MaxBatch]raft.Entry // for reading entries
}

// A Process is what all parts of a run know of a server.
type Process struct {
	ID         raft.ID
	Slot       uint8
	Up         bool
	Boot       uint32   // counts its starts and crashes
	CrashAfter int64    // how many effects until it crashes; negative: no crash
	Wrote      uint64   // the event in which it wrote last
	Slowness   Slowness // counts only while the run is Degraded
}

// Slowness is what a degraded server adds to each sync, to each message from or to it and to each of its bytes, and to
// the time from commit to apply. All are in nanoseconds.
type Slowness struct{ Sync, Message, Byte, Apply uint64 }

// SlownessOf returns how slow a server is.
func (r *RunState) SlownessOf(p *Process) Slowness {
	if !r.Degraded {
		return Slowness{}
	}
	return p.Slowness
}

// CrashPoint counts one write or message. A crash that falls right before it ends the server's
// step there: the panic is caught where the event began.
func (p *Process) CrashPoint() {
	if p.CrashAfter < 0 {
		return
	}
	if p.CrashAfter == 0 {
		panic(p)
	}
	p.CrashAfter--
}

// Start prepares the state for a run.
func (r *RunState) Start(o *options.Options, source decisions.Source) {
	r.Options = *o
	r.Decisions = source
	r.Now = 1
	r.Healed = false
	r.Degraded = false
	if o.BlackBoxOnly {
		r.Options.Spec = false
		r.Options.ScanStores = false
	}
	r.Queue.Reset()
	r.Events = 0
	r.Hash = 0
	r.Acting = nil
	r.Coverage = coverage.Counts{}
	r.Rare = [coverage.RareEventsMax]uint64{}
	r.Evaluated = rules.Evaluations{}
	r.Failure = nil
}

// Fail records that a rule is broken. The first failure counts: others follow
// from it. Where only outcomes count, an invariant may be broken.
func (r *RunState) Fail(rule, format string, arguments ...any) {
	if r.Failure != nil || (r.Options.BlackBoxOnly && rules.Classes[rule] == rules.Invariant) {
		return
	}
	r.Failure = &rules.Failure{Rule: rule, What: fmt.Sprintf(format, arguments...), At: r.Now}
	if r.Emit != nil {
		shown := r.Event(trace.Verdict, nil)
		shown.Rule = rule
		shown.Text = r.Failure.What
		shown.Why = rules.Why(rule)
		r.Emit(&shown)
	}
}

// AddToHash adds an event to the run's hash.
func (r *RunState) AddToHash(a, b uint64) { r.Hash = runhash.Mix(runhash.Mix(r.Hash, a), b) }

// CountRare counts a rare event.
func (r *RunState) CountRare(event coverage.RareEvent) { r.Rare[event]++ }

// Event returns a trace event for Emit. Callers check first that Emit is set, because tracing is
// expensive.
func (r *RunState) Event(kind trace.EventKind, p *Process) trace.Event {
	shown := trace.Event{At: r.Now, Step: r.Events, Kind: kind}
	if p != nil {
		shown.Server = uint32(p.ID)
	}
	return shown
}

// Tracef emits a fault event for a server, if the run is traced.
func (r *RunState) Tracef(p *Process, format string, arguments ...any) {
	if r.Emit == nil {
		return
	}
	shown := r.Event(trace.Fault, p)
	shown.Text = fmt.Sprintf(format, arguments...)
	r.Emit(&shown)
}

// FaultLength is how long a fault lasts.
func (r *RunState) FaultLength() uint64 {
	return r.Decisions.Between(r.Options.FaultLength/4, 2*r.Options.FaultLength)
}
