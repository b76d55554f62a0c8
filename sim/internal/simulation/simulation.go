// Package simulation runs a cluster from bootstrap to the last check: first with faults, then
// healed, when it must recover. It records runs and replays them.
package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/workload"
)

const eventsMax = 100_000

// A Simulation holds the parts of one run. Its memory is reused for the next.
type Simulation struct {
	cluster.Cluster
	Invariants invariants.Checker
	faults     faults.Faults
	Workload   workload.Workload
	scan       invariants.StoreScan
	samples    abstractStates

	Recorder *Recorder     // or nil
	halt     *stopReplay   // or nil
	replay   *actionReplay // or nil
	Sent     []uint64      // messages sent after each action replayed
	instant  uint64        // events before the present instant
}

// Reset prepares a run.
func (w *Simulation) Reset(o *options.Options, t decisions.Source) {
	w.Start(o, t)
	w.Invariants.Reset(&w.Cluster)
	w.faults = faults.Faults{Cluster: &w.Cluster, Invariants: &w.Invariants}
	w.Workload.Reset(&w.Cluster, &w.faults, &w.Invariants)
	w.scan.Count, w.instant = 0, 0
	w.samples.reset()
	w.Cluster.Reset(&w.Invariants, &w.Workload)
}

// begin bootstraps the cluster and starts clients, operators and faults.
func (w *Simulation) begin() {
	defer w.RecoverPanic()
	w.Bootstrap()
	o := &w.Options
	w.Queue.Push(events.Event{At: o.ClientEvery, Kind: events.Client})
	w.Queue.Push(events.Event{At: o.OperatorEvery, Kind: events.Operator})
	w.Queue.Push(events.Event{At: 2 * o.ElectionTimeout, Kind: events.Fault})
}

// Until lets events happen up to a time, or until a rule is broken.
func (w *Simulation) Until(time uint64) {
	for w.Failure == nil && len(w.Queue.Heap) > 0 && w.Queue.Heap[0].At <= time {
		if w.halt != nil && w.halt.reached(w, w.Queue.Heap[0].At) || !w.Step() {
			return
		}
	}
	w.Now = max(w.Now, time)
}

// Step lets the next event happen. It returns false if time stands still.
func (w *Simulation) Step() bool {
	e := w.Queue.Take(&w.Decisions)
	if e.At > w.Now {
		w.Now, w.instant = e.At, w.Events
	}
	w.Events++
	w.Steps = 0
	if w.Events-w.instant > eventsMax {
		w.Fail("busy-loop", "time stands still: the last event was of kind %d for server %d (%s)", e.Kind, e.Server+1, w.status())
		return false
	}
	if w.Recorder != nil {
		w.Recorder.dispatch(w, &e)
	} else {
		w.dispatch(&e)
	}
	if w.Options.ScanStores && w.scan.Due(w.Events) && w.Failure == nil {
		w.scan.Run(&w.Cluster)
	}
	if w.Options.CollectStates && w.Events%sampleEvery == 0 {
		w.samples.take(w)
	}
	return true
}

// dispatch lets one event happen.
func (w *Simulation) dispatch(e *events.Event) {
	defer w.RecoverPanic()
	switch e.Kind {
	case events.Client:
		w.Workload.ClientsAct()
		return
	case events.Request:
		w.Workload.Late[e.Value].Arrive(&w.Workload)
		return
	case events.ReadAtDeposedLeader:
		w.Workload.ReadAtDeposedLeader()
		return
	case events.Operator:
		w.Workload.OperatorActs()
		return
	case events.AbortTransfer:
		w.Workload.AbortTransfer(w.Servers[e.Server], e.Boot)
		return
	case events.Fault:
		if w.Emit != nil {
			w.Traced.Coverage = w.Coverage
			defer w.TraceFault()
		}
		w.faults.Handle(e)
		return
	}
	s := w.Servers[e.Server]
	if e.Kind != events.Deliver && e.Boot != s.Boot {
		return // meant for a process that has ended
	}
	if s.Up && s.PausedUntil > w.Now {
		w.Postpone(s, e)
		return
	}
	switch e.Kind {
	case events.Deliver:
		w.Deliver(s, e)
	case events.Wake:
		s.Wake(e.At)
	case events.DiskComplete:
		s.Completed(e.Value)
	case events.EndMarker:
		s.Disk.Wal.MarkLogEnd()
	case events.Apply:
		s.Apply()
		s.AfterDriverCall()
	case events.Restart:
		w.Coverage[coverage.Restarts]++
		s.StartWithOldCopyCheck()
	case events.OldCopyCheck:
		s.HandleOldCopyCheckEvent(e.Value)
	}
}
