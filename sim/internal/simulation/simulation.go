// Package simulation holds the simulator's event loop. A run bootstraps a cluster, injects faults, and then ends the
// faults and checks that the cluster recovers. The package also records runs and replays them.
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

// eventsMax limits the events at one instant of virtual time. More events indicate a busy loop.
const eventsMax = 100_000

// A Simulation holds the parts of one run. It can be reused for another run, which saves allocations.
type Simulation struct {
	cluster.Cluster
	Invariants invariants.Checker
	faults     faults.Faults
	Workload   workload.Workload
	scan       invariants.StoreScan
	samples    abstractStates

	Recorder *Recorder     // records the run as actions, if not nil
	halt     *stopReplay   // stops a replay early, if not nil
	replay   *actionReplay // set while a list of actions is replayed
	Sent     []uint64      // for each replayed action, the number of messages sent up to and including that action
	instant  uint64        // the value of Events when virtual time last advanced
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

// begin bootstraps the cluster, and schedules the first events of the clients, the operator and the faults.
func (s *Simulation) begin() {
	defer s.RecoverPanic()
	s.Bootstrap()
	o := &s.Options
	s.Queue.Push(events.Event{At: o.ClientEvery, Kind: events.Client})
	s.Queue.Push(events.Event{At: o.OperatorEvery, Kind: events.Operator})
	s.Queue.Push(events.Event{At: 2 * o.ElectionTimeout, Kind: events.Fault})
}
