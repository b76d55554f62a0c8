package server

import (
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

func TestTheMostRecentSourceOfAnAddressCounts(t *testing.T) {
	config, state, file := &Config{}, &applier.NewState(nil).Metadata, &initialMembers{}
	state.Applied = 5
	b := newAddressBook(config, state, file)
	for _, step := range []struct {
		add  func()
		want peers.Addresses
	}{
		{func() {}, peers.Addresses{}},
		{func() { file.addresses = map[raft.ID]initialMemberAddresses{2: {"file", "f"}} }, peers.Addresses{Peer: "file", Client: "f"}},
		{func() { state.Addresses[2] = peers.Addresses{Peer: "state", Client: "s"} }, peers.Addresses{Peer: "state", Client: "s"}},
		{func() { b.logged[2] = loggedAddresses{peers.Addresses{Peer: "applied", Client: "a"}, 5} }, peers.Addresses{Peer: "state", Client: "s"}},
		{func() { b.logged[2] = loggedAddresses{peers.Addresses{Peer: "logged", Client: "l"}, 6} }, peers.Addresses{Peer: "logged", Client: "l"}},
		{func() { config.Peers = map[raft.ID]string{2: "settings"} }, peers.Addresses{Peer: "settings", Client: "l"}},
		{func() { b.latest[2] = peers.Addresses{Peer: "latest", Client: "h"} }, peers.Addresses{Peer: "latest", Client: "h"}},
	} {
		if step.add(); b.of(2) != step.want {
			t.Errorf("got %v, want %v", b.of(2), step.want)
		}
	}
}

func TestARestartedServerReadsMetadataFromUncommittedEntries(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(0, applier.EncodeClusterVersion(2), applier.EncodeAddress(2, peers.Addresses{Peer: "b", Client: "B"}),
			[]byte{applier.ProgramCommand}, []byte("\x01damaged"))
		s.replicate(0, applier.EncodeAddress(3, peers.Addresses{Peer: "c", Client: "C"}))
		s.log.WriteEndMarker()
		s.completeWrites()
		file, offset, _, _ := s.log.Body(4)
		s.stop()
		path := filepath.Join(s.settings.Directory, file.String())
		segment, err := s.files.read(path)
		mustSucceed(s.T, err)
		segment[offset] ^= 1
		mustSucceed(s.T, s.files.write(path, segment))
		s.restart()
		s.Equal("the damaged entry", s.log.Room().Damaged, 4)
		s.Equal("addresses", s.transport.addresses.logged, "map[2:{{b B} 2} 3:{{c C} 5}]")
		s.Equal("the cluster version", s.metadata.loggedClusterVersion, loggedClusterVersion{2, 1})
	})
}

func TestAnotherIncarnationOfAMemberIsBelievedOnlyIfItLeads(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		member, stranger := s.sender(2), s.sender(4)
		s.Equal("a member and another server", []peers.Addresses{s.transport.addresses.of(2), s.transport.addresses.of(4)}, []peers.Addresses{member.Addresses, stranger.Addresses})
		for _, id := range []raft.ID{2, 3} { // one has connected before, and one has not
			other := peerHandshake(raft.Member{ID: id, Incarnation: 2})
			other.Addresses.Peer = "moved"
			before := s.transport.addresses.of(id)
			s.greet(other)
			s.Equal("the address", s.transport.addresses.of(id), before)
			s.Equal("the handshake is known", s.transport.addresses.handshakeOf(other.Identity.Self) != nil, false)
			for range 2 { // the first one makes it the leader
				s.hear(id, raft.Message{Kind: raft.Heartbeat, Term: raft.Term(id)}, raft.Payload{})
			}
			s.Equal("the leader's address", s.transport.addresses.of(id).Peer, "moved")
			s.Equal("its link's address", s.transport.linkTo(id).CurrentAddress(), "moved")
			s.Equal("the leader's handshake is known", s.transport.addresses.handshakeOf(other.Identity.Self) == other, true)
		}
	})
}

func TestOnlyThePeersLatestConnectionCorrectsAnAddressFromTheLog(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		earlier, latest := s.sender(2), peerHandshake(firstIncarnation(2))
		latest.Addresses.Peer = "moved"
		s.greet(latest)
		s.replicate(1, applier.EncodeAddress(2, peers.Addresses{Peer: "logged", Client: ""}))
		s.deliver(earlier, raft.Message{Kind: raft.Heartbeat}, raft.Payload{})
		s.Equal("after a late message", s.transport.addresses.of(2).Peer, "logged")
		s.deliver(latest, raft.Message{Kind: raft.Heartbeat}, raft.Payload{})
		s.Equal("after a new message", s.transport.addresses.of(2).Peer, "moved")
	})
}
