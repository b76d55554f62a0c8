package server

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// FuzzReplicatedState applies commands and loads snapshots: the resulting state can be saved and loaded.
func FuzzReplicatedState(f *testing.F) {
	r := newReplicatedState(new(idleMachine))
	r.apply(&raft.Entry{Index: 1, Data: encodeAddressCommand(1, peers.Addresses{Peer: "10.0.0.1:7000", Client: "example.org:7001"})})
	r.apply(&raft.Entry{Index: 2, Data: encodeClusterVersionCommand(2)})
	f.Add(encodeAddressCommand(3, peers.Addresses{Peer: "here", Client: "there"}), snapshotOf(r))
	f.Add(encodeClusterVersionCommand(9), []byte{})
	f.Add([]byte{programCommand}, make([]byte, divergence.StoredBytes+7))
	f.Add([]byte{addressCommand, 1, 0, 0, 0, 255, 255}, []byte("rost"))
	f.Fuzz(func(t *testing.T, command, snapshot []byte) {
		r := newReplicatedState(new(idleMachine))
		sealed := make([]byte, statemachine.FrameBytes+len(snapshot)) // with the checksum that belongs to it
		copy(stateFormat.Frame(sealed, len(snapshot)), snapshot)
		stateFormat.Seal(sealed, len(snapshot))
		r.load(bytes.NewReader(snapshot))
		r.load(bytes.NewReader(sealed))
		r.apply(&raft.Entry{Index: 1, Data: command})
		saved, again := snapshotOf(r), newReplicatedState(new(idleMachine))
		if damage := again.load(bytes.NewReader(saved)); damage != statemachine.Intact || !bytes.Equal(snapshotOf(again), saved) {
			t.Errorf("a saved state is %v when it is loaded: %x", damage, saved)
		}
	})
}

// snapshotOf returns a state's snapshot.
func snapshotOf(r *replicatedState) []byte {
	var saved bytes.Buffer
	frozen := r.freeze()
	length, write := frozen.Bytes, frozen.Write
	if write(&saved) != nil || uint64(saved.Len()) != length {
		return nil
	}
	return saved.Bytes()
}
