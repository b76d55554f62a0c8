package applier

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// Metadata are the replicated state that the server keeps alongside the state machine's. The parts of the main loop may
// read them even while the state machine is not free, except for Digest.
type Metadata struct {
	// Applied is the index of the last entry that has been applied.
	Applied raft.Index
	// Addresses are the members' addresses as the log has recorded them.
	Addresses map[raft.ID]peers.Addresses
	// ClusterVersion is the feature level in force. internal/protocol/featurelevels.go lists the levels.
	ClusterVersion uint32
	// MachineVersion is the version of the state machine that is in force.
	MachineVersion uint32
	// HasDigest is set if Digest is kept up to date, which needs a feature level with digests.
	HasDigest bool
	// Digest sums up what has been applied. It changes during a call of the state machine, so the stand-in must not
	// read it.
	Digest divergence.Digest
	// Replayed is the index of the last loaded snapshot if that snapshot was a backup with commands, and otherwise 0. A
	// later version of the application might apply those commands differently.
	Replayed raft.Index
}
