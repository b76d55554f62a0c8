package raft_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// A laggingClock is behind the test cluster's time.
type laggingClock struct {
	*server
	behind raft.Instant
}

func (c *laggingClock) Now() raft.Instant { return c.tc.now - c.behind }

// The core does not detect a clock that goes back: the server's timers stand still. The
// other servers continue, and it still handles their messages.
func TestAClockThatGoesBackOnOneServerLosesNoCommandAndServesNoStaleLinearizableRead(t *testing.T) {
	const period = 1 << 32 * millisecond // A 32-bit counter of milliseconds wraps after this time.
	for _, c := range []struct {
		name   string
		id     raft.ID
		behind raft.Instant
		cut    []raft.ID // the servers that are isolated when the clock goes back
		leader raft.ID   // the leader afterwards
	}{
		{"a follower's counter wraps", 3, period, nil, 1},
		{"the leader's counter wraps", 1, period, nil, 2},
		{"the counter of a leader that is cut off wraps", 1, period, []raft.ID{1}, 2},
		{"the leader's clock is set back by half an election timeout", 1, timeout / 2, nil, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3, func(tc *testCluster) { tc.now = period })
			s := tc.server(c.id)
			clock := &laggingClock{server: s}
			s.driver.Start(&tc.settings, clock, s, s)
			tc.elect(1).propose("before")
			tc.run(heartbeat)
			run := func(open func(*packet) bool) { // tc.run compares deadlines with the cluster's time
				for range 5 * timeout / millisecond {
					tc.now += millisecond
					for _, s := range tc.servers {
						s.driver.Wake()
					}
					tc.deliverWhere(open)
				}
			}
			clock.behind = c.behind
			run(cutOff(c.cut...))
			leader := tc.currentLeader()
			tc.check(leader == tc.server(c.leader), "server %d should lead", c.leader)
			run(cutOff(c.id))
			tc.currentLeader().propose("after")
			run(cutOff(c.id))
			point, refusal := s.driver.Read(raft.Linearizable)
			tc.check(refusal.Code != raft.OK || s.driver.Resolve(&point) != raft.ReadReady, "it serves a read from %q", s.machine)
			run(cutOff())
			for _, s := range tc.servers {
				tc.check(slices.Equal(s.machine, []string{"before", "after"}), "server %d has applied %q", s.member.ID, s.machine)
			}
		})
	}
}

// A drawingClock takes its jitter from a function.
type drawingClock struct {
	*server
	draw func() raft.Duration
}

func (c *drawingClock) Jitter(raft.Duration) raft.Duration { return c.draw() }

func TestServersWithEqualJitterElectALeader(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters int
		dead   []raft.ID
		draw   func(*rand.Rand) raft.Duration
	}{
		{"two voters with the largest jitter", 2, nil, func(*rand.Rand) raft.Duration { return timeout - 1 }},
		{"seven voters with the same seed", 7, nil, func(r *rand.Rand) raft.Duration { return raft.Duration(r.Uint64N(timeout)) }},
		{"the last three voters of five", 5, []raft.ID{1, 2}, func(*rand.Rand) raft.Duration { return timeout / 2 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, c.voters)
			for _, s := range tc.servers {
				random := seeded(1)
				s.driver.Start(&tc.settings, &drawingClock{s, func() raft.Duration { return c.draw(random) }}, s, s)
			}
			tc.crash(c.dead...)
			for range 100 * timeout / millisecond {
				tc.deliver(cutOff()) // the replies arrive a millisecond later
				tc.advance(millisecond)
			}
			tc.checkWritable(cutOff())
		})
	}
}
