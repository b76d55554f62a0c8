package applier

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// FuzzReplicatedState applies commands and loads snapshots: the resulting state can be saved and loaded.
func FuzzReplicatedState(f *testing.F) {
	r := NewState(&fixtures.Letters{LoadsAny: true})
	r.Apply(&raft.Entry{Index: 1, Data: EncodeAddress(1, peers.Addresses{Peer: "10.0.0.1:7000", Client: "example.org:7001"})})
	r.Apply(&raft.Entry{Index: 2, Data: EncodeClusterVersion(2)})
	f.Add(EncodeAddress(3, peers.Addresses{Peer: "here", Client: "there"}), fixtures.SnapshotOf(r))
	f.Add(EncodeClusterVersion(9), []byte{})
	f.Add([]byte{ProgramCommand, '?'}, []byte{})
	f.Add([]byte{ProgramCommand}, make([]byte, divergence.StoredBytes+7))
	f.Add([]byte{addressCommand, 1, 0, 0, 0, 255, 255}, []byte("rost"))
	f.Fuzz(func(t *testing.T, command, snapshot []byte) {
		r := NewState(&fixtures.Letters{LoadsAny: true})
		sealed := make([]byte, statemachine.FrameBytes+len(snapshot)) // with the checksum that belongs to it
		copy(stateFormat.Frame(sealed, len(snapshot)), snapshot)
		stateFormat.Seal(sealed, len(snapshot))
		r.Load(bytes.NewReader(snapshot))
		r.Load(bytes.NewReader(sealed))
		r.Apply(&raft.Entry{Index: 1, Data: command})
		saved, again := fixtures.SnapshotOf(r), NewState(&fixtures.Letters{LoadsAny: true})
		if damage := again.Load(bytes.NewReader(saved)); damage != statemachine.Intact || !bytes.Equal(fixtures.SnapshotOf(again), saved) {
			t.Errorf("a saved state is %v when it is loaded: %x", damage, saved)
		}
	})
}
