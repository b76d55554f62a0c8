package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
)

// recordedSilence returns the longest silence of a peer in the server's summaries.
func (s *scriptedServer) recordedSilence(peer raft.ID) (longest time.Duration) {
	s.currentMetrics() // This wakes the main loop.
	s.must(ownedServer{s.Server}.Recording(time.Hour, nil, func(_ string, content []byte) error {
		for summary := range recording.Decode(content) {
			for _, sign := range summary.Signs {
				if sign.Kind == recording.Silent && sign.Peer == uint32(peer) {
					longest = max(longest, time.Duration(sign.To-sign.From)*time.Millisecond)
				}
			}
		}
		return nil
	}))
	return longest
}

func TestAnAddedServerIsSilentOnlySinceItsAdmission(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Peers = map[raft.ID]string{4: "peer-4"} }, func(s *scriptedServer) {
		s.lead("vvv")
		s.leadFor(2*time.Minute, 2, 3)
		s.must(s.Change(s.T.Context(), membersOf("vvvl")))
		s.acknowledge(2, 3)
		s.leadFor(2*scriptedHeartbeat, 2, 3)
		s.Equal("its silence at first", s.recordedSilence(4), time.Duration(0))
		s.leadFor(10*time.Second, 2, 3)
		if got := s.recordedSilence(4); got < 9*time.Second || got > 11*time.Second {
			t.Errorf("got a silence of %v, want about 10 s", got)
		}
	})
}

func TestAJoiningServerRecordsTheSilenceOfItsLeader(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.must(s.Join(s.T.Context(), &identityOfServer1))
		s.connect(2)
		for range 20 {
			s.heartbeat(0)
			s.Sleep(scriptedHeartbeat)
		}
		s.Equal("the silence of a living leader", s.recordedSilence(2), time.Duration(0))
		s.Sleep(20 * time.Second)
		if got := s.recordedSilence(2); got < 19*time.Second {
			t.Errorf("got a silence of %v, want about 20 s", got)
		}
	})
}

func TestAServerNeverLinksToTheMemberThatItHasReplaced(t *testing.T) {
	withSteppedServer(t, Config{Peers: map[raft.ID]string{3: "peer-3"}}, func(s *steppedServer) {
		members := membersOf("vvvl")
		members.Members[3] = raft.Member{ID: 1, Incarnation: 2}
		m, payload := s.appendOf(1, 0, raft.Entry{Kind: raft.ConfigurationChange, Configuration: members})
		s.hear(2, m, payload)
		s.transport.connectMembers()
		s.Equal("a link to its own ID", s.transport.byPeer[1] != nil || s.transport.linkTo(1) != nil, false)
		s.Equal("a link to a peer", s.transport.byPeer[3] != nil, true)
	})
}
