// Package simulation runs a cluster from bootstrap to the last check: first with faults, then
// healed, when it must recover. It records runs and replays them.
package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/cluster"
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
