package server

import (
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/internal/rollback"
	"github.com/driftless-raft/driftless/raft"
)

func TestACopyMustRepeatItsHandshakeIfTheOriginalHasAcknowledgedSomething(t *testing.T) {
	t.Parallel()
	for name, acknowledge := range map[string]func(*peerDirectory){
		"an entry": func(p *peerDirectory) { p.acknowledge(11) },
		"a term":   func(p *peerDirectory) { p.observeTerm(&raft.Message{Kind: raft.VoteReply, Term: 3}) },
	} {
		h := rollbackState{peers: map[raft.Member]*peerDirectory{}}
		peer := h.peer(raft.Member{ID: 2, Incarnation: 7})
		connect := func(generation rollback.Generation, meanwhile func(*peerDirectory)) (*handshake, error) {
			from := &handshake{directory: peer, reportedRecord: h.recordOf(peer), info: peerInfo{generation: generation}}
			meanwhile(peer)
			_, err := h.acceptHandshake(from)
			return from, err
		}
		nothing := func(*peerDirectory) {}
		original, err := connect(rollback.Generation{BootID: 1, Count: 5}, nothing)
		if err != nil || original.superseded() {
			t.Fatalf("the original is refused: %v", err)
		}
		if _, err := connect(rollback.Generation{BootID: 2, Count: 6}, acknowledge); !errors.Is(err, errSuperseded) || original.superseded() {
			t.Errorf("%s that the original has acknowledged is unknown to its copy, which is heard: %v", name, err)
		}
		if _, err := connect(rollback.Generation{BootID: 2, Count: 6}, nothing); err != nil || !original.superseded() {
			t.Errorf("a copy that was told of %s is refused: %v", name, err)
		}
	}
}
