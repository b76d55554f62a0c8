package applier

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// Metadata are the replicated state beside the machine. The loop's parts may read them at any time, except the digest.
type Metadata struct {
	Applied        raft.Index
	Addresses      map[raft.ID]peers.Addresses
	ClusterVersion uint32 // the feature level in force: see internal/protocol/featurelevels.go
	MachineVersion uint32
	HasDigest      bool              // the feature level with digests is in force
	Digest         divergence.Digest // it changes during a call of the machine
	// Replayed is the index of the last snapshot if that was a backup with commands, which a later program may apply
	// otherwise. Else it is 0.
	Replayed raft.Index
}

// StreamsSnapshots reports whether a snapshot may have an unknown length.
func (m *Metadata) StreamsSnapshots() bool { return m.format() == &stateFormat }
