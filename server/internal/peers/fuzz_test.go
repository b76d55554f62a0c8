package peers

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// FuzzHandshake decodes handshakes: a valid one is encoded as it was.
func FuzzHandshake(f *testing.F) {
	h := Handshake{Oldest: 1, Newest: 2, NewestClusterVersion: 3, Addresses: Addresses{"10.0.0.1:7000", "example.org:7001"}}
	h.Identity = raft.Identity{Cluster: 7, Self: raft.Member{ID: 1, Incarnation: 2}}
	f.Add(h.Encode(nil))
	f.Add([]byte(linkMagic))
	f.Fuzz(func(t *testing.T, said []byte) {
		understood, err := ReadHandshake(bytes.NewReader(said))
		if err != nil {
			return
		}
		if again := understood.Encode(make([]byte, 0, HandshakeBytes)); !bytes.HasPrefix(said, again) {
			t.Errorf("%x is understood as %x", said, again)
		}
		if p := understood.CommonProtocol(); p != 0 && (p < understood.Oldest || p > understood.Newest || p > NewestProtocol) {
			t.Errorf("protocol %d, of %d to %d", p, understood.Oldest, understood.Newest)
		}
	})
}

// FuzzHandshakeReply decodes replies: only those with a supported protocol are accepted.
func FuzzHandshakeReply(f *testing.F) {
	for _, protocol := range []uint16{0, NewestProtocol, NewestProtocol + 1} {
		var reply bytes.Buffer
		if err := WriteHandshakeReply(&reply, 3, protocol, "this is why"); err != nil {
			f.Fatal(err)
		}
		f.Add(reply.Bytes())
	}
	f.Fuzz(func(t *testing.T, said []byte) {
		if _, err := ReadHandshakeReply(bytes.NewReader(said), 3); err != nil {
			return
		}
		if protocol := uint16(said[4]) | uint16(said[5])<<8; protocol < OldestProtocol || protocol > NewestProtocol {
			t.Errorf("protocol %d was accepted", protocol)
		}
	})
}
