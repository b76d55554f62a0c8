package raft_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// runWithJitter is runWhere with a new jitter for each server at each heartbeat.
func (tc *testCluster) runWithJitter(d raft.Duration, random *rand.Rand, open func(*packet) bool) {
	for range d / heartbeat {
		for _, s := range tc.servers {
			s.jitter = raft.Duration(random.Uint64N(timeout))
		}
		tc.runWhere(heartbeat, open)
	}
}

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

// currentLeader returns the running leader with the highest term, or nil.
func (tc *testCluster) currentLeader() *server {
	var leader *server
	for _, s := range tc.servers {
		if !s.down && s.node().Role() == raft.Leader && (leader == nil || s.node().Term() > leader.node().Term()) {
			leader = s
		}
	}
	return leader
}

// checkWritable checks that there is a leader, and that it commits a command within two heartbeats.
func (tc *testCluster) checkWritable(open func(*packet) bool) *server {
	tc.t.Helper()
	leader := tc.currentLeader()
	tc.check(leader != nil, "there is no leader")
	index, term := leader.propose("w")
	tc.runWhere(2*heartbeat, open)
	tc.check(leader.node().Fate(index, term) == raft.Committed, "server %d does not commit entry %d", leader.member.ID, index)
	return leader
}

func (tc *testCluster) crash(ids ...raft.ID) {
	for _, id := range ids {
		tc.server(id).crash()
	}
}

// cutLinks has one bit for each direction of each link between up to eight servers.
type cutLinks uint64

func link(from, to raft.ID) cutLinks { return 1 << (8*(from-1) + to - 1) }

func (c cutLinks) open(p *packet) bool { return c&link(p.From.ID, p.To.ID) == 0 }

// leaveAQuorum reports whether one voter is connected to a majority in both directions.
func (c cutLinks) leaveAQuorum(voters raft.ID) bool {
	for a := raft.ID(1); a <= voters; a++ {
		connected := raft.ID(0)
		for b := raft.ID(1); b <= voters; b++ {
			if c&(link(a, b)|link(b, a)) == 0 {
				connected++
			}
		}
		if connected > voters/2 {
			return true
		}
	}
	return false
}

// allCuts returns every set of cut links between some servers.
func allCuts(servers raft.ID, oneWay bool) []cutLinks {
	sets := []cutLinks{0}
	for a := raft.ID(1); a <= servers; a++ {
		for b := a + 1; b <= servers; b++ {
			ways := []cutLinks{link(a, b) | link(b, a)}
			if oneWay {
				ways = append(ways, link(a, b), link(b, a))
			}
			for _, set := range slices.Clone(sets) {
				for _, way := range ways {
					sets = append(sets, set|way)
				}
			}
		}
	}
	return sets
}

// randomCuts returns sets in which each link is cut in both directions with a probability of 0.6.
func randomCuts(servers raft.ID, count int) []cutLinks {
	sets, random := make([]cutLinks, count), seeded(1)
	for i := range sets {
		for a := raft.ID(1); a <= servers; a++ {
			for b := a + 1; b <= servers; b++ {
				if random.IntN(10) < 6 {
					sets[i] |= link(a, b) | link(b, a)
				}
			}
		}
	}
	return sets
}

// The logs are equal when the links are cut. A voter with an older log may be unable to win.
func TestALeaderIsElectedAndStaysIfCutLinksLeaveOneVoterAQuorum(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters raft.ID
		cuts   []cutLinks
		before func(*testCluster)
	}{
		{"one-way cuts before the first election", 3, allCuts(3, true), func(*testCluster) {}},
		{"three voters and a learner", 3, allCuts(4, false), func(tc *testCluster) { tc.addLearners(tc.elect(1), 4) }},
		{"four voters whose leader restarts", 4, allCuts(4, false), func(tc *testCluster) { tc.elect(4).restart() }},
		{"seven voters", 7, randomCuts(7, 40), func(tc *testCluster) { tc.elect(3) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, cut := range c.cuts {
				tc, random := newTestCluster(t, int(c.voters)), seeded(uint64(cut))
				c.before(tc)
				tc.runWithJitter(10*timeout, random, cut.open)
				leader := tc.currentLeader()
				tc.check((leader != nil) == cut.leaveAQuorum(c.voters), "with the cuts %#x the leader is %v", cut, leader)
				if leader == nil {
					continue
				}
				term := leader.node().Term()
				tc.runWithJitter(10*timeout, random, cut.open)
				tc.check(tc.checkWritable(cut.open).node().Term() == term, "with the cuts %#x term %d has ended", cut, term)
			}
		})
	}
}

// Only the links of one follower, the hub, remain. The old leader sends it the entries that
// it lacks before CheckQuorum makes that leader step down (§6.2).
func TestTheOnlyServerThatReachesAQuorumBecomesTheLeaderAndStays(t *testing.T) {
	const hub = 2
	missEntries := func(tc *testCluster, leader *server) {
		for range 20 {
			leader.propose("missed")
			tc.deliverWhere(cutOff(hub))
		}
	}
	for _, c := range []struct {
		name   string
		voters int
		before func(tc *testCluster, leader *server)
	}{
		{"four voters", 4, func(*testCluster, *server) {}},
		{"the leader and two more of seven are dead", 7, func(tc *testCluster, _ *server) { tc.crash(1, 6, 7) }},
		{"the hub has just restarted", 5, func(tc *testCluster, _ *server) { tc.server(hub).restart() }},
		{"the hub of seven lacks many entries", 7, missEntries},
		{"the hub lacks compacted entries", 5, func(tc *testCluster, leader *server) {
			missEntries(tc, leader)
			leader.snapshotAt(leader.applied)
		}},
		{"the hub lacks a membership change", 5, func(tc *testCluster, leader *server) {
			leader.change(configurationOf(4))
			tc.deliverWhere(cutOff(hub))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, random := newTestCluster(t, c.voters), seeded(1)
			old := tc.elect(1)
			c.before(tc, old)
			committed := old.node().Commit()
			open := func(p *packet) bool { return p.From.ID == hub || p.To.ID == hub }
			tc.runWithJitter(30*timeout, random, open)
			leader := tc.checkWritable(open)
			tc.check(leader.member.ID == hub && leader.node().Term() == 2, "the hub should win the only election")
			tc.check(leader.applied == committed+2, "it should have %d entries, its no-op and the command", committed)
		})
	}
}
