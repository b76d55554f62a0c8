// Package workload simulates the users of a cluster. Clients send commands and reads, and check the responses. An
// operator changes the membership, transfers leadership and requests snapshots.
package workload

import (
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A Workload holds the state of a cluster's clients and of its operator.
type Workload struct {
	*cluster.Cluster
	faults     *faults.Faults
	invariants *invariants.Checker

	Requests   [options.ServersMax]requests // the pending requests of each server, by the server's index
	Clients    []Client
	Quiet      bool      // stops the clients from proposing
	Turn       int       // the index of the client that last had its turn to propose
	readTurn   int       // the index of the client that last had its turn to read
	askDeposed bool      // schedules reads at deposed leaders once the newest leader has answered a client
	counter    uint64    // the source of unique values to write
	commands   []byte    // the buffer for the commands that are being proposed
	proposers  []*Client // the clients whose commands are being proposed
	Late       []request // the delayed duplicates of commands
	Batch      [raft.MaxBatch]raft.Entry

	History   history
	witness   witness.Witness // checks responses as they arrive, against the order of the commands in the log
	Searches  uint64          // the number of searches for a linearization of a history
	Undecided uint64          // the number of histories whose search was given up as too long

	Custom     Custom // the custom workload that replaces the registers, or nil
	customLost int    // the number of the custom workload's abandoned commands that may still take effect
	// customAnswers is how many of the custom workload's operations were answered since a command was last abandoned.
	customAnswers int
}

// Reset prepares the clients for a run with the cluster's options.
func (w *Workload) Reset(c *cluster.Cluster, f *faults.Faults, checker *invariants.Checker) {
	w.Cluster = c
	w.faults = f
	w.invariants = checker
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
