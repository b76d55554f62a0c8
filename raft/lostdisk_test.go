package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// Server 1 loses its disk and restarts with the function start of the package's example. Only
// dead servers still have the last command, and with server 1 the others would be a majority.
func TestAServerThatRestartsAsInTheExampleAfterALostDiskElectsNoLeader(t *testing.T) {
	const exampleCluster = 1234
	for _, c := range []struct {
		name          string
		voters        int
		leader        raft.ID
		dead, lagging []raft.ID
		losses        int
	}{
		{"a follower of five", 5, 2, []raft.ID{2, 3}, []raft.ID{4, 5}, 1},
		{"the leader", 3, 1, []raft.ID{2}, []raft.ID{3}, 1},
		{"a follower that loses two disks", 3, 3, []raft.ID{3}, []raft.ID{2}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, initial := newTestCluster(t, 0), configurationOf(c.voters)
			for _, m := range initial.Members[:c.voters] {
				s := tc.addServer(m.ID, m.Incarnation)
				new(raft.Driver).Bootstrap(s, &raft.Identity{Cluster: exampleCluster, Self: m}, &initial)
				tc.start(s)
			}
			leader, wiped := tc.elect(c.leader), tc.server(1)
			index, term := leader.propose("acknowledged")
			tc.deliverWhere(cutOff(c.lagging...))
			tc.check(leader.node().Fate(index, term) == raft.Committed, "the command should be committed")
			tc.crash(c.dead...)
			refused := 0
			byAddress := func(p *packet) bool { // a transport does not know incarnations
				if p.To.ID == 1 && tc.deliverTo(wiped, p).Code == raft.WrongMember {
					refused++
				}
				return p.To.ID != 1
			}
			for range c.losses {
				wiped.crash()
				wiped.Wipe()
				var driver raft.Driver
				refusal := start(&driver, wiped, new(manualPorts), false)
				tc.check(refusal.Code == raft.OK && driver.Node().Self() != wiped.member, "it starts as %v: %v", driver.Node().Self(), refusal)
				wiped.member, refused = driver.Node().Self(), 0
				tc.start(wiped)
				tc.runWhere(10*timeout, byAddress)
				tc.check(tc.currentLeader() == nil && wiped.node().Term() == 0 && refused > 0, "it has refused %d messages", refused)
			}
			for _, id := range c.dead {
				tc.start(tc.server(id))
			}
			tc.runWhere(10*timeout, byAddress)
			machine := tc.checkWritable(byAddress).machine
			tc.check(slices.Contains(machine, "acknowledged"), "the leader has applied %q", machine)
		})
	}
}

// A leader can detect the loss, because it knows what the server has acknowledged. Without such a leader, the core
// can't detect the mistake.
func TestAWipedServerThatKeepsItsIdentityStopsAtTheLeadersNextHeartbeat(t *testing.T) {
	for _, how := range []string{"bootstrapped", "joined"} {
		for _, c := range []struct {
			name   string
			voters int
			before func(tc *testCluster, leader *server) (wiped raft.ID)
		}{
			{"a follower of five", 5, func(*testCluster, *server) raft.ID { return 4 }},
			{"a former leader", 3, func(tc *testCluster, leader *server) raft.ID {
				leader.driver.Transfer(memberOf(2))
				tc.run(2 * heartbeat)
				return 1
			}},
			{"a follower whose entries the leader has compacted", 3, func(_ *testCluster, leader *server) raft.ID {
				leader.snapshotAt(6)
				return 3
			}},
		} {
			t.Run(how+"/"+c.name, func(t *testing.T) {
				tc, leader := withSixEntries(t, c.voters)
				s := tc.server(c.before(tc, leader))
				s.crash()
				s.Wipe()
				identity, initial := raft.Identity{Cluster: clusterID, Self: s.member}, configurationOf(c.voters)
				if how == "joined" {
					new(raft.Driver).Join(s, &identity)
				} else {
					new(raft.Driver).Bootstrap(s, &identity, &initial)
				}
				tc.start(s)
				tc.run(heartbeat)
				tc.check(s.node().Stopped() == raft.Diverged, "server %d should have stopped", s.member.ID)
				machine := tc.checkWritable(cutOff()).machine
				tc.check(len(machine) == 6, "the leader has applied %q", machine)
			})
		}
	}
}
