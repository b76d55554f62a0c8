// Package workload has the clients of a simulated cluster, which check their responses, and its
// operators, which change members, transfer leadership and take snapshots.
package workload

import (
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/statemachine/register"
)

// A Workload is the clients and operators of a cluster.
type Workload struct {
	*cluster.Cluster
	faults     *faults.Faults
	invariants *invariants.Checker

	Requests   [options.ServersMax]requests // by the slot of the server that they wait at
	Clients    []Client
	Quiet      bool   // clients don't propose
	Turn       int    // of the clients to propose
	readTurn   int    // and to read
	askDeposed bool   // read at deposed leaders once the newest leader has answered a client
	counter    uint64 // of values written
	commands   []byte
	proposers  []*Client
	Late       []request // that arrive once more
	Batch      [raft.MaxBatch]raft.Entry

	History   history
	witness   linearizability.Witness
	Searches  uint64 // through histories
	Undecided uint64 // of which so many were given up

	Custom     Custom // that the clients belong to, or nil
	customLost int    // commands of them that are lost and not over
	// customAnswers is how many of their operations were answered since the last was lost.
	customAnswers int
}

// Reset prepares the clients for a run with the cluster's options.
func (w *Workload) Reset(c *cluster.Cluster, f *faults.Faults, l *invariants.Checker) {
	w.Cluster = c
	w.faults = f
	w.invariants = l
	w.Quiet = false
	w.askDeposed = false
	w.counter = 0
	w.Custom = nil
	w.customLost = 0
	w.customAnswers = 0
	w.resetClients()
}

func (w *Workload) resetClients() {
	for len(w.Clients) < int(w.Options.Clients) {
		w.Clients = append(w.Clients, Client{})
	}
	w.Clients = w.Clients[:w.Options.Clients]
	for i := range w.Clients {
		w.Clients[i] = Client{Number: i, lost: w.Clients[i].lost[:0], command: w.Clients[i].command[:0]}
	}
	w.Turn = 0
	w.readTurn = 0
	w.Searches = 0
	w.Undecided = 0
	w.Late = w.Late[:0]
	w.History.reset()
	w.witness.Reset(register.Registers)
}
