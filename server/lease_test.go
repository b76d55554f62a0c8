package server

import (
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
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
		for _, want := range []bool{false, true} {
			s.Sleep(earlier * 3 / 4)
			s.Equal("the pre-vote is granted", s.grantsPreVote(3), want)
		}
	})
}

func (s *scriptedServer) grantsPreVote(to raft.ID) bool {
	s.send(to, raft.Message{Kind: raft.PreVote, Term: 2, Index: 99, LogTerm: 1})
	replies := s.sentTo(to, raft.PreVoteReply)
	return len(replies) > 0 && !replies[len(replies)-1].Reject
}

func TestAServerWithoutLeaseReadsNeverWaitsForAnEarlierLease(t *testing.T) {
	withoutLeases := func(c *Config) { c.ElectionTimeout, c.LeaseReads = 20*scriptedTimeout, false }
	withScriptedServer(t, withoutLeases, func(s *scriptedServer) {
		s.follow("vvv")
		s.settings.ElectionTimeout = scriptedTimeout
		s.restart()
		s.connect(3)
		s.Sleep(scriptedTimeout)
		s.Equal("the pre-vote is granted", s.grantsPreVote(3), true)
	})
}

func TestTheWaitForAnEarlierLeaseIsListedWhileItKeepsAServerWithoutALeader(t *testing.T) {
	const earlier = 20 * scriptedTimeout
	withScriptedServer(t, func(c *Config) { c.ElectionTimeout = earlier }, func(s *scriptedServer) {
		s.follow("vvv")
		s.settings.ElectionTimeout = scriptedTimeout
		s.restart()
		for _, want := range []bool{true, false} {
			s.Sleep(earlier * 3 / 5)
			isListed := slices.ContainsFunc(s.config.problems.Present(), func(p problems.Problem) bool {
				return p.Kind == problems.EarlierLease
			})
			s.Equal("the wait is listed", isListed, want)
		}
	})
}
