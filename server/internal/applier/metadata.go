package applier

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// The cluster version numbers the set of rules that all members of a cluster share. Exported names, messages and the
// manual call it the release in force. It is part of the [Metadata], and only rises. Whatever earlier programs
// could not read, or would do differently, needs a new version: add a constant here, raise NewestClusterVersion, and
// compare the constant with Metadata.ClusterVersion where the rule applies. Until the new version is in force,
// every member can go back to its earlier program.
//
//	1  the rules of 0.6.0
//	2  clients' session numbers name their cluster (service/internal/requests), and servers compare what they
//	   have applied (package divergence)
//	3  snapshots may have an unknown length or be backups, and keep the digests of sessions' commands; machines have
//	   versions; the store has transactions and keys that expire
const (
	DigestClusterVersion = 2
	streamClusterVersion = 3
	// NewestClusterVersion is the newest that this program supports.
	NewestClusterVersion = 3
)

// Metadata are the replicated state beside the machine. The loop's parts may read them at any time, except the digest.
type Metadata struct {
	Applied        raft.Index
	Addresses      map[raft.ID]peers.Addresses
	ClusterVersion uint32
	MachineVersion uint32
	HasDigest      bool              // DigestClusterVersion is in force
	Digest         divergence.Digest // it changes during a call of the machine
	// Replayed is the index of the last snapshot if that was a backup with commands, which a later program may apply
	// otherwise. Else it is 0.
	Replayed raft.Index
}

// StreamsSnapshots reports whether a snapshot may have an unknown length.
func (m *Metadata) StreamsSnapshots() bool { return m.format() == &stateFormat }
