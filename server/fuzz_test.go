package server

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/statemachine"
)

// FuzzHandshake decodes handshakes: a valid one is encoded as it was.
func FuzzHandshake(f *testing.F) {
	h := handshake{oldest: 1, newest: 2, newestClusterVersion: 3, addresses: addresses{"10.0.0.1:7000", "example.org:7001"}}
	h.identity = raft.Identity{Cluster: 7, Self: raft.Member{ID: 1, Incarnation: 2}}
	f.Add(h.encode(nil))
	f.Add([]byte(linkMagic))
	f.Fuzz(func(t *testing.T, said []byte) {
		understood, err := readHandshake(bytes.NewReader(said))
		if err != nil {
			return
		}
		if again := understood.encode(make([]byte, 0, handshakeBytes)); !bytes.HasPrefix(said, again) {
			t.Errorf("%x is understood as %x", said, again)
		}
		if p := understood.commonProtocol(); p != 0 && (p < understood.oldest || p > understood.newest || p > newestProtocol) {
			t.Errorf("protocol %d, of %d to %d", p, understood.oldest, understood.newest)
		}
	})
}

// FuzzHandshakeReply decodes replies: only those with a supported protocol are accepted.
func FuzzHandshakeReply(f *testing.F) {
	for _, protocol := range []uint16{0, newestProtocol, newestProtocol + 1} {
		var reply bytes.Buffer
		if err := writeHandshakeReply(&reply, 3, protocol, "this is why"); err != nil {
			f.Fatal(err)
		}
		f.Add(reply.Bytes())
	}
	f.Fuzz(func(t *testing.T, said []byte) {
		if _, err := readHandshakeReply(bytes.NewReader(said), 3); err != nil {
			return
		}
		if protocol := uint16(said[4]) | uint16(said[5])<<8; protocol < oldestProtocol || protocol > newestProtocol {
			t.Errorf("protocol %d was accepted", protocol)
		}
	})
}

// FuzzReplicatedState applies commands and loads snapshots: the resulting state can be saved and loaded.
func FuzzReplicatedState(f *testing.F) {
	r := newReplicatedState(new(idleMachine))
	r.apply(&raft.Entry{Index: 1, Data: encodeAddressCommand(1, addresses{"10.0.0.1:7000", "example.org:7001"})})
	r.apply(&raft.Entry{Index: 2, Data: encodeClusterVersionCommand(2)})
	f.Add(encodeAddressCommand(3, addresses{"here", "there"}), snapshotOf(r))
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
	length, write := r.freeze()
	if write(&saved) != nil || uint64(saved.Len()) != length {
		return nil
	}
	return saved.Bytes()
}
