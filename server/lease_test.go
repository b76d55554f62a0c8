package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

func TestOnlyAVoterWithAShorterTimeoutPreventsLeaseReads(t *testing.T) {
	for _, c := range []struct {
		roles    string
		down     bool
		outcome  string
		warnings int
	}{{"vvv", false, "refused: no lease is held", 1}, {"vvl", false, "ok", 0}, {"vvv", true, "ok", 0}} {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			s.timeouts[3], s.down[3] = peers.LeaseTimeouts{ElectionTimeout: scriptedTimeout - 1, Heartbeat: scriptedHeartbeat}, c.down
			s.lead(c.roles)
			s.leadFor(scriptedHeartbeat, 2)
			s.read(raft.Lease).is(c.outcome)
			s.ExpectCount(c.warnings, `msg="no read is served by lease" from="server 3" error="its election timeout is 1.999999999s`)
			s.read(raft.Stale).is("ok")
			s.depose()
			s.read(raft.Lease).is("refused: not the leader; server 2 leads")
		})
	}
}

func TestALeaseReadNeedsARoundIfTheClockMayStop(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.host.clockMayStop = true }, func(s *scriptedServer) {
		s.ExpectCount(1, `msg="no read is served by lease" from="this machine"`)
		s.lead("vvv")
		s.leadFor(scriptedHeartbeat, 2)
		s.read(raft.Stale).is("ok")
		read := s.read(raft.Lease).is("pending")
		s.answerHeartbeats(false, 2)
		read.is("ok")
	})
}

func TestALeaseFromBeforeTheClockStoodStillIsNotUsed(t *testing.T) {
	var suspended suspendedTime
	withScriptedServer(t, suspended.adapt, func(s *scriptedServer) {
		s.lead("vvv")
		s.leadFor(scriptedHeartbeat, 2)
		s.read(raft.Lease).is("ok")
		suspended.Store(int64(time.Hour))
		s.read(raft.Lease).is("refused: " + raft.NoLease.String())
		s.leadFor(scriptedTimeout, 2)
		s.read(raft.Lease).is("ok")
	})
}

func TestAServerWhoseTimeoutWasShortenedDoesNotVoteDuringAnEarlierLease(t *testing.T) {
	const earlier = 20 * scriptedTimeout
	withScriptedServer(t, func(c *Config) { c.ElectionTimeout = earlier }, func(s *scriptedServer) {
		s.follow("vvv")
		s.settings.ElectionTimeout = scriptedTimeout
		for range 2 { // The second start must still know.
			s.restart()
		}
		s.connect(3)
		for _, want := range []int{0, 1} {
			s.Sleep(earlier * 3 / 4)
			s.send(3, raft.Message{Kind: raft.PreVote, Term: 2})
			s.Equal("the replies", len(s.sentTo(3, raft.PreVoteReply)), want)
		}
	})
}
