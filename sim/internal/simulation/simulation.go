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
func (s *Simulation) Reset(o *options.Options, source decisions.Source) {
	s.Start(o, source)
	s.Invariants.Reset(&s.Cluster)
	s.faults = faults.Faults{Cluster: &s.Cluster, Invariants: &s.Invariants}
	s.Workload.Reset(&s.Cluster, &s.faults, &s.Invariants)
	s.scan.Count = 0
	s.instant = 0
	s.samples.reset()
	s.Cluster.Reset(&s.Invariants, &s.Workload)
}

// begin bootstraps the cluster and starts clients, operators and faults.
func (s *Simulation) begin() {
	defer s.RecoverPanic()
	s.Bootstrap()
	o := &s.Options
	s.Queue.Push(events.Event{At: o.ClientEvery, Kind: events.Client})
	s.Queue.Push(events.Event{At: o.OperatorEvery, Kind: events.Operator})
	s.Queue.Push(events.Event{At: 2 * o.ElectionTimeout, Kind: events.Fault})
}
