package cluster

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// An observer watches what servers do, and fails the run if they violate an invariant. Package invariants implements
// it.
type observer interface {
	storage.Host
	// Bootstrapped is called with the initial configuration.
	Bootstrapped(*raft.Configuration)
	// Recovered is called when a server's store has been opened, before its node starts.
	Recovered(*Server)
	// Started is called after a server's node has started.
	Started(*Server)
	// CountRareInCrash is called just before a server crashes.
	CountRareInCrash(*Server)
	// Stepped is called for each step of a node, before the step's effects are carried out.
	Stepped(*Server, *raft.Input, *raft.Effects)
	// Settled is called after the effects of a step have been carried out.
	Settled(*Server)
	// Sent is called for each message that a server sends.
	Sent(*Server, *raft.Message)
	// Applied is called when a server's state machine has applied an entry or loaded a snapshot. It reports whether
	// this server is the first server to reach that log index.
	Applied(*Server) bool
	// SnapshotSaved is called with the digest of each snapshot that a server takes.
	SnapshotSaved(*Server, uint64)
}

// A workload simulates the clients and the operator of a cluster. Package workload implements it.
type workload interface {
	// Answer responds to those client requests at a server whose outcome has become known.
	Answer(*Server)
	// DropRequests discards the requests that wait at a server, because the server has gone down.
	DropRequests(*Server)
	// Executed is called when the first server applies an entry, in runs with Options.CheckHistories.
	Executed(*Server, *raft.Entry)
	// Elected is called for each new leader.
	Elected(*Server)
	// ReadAtNewLeader sends a read to a leader right after its election.
	ReadAtNewLeader(*Server)
	// Transferring is called when a leader sends TimeoutNow.
	Transferring(*Server)
	// TransferToAny asks a leader to transfer its leadership to a random member, or sometimes to abort a transfer.
	TransferToAny(*Server)
}
