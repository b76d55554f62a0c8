package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestTheMostRecentSourceOfAnAddressCounts(t *testing.T) {
	config, state, file := &Config{}, newReplicatedState(nil), &initialMembers{}
	state.applied = 5
	b := newAddressBook(config, state, file)
	for _, step := range []struct {
		add  func()
		want addresses
	}{
		{func() {}, addresses{}},
		{func() { file.addresses = map[raft.ID]initialMemberAddresses{2: {"file", "f"}} }, addresses{"file", "f"}},
		{func() { state.addresses[2] = addresses{"state", "s"} }, addresses{"state", "s"}},
		{func() { b.logged[2] = loggedAddresses{addresses{"applied", "a"}, 5} }, addresses{"state", "s"}},
		{func() { b.logged[2] = loggedAddresses{addresses{"logged", "l"}, 6} }, addresses{"logged", "l"}},
		{func() { config.Peers = map[raft.ID]string{2: "settings"} }, addresses{"settings", "l"}},
		{func() { b.latest[2] = addresses{"latest", "h"} }, addresses{"latest", "h"}},
	} {
		if step.add(); b.of(2) != step.want {
			t.Errorf("got %v, want %v", b.of(2), step.want)
		}
	}
}

func TestARestartedServerReadsMetadataFromUncommittedEntries(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(0, encodeClusterVersionCommand(2), encodeAddressCommand(2, addresses{"b", "B"}), []byte{programCommand}, []byte("\x01damaged"))
		s.replicate(0, encodeAddressCommand(3, addresses{"c", "C"}))
		s.log.WriteEndMarker()
		s.completeWrites()
		file, offset, _, _ := s.log.Body(4)
		s.stop()
		path := filepath.Join(s.settings.Directory, file.String())
		segment, err := os.ReadFile(path)
		mustSucceed(s.t, err)
		segment[offset] ^= 1
		mustSucceed(s.t, os.WriteFile(path, segment, 0o600))
		s.restart()
		s.equal("the damaged entry", s.log.Room().Damaged, 4)
		s.equal("addresses", s.transport.addresses.logged, "map[2:{{b B} 2} 3:{{c C} 5}]")
		s.equal("the cluster version", s.metadata.loggedClusterVersion, loggedClusterVersion{2, 1})
	})
}

func TestAnotherIncarnationOfAMemberIsBelievedOnlyIfItLeads(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		member, stranger := s.sender(2), s.sender(4)
		s.equal("a member and another server", []addresses{s.transport.addresses.of(2), s.transport.addresses.of(4)}, []addresses{member.addresses, stranger.addresses})
		for _, id := range []raft.ID{2, 3} { // one has connected before, and one has not
			other := peerHandshake(raft.Member{ID: id, Incarnation: 2})
			other.addresses.peer = "moved"
			before := s.transport.addresses.of(id)
			s.greet(other)
			s.equal("the address", s.transport.addresses.of(id), before)
			s.equal("the handshake is known", s.transport.addresses.handshakeOf(other.identity.Self) != nil, false)
			for range 2 { // the first one makes it the leader
				s.hear(id, raft.Message{Kind: raft.Heartbeat, Term: raft.Term(id)}, raft.Payload{})
			}
			s.equal("the leader's address, and its link's", []string{s.transport.addresses.of(id).peer, s.transport.linkTo(id).currentAddress()}, "[moved moved]")
			s.equal("the leader's handshake is known", s.transport.addresses.handshakeOf(other.identity.Self) == other, true)
		}
	})
}

func TestOnlyThePeersLatestConnectionCorrectsAnAddressFromTheLog(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		earlier, latest := s.sender(2), peerHandshake(firstIncarnation(2))
		latest.addresses.peer = "moved"
		s.greet(latest)
		s.replicate(1, encodeAddressCommand(2, addresses{"logged", ""}))
		s.deliver(earlier, raft.Message{Kind: raft.Heartbeat}, raft.Payload{})
		s.equal("after a late message", s.transport.addresses.of(2).peer, "logged")
		s.deliver(latest, raft.Message{Kind: raft.Heartbeat}, raft.Payload{})
		s.equal("after a new message", s.transport.addresses.of(2).peer, "moved")
	})
}
