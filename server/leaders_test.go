package server

import (
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

func TestAnElectionIsLoggedCountedAndTraced(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.Sleep(time.Second)
		s.heartbeat(0)
		start := time.Now()
		s.Sleep(scriptedTimeout + 100*time.Millisecond)
		s.term++
		s.send(2, raft.Message{Kind: raft.PreVoteReply})
		s.Sleep(200 * time.Millisecond)
		s.Equal("without a leader so far", s.currentMetrics().Leaderless, 2300*time.Millisecond)
		s.send(2, raft.Message{Kind: raft.VoteReply})
		won := time.Now()
		s.Sleep(time.Second)

		s.Equal("spans", describeSpans(s.spans, start), []string{"election 2s-2.3s", "prevote 2s-2.1s", "vote 2.1s-2.3s"})
		f := s.currentMetrics()
		s.Equal("won, and without a leader", []any{f.Won, f.Leaderless}, []any{1, 2300 * time.Millisecond})
		s.Equal("leaderships", f.Leaderships, []Leadership{
			{Leader: 2, Term: 1, Since: start.Add(-time.Second)},
			{Leader: 1, Term: 2, Since: won, Leaderless: 2300 * time.Millisecond, TimedOut: true},
		})
		s.ExpectCount(1, `INFO msg="there is a leader" leader=2 term=1 role=follower`)
		s.ExpectCount(1, `DEBUG msg="there is no leader" term=1 role=pre-candidate`)
		s.ExpectCount(1, `DEBUG msg="there is no leader" term=2 role=candidate`)
		s.ExpectCount(1, `INFO msg="there is a leader" leader=1 term=2 role=leader`)
	})
}

func TestAnElectionByTransferHasNoPreVote(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.Sleep(scriptedTimeout) // a pre-vote, which the same leader ends
		s.heartbeat(0)
		s.Equal("leaderships", len(s.currentMetrics().Leaderships), 1)
		start := time.Now()
		s.send(2, raft.Message{Kind: raft.TimeoutNow})
		s.Sleep(time.Second)
		s.send(2, raft.Message{Kind: raft.VoteReply, Term: 2})
		s.Equal("spans", describeSpans(s.spans, start), []string{"election 0s-1s", "vote 0s-1s"})
		s.Equal("the leadership", s.currentMetrics().Leaderships[1], Leadership{Leader: 1, Term: 2, Since: time.Now(), Leaderless: time.Second, Transferred: true})
	})
}

func TestALeaderIsNotTakenAsAskedByATransferInAnotherTerm(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.send(3, raft.Message{Kind: raft.Vote, Force: true, Term: 9, To: raft.Member{ID: 1, Incarnation: 2}})
		s.Sleep(time.Second)
		s.depose()
		s.Equal("the leadership", s.currentMetrics().Leaderships[1], Leadership{Leader: 2, Term: 2, Since: time.Now()})
	})
}

func TestAServerHasHeardNoLeaderWhileItWasFrozen(t *testing.T) {
	const frozen = 26 * time.Second
	for name, row := range map[string]struct {
		before, after func(*scriptedServer)
		want          time.Duration
	}{
		"a leader": {func(s *scriptedServer) { s.lead("vvv") }, func(*scriptedServer) {}, frozen},
		"a follower that reads an old heartbeat": {
			func(s *scriptedServer) { s.follow("vvv") }, func(s *scriptedServer) { s.heartbeat(0) }, frozen,
		},
		"a follower whose leader has outlasted the pause": {func(s *scriptedServer) { s.follow("vvv") }, func(s *scriptedServer) {
			for range 6 {
				s.heartbeat(0)
				s.Sleep(scriptedTimeout / 2)
			}
			s.heartbeat(0)
		}, 0},
	} {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			row.before(s)
			s.together(func() { s.Sleep(frozen) })
			row.after(s)
			s.depose()
			s.Equal(name, s.currentMetrics().Leaderships[1].Leaderless, row.want)
		})
	}
}

func TestAFollowerKnowsWhyALeaderWasElectedIfItWasAskedForItsVote(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.send(2, raft.Message{Kind: raft.Vote, Term: 2})
		s.depose()
		s.depose()
		all := s.currentMetrics().Leaderships
		s.Equal("timed out, with and without a request", []bool{all[1].TimedOut, all[2].TimedOut}, []bool{true, false})
	})
}

func TestOnlyTheLatestLeadershipsAreRemembered(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		for range maxLeaderships {
			s.depose()
		}
		all := s.currentMetrics().Leaderships
		s.Equal("their number, and the first and last term", []any{len(all), all[0].Term, all[len(all)-1].Term}, []any{16, 2, 17})
	})
}

func TestAVoteThatTheLoopHasNotSeenTakesNoTime(t *testing.T) {
	start := time.Now()
	e := election{lost: start, prevoted: start}
	span := e.span(role{raft.Leader, 1, 1}, 0, start.Add(time.Second))
	if got := describeSpans(span.Parts, start); !slices.Equal(got, []string{"prevote 0s-1s", "vote 1s-1s"}) {
		t.Error(got)
	}
}
