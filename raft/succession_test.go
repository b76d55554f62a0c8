package raft_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

const turn = heartbeat / 16

// newClusterLedBy returns a cluster with the given leader, and with StallTimeout set, as real servers have it. The
// voters' wait after their start is over.
func newClusterLedBy(t *testing.T, count int, leader raft.ID) *testCluster {
	t.Helper()
	tc := newTestCluster(t, count, func(tc *testCluster) { tc.settings.StallTimeout = 20 * timeout })
	tc.elect(leader)
	return tc
}

// hint tells some servers that another is gone.
func (tc *testCluster) hint(gone raft.ID, to ...raft.ID) {
	for _, id := range to {
		tc.server(id).driver.PeerLost(memberOf(gone))
	}
}

// successor is the server that leads in a term after the first, or 0.
func (tc *testCluster) successor() raft.ID {
	for _, s := range tc.servers {
		if !s.down && s.node().Role() == raft.Leader && s.node().Term() > 1 {
			return s.member.ID
		}
	}
	return 0
}

func (tc *testCluster) expectSuccessor(want raft.ID) {
	tc.t.Helper()
	tc.check(tc.successor() == want, "the successor: got %d, want %d", tc.successor(), want)
}

// extendLogs has the leader append an entry, which some servers miss.
func (tc *testCluster) extendLogs(leader raft.ID, missing ...raft.ID) {
	tc.server(leader).driver.Propose([]raft.Entry{{Data: []byte("a")}})
	tc.deliverWhere(cutOff(missing...))
}

func TestFollowersTakeTurnsAfterAHint(t *testing.T) {
	tc := newClusterLedBy(t, 5, 2)
	tc.server(2).crash()
	for place, id := range []raft.ID{1, 3, 4, 5} {
		tc.hint(2, id)
		got, want := tc.server(id).driver.Deadline()-tc.now, raft.Instant(turn/4+place*turn)
		tc.check(got == want, "the wait of server %d: got %d, want %d", id, got, want)
	}
	tc.run(turn / 4)
	tc.expectSuccessor(1)
}

func TestASilentLeaderHasASuccessorRightAfterOneElectionTimeout(t *testing.T) {
	tc := newClusterLedBy(t, 5, 2)
	for _, s := range tc.servers {
		s.driver.HintAtSilence()
	}
	tc.extendLogs(2)
	tc.server(2).crash()
	tc.run(timeout - 1)
	tc.expectSuccessor(0)
	tc.run(1 + turn/4)
	tc.expectSuccessor(1)
}

func TestOnlyAHintAboutTheLeaderCounts(t *testing.T) {
	tc := newClusterLedBy(t, 4, 1)
	tc.server(4).restart()
	for id, peer := range map[raft.ID]raft.Member{1: memberOf(1), 2: memberOf(3), 3: {ID: 1, Incarnation: 2}, 4: {}} {
		driver := &tc.server(id).driver
		want := driver.Deadline()
		driver.PeerLost(peer)
		tc.check(driver.Deadline() == want, "the deadline of server %d: got %d, want %d", id, driver.Deadline(), want)
	}
}

func TestABetterLogDoesNotWaitForItsTurn(t *testing.T) {
	tc := newClusterLedBy(t, 3, 1)
	tc.extendLogs(1, 2)
	tc.server(1).crash()
	tc.hint(1, 2, 3)
	tc.run(turn / 4)
	tc.expectSuccessor(3)
}

func TestTheFirstCandidateInTurnAsksAgainTheVotersWhoseHintsCameLate(t *testing.T) {
	tc := newClusterLedBy(t, 5, 1)
	tc.server(1).crash()
	tc.hint(1, 2)
	tc.run(turn / 4)
	tc.hint(1, 3, 4, 5)
	tc.run(turn/4 + turn)
	tc.expectSuccessor(2)
}

// deliverShuffled delivers the messages in flight, and all messages that result from them, in random order. The order
// is kept only within each link.
func (tc *testCluster) deliverShuffled(random *rand.Rand) {
	for len(tc.inFlight) > 0 {
		drawn := tc.inFlight[random.IntN(len(tc.inFlight))]
		at := slices.IndexFunc(tc.inFlight, func(p *packet) bool { return p.From == drawn.From && p.To == drawn.To })
		first := tc.inFlight[at]
		tc.inFlight = slices.Delete(tc.inFlight, at, at+1)
		tc.deliverPacket(first)
	}
}

// failOver crashes a leader whose followers have unequal logs, and spreads their hints over two turns. It returns how
// many turns and terms it takes to elect another.
func failOver(t *testing.T, voters int, random *rand.Rand) (turns int, terms raft.Term) {
	t.Helper()
	const stepsPerTurn = 8
	leader := raft.ID(1 + random.IntN(voters))
	tc := newClusterLedBy(t, voters, leader)
	var missing []raft.ID
	for range random.IntN(4) {
		missing = append(missing, raft.ID(1+random.IntN(voters)))
		tc.extendLogs(leader, missing...)
	}
	tc.server(leader).crash()
	hints := map[int][]raft.ID{}
	for _, s := range tc.servers {
		if at := random.IntN(2 * stepsPerTurn); !s.down {
			hints[at] = append(hints[at], s.member.ID)
		}
	}
	step := 0
	for ; tc.successor() == 0; step++ {
		tc.check(step < 32*stepsPerTurn, "got no leader after two heartbeats, want one")
		tc.hint(leader, hints[step]...)
		tc.advance(turn / stepsPerTurn)
		tc.deliverShuffled(random)
	}
	return step / stepsPerTurn, tc.server(tc.successor()).node().Term() - 1
}

func TestHintsInAnyOrderElectALeaderWithinAFewTurns(t *testing.T) {
	const seeds = 300
	// Among four survivors, two may both win their pre-votes before either hears the other, and then split the vote.
	for voters, splitsMax := range map[int]int{3: 0, 5: seeds / 20} {
		splits := 0
		for seed := range uint64(seeds) {
			turns, terms := failOver(t, voters, rand.New(rand.NewPCG(seed, 0)))
			if terms == 2 {
				splits++
			} else if terms != 1 || turns > voters {
				t.Errorf("%d voters, seed %d: got %d terms in %d turns, want 1 in at most %[1]d", voters, seed, terms, turns)
			}
		}
		t.Logf("%d voters: %d split votes in %d seeds", voters, splits, seeds)
		if splits > splitsMax {
			t.Errorf("%d voters: got %d split votes, want at most %d", voters, splits, splitsMax)
		}
	}
}

func TestASplitVoteAfterAHintIsRetriedWithinAHeartbeat(t *testing.T) {
	tc := newClusterLedBy(t, 5, 1)
	tc.server(1).crash()
	tc.hint(1, 2, 3, 4, 5)
	tc.advance(turn/4 + turn)
	tc.deliver(kind(raft.PreVote, 4, 5))
	tc.deliver(kind(raft.PreVoteReply))
	tc.deliverWhere(func(p *packet) bool { return p.From.ID%2 == p.To.ID%2 })
	for id, want := range map[raft.ID]raft.ID{2: 2, 3: 3, 4: 2, 5: 3} {
		got := tc.server(id).node().Vote().ID
		tc.check(got == want, "the vote of server %d: got %d, want %d", id, got, want)
	}
	tc.run(heartbeat)
	tc.expectSuccessor(2)
}

func TestHintsAtAMinorityDeposeNoLeader(t *testing.T) {
	tc := newClusterLedBy(t, 5, 1)
	// The leader's next message must end a suspicion, or else these two minorities would add up.
	for _, minority := range [][]raft.ID{{2, 3}, {4, 5}} {
		tc.hint(1, minority...)
		tc.runWhere(3*timeout, func(p *packet) bool { return p.From.ID != 1 || !slices.Contains(minority, p.To.ID) })
		tc.run(heartbeat)
	}
	for _, s := range tc.servers {
		leader, term := s.node().Leader().ID, s.node().Term()
		tc.check(leader == 1 && term == 1, "got leader %d in term %d, want 1 in 1", leader, term)
	}
}

func TestAHintDoesNotBreakALease(t *testing.T) {
	for name, c := range map[string]struct{ followersHaveLeases, restart bool }{
		"leases at all servers": {true, false}, "leases only at the leader": {false, false}, "a restart": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.LeaseReads = true })
			tc.settings.LeaseReads = c.followersHaveLeases
			tc.server(2).restart()
			tc.server(3).restart()
			leader := tc.elect(1)
			if c.restart { // An Append names the leader again, and says nothing of leases.
				tc.server(2).restart()
				tc.server(3).restart()
				tc.extendLogs(1)
			}
			tc.hint(1, 2, 3)
			for range (stickiness - heartbeat) / millisecond {
				_, refusal := leader.driver.Read(raft.Lease)
				tc.check(refusal.Code == raft.OK, "a read by lease: got %v, want OK", refusal.Code)
				tc.runWhere(millisecond, cutOff(1))
			}
			for _, refusal := leader.driver.Read(raft.Lease); refusal.Code == raft.OK; {
				tc.runWhere(turn/8, cutOff(1))
				_, refusal = leader.driver.Read(raft.Lease)
			}
			tc.expectSuccessor(0)
			tc.runWhere(2*heartbeat+turn, cutOff(1))
			tc.expectSuccessor(2)
		})
	}
}
