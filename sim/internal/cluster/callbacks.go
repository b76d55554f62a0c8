package cluster

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// An observer watches what servers do, and fails the run if a rule is broken.
type observer interface {
	storage.Host
	// Bootstrapped is called with the first configuration.
	Bootstrapped(*raft.Configuration)
	// Recovered is called before a server starts on what a crash has left, Started when its
	// node is rebuilt, and Crashing before its process ends.
	Recovered(*Server)
	Started(*Server)
	CountRareInCrash(*Server)
	// Stepped is called for each step of a node before its effects are carried out, and
	// Settled afterwards.
	Stepped(*Server, *raft.Input, *raft.Effects)
	Settled(*Server)
	// Sent is called for each message that leaves.
	Sent(*Server, *raft.Message)
	// Applied is called when a state machine has advanced, and reports whether it is the first to
	// reach that index. SnapshotSaved is called with the digest of a saved state.
	Applied(*Server) bool
	SnapshotSaved(*Server, uint64)
}

// A workload is the clients and operators of a cluster.
type workload interface {
	// Answer resolves the requests that wait at a server. DropRequests discards them when it goes
	// down.
	Answer(*Server)
	DropRequests(*Server)
	// Executed is called when an entry is applied for the first time.
	Executed(*Server, *raft.Entry)
	// Elected is called for a new leader, and ReadAtNewLeader when it can serve a read.
	Elected(*Server)
	ReadAtNewLeader(*Server)
	// Transferring is called when a leader sends TimeoutNow. TransferToAny requests a transfer.
	Transferring(*Server)
	TransferToAny(*Server)
}
