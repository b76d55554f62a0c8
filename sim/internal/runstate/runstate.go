// Package runstate holds the state that all parts of a run share. The event loop is in package simulation.
package runstate

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// A RunState holds a run's options, source of random choices, virtual time, event queue, counters and failure.
type RunState struct {
	Options   options.Options
	Decisions decisions.Source
	Now       uint64 // the virtual time since the start, in nanoseconds; the servers' clocks may deviate from it
	Queue     events.Queue
	Healed    bool // the simulator has stopped injecting faults, and the cluster must recover
	Degraded  bool // the degradation phase has begun, in which some servers are permanently slow

	Events    uint64
	Hash      uint64 // a hash of the steps, messages and crashes so far, by which two runs are compared
	Coverage  coverage.Counts
	Rare      [coverage.RareEventsMax]uint64
	Evaluated rules.Evaluations
	Failure   *rules.Failure     // the first violation, or nil
	Emit      func(*trace.Event) // receives trace events; nil if the run is not traced

	Acting  *Process                  // the server that last started or called Disk.Room, as steps do; blamed for a panic
	Scratch [raft.MaxBatch]raft.Entry // a buffer for reading entries
}

// A Process is the part of a server's state that is shared with packages that can't import package cluster.
type Process struct {
	ID         raft.ID
	Slot       uint8
	Up         bool
	Boot       uint32   // increases at every start and crash, so that events for an earlier process are ignored
	CrashAfter int64    // the number of writes and messages before an injected crash; negative for no crash
	Wrote      uint64   // the value of RunState.Events when the server last wrote to its store
	Slowness   Slowness // applies only while the run is Degraded
}

// Slowness holds the extra delays of a degraded server, in nanoseconds: for each sync, for each message that it sends
// or receives, for each byte of such a message, and between committing and applying an entry.
type Slowness struct{ Sync, Message, Byte, Apply uint64 }

// SlownessOf returns a server's extra delays, which are zero outside the degradation phase.
func (r *RunState) SlownessOf(p *Process) Slowness {
	if !r.Degraded {
		return Slowness{}
	}
	return p.Slowness
}

// CrashPoint marks a moment at which an injected crash can happen, just before a write or a message. It counts
// CrashAfter down, and when the crash is due, it panics with p to abort the step. The event loop recovers from the
// panic and crashes the server.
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

// Fail records a violation of the named invariant. Only the first violation is kept, because later violations are
// usually its consequences. With Options.BlackBoxOnly, violations that users can't see are ignored.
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

// AddToHash mixes two values into the run's hash. Callers pack several fields into each value for speed. Recordings
// contain the hash, so the packing must not change.
func (r *RunState) AddToHash(a, b uint64) { r.Hash = runhash.Mix(runhash.Mix(r.Hash, a), b) }

// CountRare counts one occurrence of a rare situation that long test runs are expected to reach.
func (r *RunState) CountRare(event coverage.RareEvent) { r.Rare[event]++ }

// Event returns a trace event of the given kind at the current time, for the server p if p is not nil.
func (r *RunState) Event(kind trace.EventKind, p *Process) trace.Event {
	shown := trace.Event{At: r.Now, Step: r.Events, Kind: kind}
	if p != nil {
		shown.Server = uint32(p.ID)
	}
	return shown
}

// Tracef adds a formatted description of a server's fault to the trace, if the run is traced.
func (r *RunState) Tracef(p *Process, format string, arguments ...any) {
	if r.Emit == nil {
		return
	}
	shown := r.Event(trace.Fault, p)
	shown.Text = fmt.Sprintf(format, arguments...)
	r.Emit(&shown)
}

// FaultLength draws the duration of a fault, in nanoseconds.
func (r *RunState) FaultLength() uint64 {
	return r.Decisions.Between(r.Options.FaultLength/4, 2*r.Options.FaultLength)
}
