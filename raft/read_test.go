package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func (s *server) read(mode raft.ReadMode) raft.ReadPoint {
	s.tc.t.Helper()
	point, refusal := s.driver.Read(mode)
	if refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses the read: %v", s.member.ID, refusal)
	}
	return point
}

func leases(l *testCluster) { l.settings.LeaseReads = true }

// §6.4
func TestAReadIsServedOnlyAfterAnEntryOfTheLeadersTermIsCommitted(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.winAmong(1, cutOff(3))
	tc.inFlight = nil
	point := leader.read(raft.Linearizable)
	for range 3 { // rounds are confirmed, but no entry arrives
		tc.advance(heartbeat)
		tc.deliverWhere(func(p *packet) bool { return p.Kind == raft.Heartbeat || p.Kind == raft.HeartbeatReply })
		tc.check(leader.driver.Resolve(&point) == raft.ReadPending, "nothing of its term is committed")
	}
	tc.run(3 * heartbeat)
	tc.check(leader.driver.Resolve(&point) == raft.ReadReady, "now something is")
}

// §6.4
func TestAReadWaitsForARoundBegunAfterItArrived(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.advance(heartbeat) // a round leaves
	point := leader.read(raft.Linearizable)
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.HeartbeatReply))
	tc.check(leader.driver.Resolve(&point) == raft.ReadPending, "the round began before the read")
	tc.run(heartbeat)
	tc.check(leader.driver.Resolve(&point) == raft.ReadReady, "the next one is good for it")
}

// §6.4: the reply to a request from before a follower's restart must not answer a request from after the restart.
func TestAReadIndexReplyFromBeforeARestartDoesNotAnswerALaterRequest(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	s := tc.server(3)
	s.read(raft.Linearizable)
	tc.deliver(kind(raft.ReadIndex))
	for range 3 {
		tc.deliver(kind(raft.Heartbeat))
		tc.deliver(kind(raft.HeartbeatReply))
	}
	late := tc.take(kind(raft.ReadIndexReply))
	tc.check(len(late) == 1, "the request should be answered")
	s.restart()
	tc.runWhere(heartbeat, cutOff(3))
	index, _ := leader.propose("acknowledged before the second read begins")
	tc.runWhere(2*heartbeat, cutOff(3))
	tc.check(leader.node().Commit() == index, "entry %d should be committed", index)
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1, Round: 1})
	point := s.read(raft.Linearizable)
	tc.deliverPacket(late[0])
	tc.check(s.driver.Resolve(&point) != raft.ReadReady || s.applied >= index, "the read would miss entry %d", index)
}

// §6.4
func TestAFollowerServesLinearizableReadsAfterARestart(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	for range 3 {
		s.read(raft.Linearizable)
		tc.run(2 * heartbeat)
	}
	s.restart()
	tc.run(2 * heartbeat)
	point := s.read(raft.Linearizable)
	tc.run(5 * heartbeat)
	tc.check(s.driver.Resolve(&point) == raft.ReadReady, "the read should be answered")
}

// §6.4.1
func TestALeaseCountsFromWhenTheRoundWasSent(t *testing.T) {
	for _, ppm := range []uint32{0, 100_000} {
		tc := newTestCluster(t, 3, leases, func(l *testCluster) { l.settings.MaxClockErrorPPM = ppm })
		leader := tc.elect(1)
		tc.run(heartbeat)
		tc.advance(heartbeat)
		start := tc.now
		tc.inFlight = tc.take(kind(raft.Heartbeat))
		for tc.now < start+20*millisecond {
			tc.now += millisecond // the network takes its time
		}
		tc.deliver(kind(raft.Heartbeat))
		tc.deliver(kind(raft.HeartbeatReply))
		length := raft.Instant(stickiness) * raft.Instant(1_000_000-ppm) / raft.Instant(1_000_000+ppm)
		tc.inFlight = nil
		tc.now = start + length - millisecond // the core rounds down
		leader.read(raft.Lease)
		tc.now = start + length + 2
		_, refusal := leader.driver.Read(raft.Lease)
		tc.check(refusal.Code == raft.NoLease, "got %v", refusal)
	}
}

// §6.4.1
func TestThereIsNoLeaseInATermOnceTimeoutNowHasBeenSent(t *testing.T) {
	tc := newTestCluster(t, 3, leases)
	leader := tc.elect(1)
	leader.read(raft.Lease)
	leader.driver.Transfer(memberOf(3))
	tc.take(kind(raft.TimeoutNow))
	_, refusal := leader.driver.Read(raft.Lease)
	tc.check(refusal.Code == raft.NoLease, "during the transfer: got %v", refusal)
	leader.driver.Transfer(raft.Member{})
	tc.run(2 * heartbeat)
	_, refusal = leader.driver.Read(raft.Lease)
	tc.check(refusal.Code == raft.NoLease, "after it was given up: got %v", refusal)
	tc.run(2 * timeout)
	_, refusal = leader.driver.Read(raft.Lease)
	tc.check(refusal.Code == raft.NoLease, "long after: got %v", refusal)
}

// §6.4.1
func TestThereIsNoLeaseWithoutARoundThatAQuorumEchoed(t *testing.T) {
	tc := newTestCluster(t, 3, leases, func(l *testCluster) { l.now = 0 })
	s := tc.server(1)
	s.receive(raft.Message{Kind: raft.TimeoutNow, From: memberOf(2), Term: 1})
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.Heartbeat })
	tc.check(s.node().Role() == raft.Leader && s.node().Commit() == 1, "server 1 should lead, right after the clock began")
	_, refusal := s.driver.Read(raft.Lease)
	tc.check(refusal.Code == raft.NoLease, "got %v", refusal)
}

func TestLeasesAreRefusedWhereTheClockDoesNotCountSuspendedTime(t *testing.T) {
	tc := newTestCluster(t, 1)
	s := tc.server(1)
	s.crash()
	s.clockStops = true
	tc.settings.LeaseReads = true
	tc.check(s.driver.Start(&tc.settings, s, s, s).Code == raft.ClockUnfit, "it should not start")
}

// §6.4: a request must be answered from a round that began after the request arrived. A reply that is still owed,
// because a heartbeat was sent first, comes from an earlier round.
func TestAReadIndexRequestNeverGetsTheReplyOwedToThePreviousRequest(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1).bare()
	round := func(request uint64) uint64 {
		leader.receive(raft.Message{Kind: raft.ReadIndex, From: memberOf(3), Term: 1, Round: request})
		if sent := leader.sent(raft.Heartbeat); len(sent) > 0 {
			return sent[0].Round
		}
		return 0
	}
	confirm := func(round uint64) {
		leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(2), Term: 1, Round: round, Last: 1})
	}
	earlier := round(1)
	tc.check(earlier > 0, "the request should begin a round")
	leader.step(raft.Input{Kind: raft.Read}) // This read makes the next round begin at once.
	confirm(earlier)
	later := leader.sent(raft.Heartbeat)
	tc.check(len(later) == 2 && len(leader.sent(raft.ReadIndexReply)) == 0, "heartbeats should come before the answer")

	round(2)
	for range 3 {
		for _, m := range leader.sent(raft.ReadIndexReply) {
			t.Fatalf("request %d is answered by the round before it", m.Round)
		}
		leader.step(raft.Input{Kind: raft.Tick})
	}
	confirm(later[0].Round)
	tc.check(len(leader.sent(raft.ReadIndexReply)) == 0, "that round began before the request, too")
	last := leader.sent(raft.Heartbeat)
	tc.check(len(last) == 2 && last[0].Round > later[0].Round, "the next should begin")
	confirm(last[0].Round)
	answers := leader.sent(raft.ReadIndexReply)
	tc.check(len(answers) == 1 && answers[0].Round == 2, "and answer the request: %v", answers)
}

// §6.4: reads that arrive while a request is in flight share the next request.
func TestReadsAtAFollowerShareAReadIndexRequestSentAfterTheyArrived(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	asked := 0
	tc.sent = func(p *packet) {
		if p.Kind == raft.ReadIndex {
			asked++
		}
	}
	early := s.read(raft.Linearizable)
	shared := []raft.ReadPoint{s.read(raft.Linearizable), s.read(raft.Linearizable)}
	for s.driver.Resolve(&early) == raft.ReadPending {
		for _, p := range shared {
			tc.check(s.driver.Resolve(&p) == raft.ReadPending, "the first request was sent before the later reads arrived")
		}
		tc.check(len(tc.inFlight) > 0, "the first request should be answered")
		tc.deliverPacket(tc.take(func(*packet) bool { return true })[0])
	}
	tc.run(3 * heartbeat)
	for _, p := range shared {
		tc.check(s.driver.Resolve(&p) == raft.ReadReady, "the second request should be answered")
	}
	tc.check(asked == 2, "%d requests were sent", asked)
}

// §6.4
func TestAReadAtAFollowerWaitsUntilTheReadIndexIsApplied(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, _ := leader.propose("x")
	tc.runWhere(2*heartbeat, func(p *packet) bool { return p.To.ID != 3 || p.Kind != raft.Append && p.Kind != raft.Heartbeat })
	s := tc.server(3)
	point := s.read(raft.Linearizable)
	quiet := func(p *packet) bool { return p.To.ID != 3 || p.Kind == raft.ReadIndexReply }
	tc.runWhere(2*heartbeat, quiet)
	tc.check(s.applied < index && s.driver.Resolve(&point) == raft.ReadPending, "the answer is there, entry %d is not", index)
	tc.run(2 * heartbeat)
	tc.check(s.applied >= index && s.driver.Resolve(&point) == raft.ReadReady, "entry %d is applied", index)
}

// §6.4
func TestAReadIsLostWhenTheLeaderChanges(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	s := tc.server(3)
	tc.inFlight = nil
	atLeader, atFollower := leader.read(raft.Linearizable), s.read(raft.Linearizable)
	tc.inFlight = nil
	for _, server := range []*server{leader, s} {
		server.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 2})
	}
	tc.check(leader.driver.Resolve(&atLeader) == raft.ReadLost, "who was asked no longer leads")
	tc.check(s.driver.Resolve(&atFollower) == raft.ReadLost, "another leader has to be asked")

	tc.inFlight = nil
	atFollower = s.read(raft.Linearizable)
	s.Fail(raft.StorageFailed)
	s.driver.Wake()
	tc.check(s.driver.Resolve(&atFollower) == raft.ReadLost, "a stopped server serves nothing")
	lone := tc.join(9)
	_, refusal := lone.driver.Read(raft.Linearizable)
	tc.check(refusal.Code == raft.NoLeader, "a follower without a leader should refuse: got %v", refusal)
}

// A stale read is served at once. Fresh bounds its age by the time since the last answered request was started.
func TestAStaleReadIsNoOlderThanTheLastAnsweredReadIndexRequest(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	s := tc.server(3)
	index, _ := leader.propose("x")
	tc.run(2 * heartbeat)
	put := tc.now
	s.read(raft.Linearizable)
	at, _ := s.node().Fresh()
	tc.check(at < put, "before the answer nothing new is known")
	for range 4 { // the network takes its time
		tc.advance(millisecond)
		tc.deliver(func(p *packet) bool { return true })
	}
	at, known := s.node().Fresh()
	tc.check(at == put && known >= index, "everything committed by %d is at or below %d, but Fresh says %d and %d", put, index, at, known)
	leader.propose("y")
	tc.runWhere(2*heartbeat, cutOff(3))
	point := s.read(raft.Stale)
	tc.check(s.driver.Resolve(&point) == raft.ReadReady, "a stale read waits for nothing")
	after, _ := s.node().Fresh()
	tc.check(after == at, "heartbeats that are not heard freshen nothing")
}

// §6.4.1
func TestALeaseReadNeedsTheSettingAndALeaderThatHasCommittedInItsTerm(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		tc := newTestCluster(t, 3, func(l *testCluster) { l.settings.LeaseReads = allowed })
		leader := tc.winAmong(1, cutOff())
		tc.inFlight = nil
		tc.advance(heartbeat)
		tc.deliver(kind(raft.Heartbeat))
		tc.deliver(kind(raft.HeartbeatReply))
		_, refusal := leader.driver.Read(raft.Lease)
		tc.check(refusal.Code == raft.NoLease, "before an own entry is committed: got %v", refusal)
		tc.run(3 * heartbeat)
		_, refusal = leader.driver.Read(raft.Lease)
		tc.check(refusal.Code == raft.OK == allowed, "allowed is %v: got %v", allowed, refusal)
		_, refusal = tc.server(2).driver.Read(raft.Lease)
		tc.check(refusal.Code == raft.NotLeader && refusal.Node == 1, "at a follower: got %v", refusal)
	}
}

// §6.4.1, §4.3: during a joint configuration, a lease needs promises from a majority of the old voters and from a
// majority of the new voters.
func TestALeaseInAJointConfigurationNeedsBothMajorities(t *testing.T) {
	tc := newTestCluster(t, 3, leases)
	leader := tc.elect(1)
	tc.addLearners(leader, 4, 5)
	leader.change(membersOf([]raft.ID{1, 4, 5}))
	for range 2 { // This lets any earlier lease expire, while all servers stay in contact.
		tc.advance(timeout / 2)
		for _, id := range []raft.ID{2, 4} {
			leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(id), Term: 1, Index: 1})
		}
	}
	tc.inFlight = nil
	echo := func(id raft.ID) {
		for _, p := range tc.take(kind(raft.Heartbeat, id)) {
			leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(id), Term: 1, Round: p.Round, Stamp: p.Stamp, Last: 1})
		}
	}
	tc.advance(heartbeat)
	for _, step := range []struct {
		id   raft.ID
		want raft.Code
	}{{4, raft.NoLease}, {5, raft.NoLease}, {2, raft.OK}} {
		echo(step.id)
		_, refusal := leader.driver.Read(raft.Lease)
		tc.check(refusal.Code == step.want, "when server %d has echoed: got %v, want %v", step.id, refusal, step.want)
	}
}

// A repeated request is answered again, without another round (§6.4).
func TestALostReadIndexReplyIsSentAgainWithoutAnotherRound(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	ask := raft.Message{Kind: raft.ReadIndex, From: memberOf(2), Term: leader.node().Term(), Round: 7}
	leader.receive(ask)
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.ReadIndexReply })
	leader.receive(ask)
	leader.expectNone(raft.Heartbeat)
	reply := leader.reply(raft.ReadIndexReply)
	tc.check(reply.Round == 7 && reply.Index == leader.node().Commit(), "got %s", reply)
}

// §4.2.2: a removed server gets no more heartbeats, so it would never repeat its request.
func TestAReadAtAServerThatWasRemovedIsLost(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.change(membersOf([]raft.ID{1, 2}))
	tc.run(timeout)
	s := tc.server(3)
	point := s.read(raft.Linearizable)
	tc.run(heartbeat)
	tc.check(s.driver.Resolve(&point) == raft.ReadLost, "its leader should have refused it")
}

// A voter protects its leader for a time that depends on the voter's own election timeout (§6.4.1).
func TestAVoterWithAShorterElectionTimeoutDoesNotCountForALease(t *testing.T) {
	for _, shorter := range []raft.Duration{timeout / 2, 1} {
		leaseWithout(t, shorter)
	}
}

// leaseWithout restarts voters with election timeouts that are shorter than the leader's, and checks that they don't
// count for a lease.
func leaseWithout(t *testing.T, shorter raft.Duration) {
	t.Helper()
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.LeaseReads, tc.settings.MaxClockErrorPPM = true, 500 })
	tc.settings.ElectionTimeout -= shorter
	tc.server(3).restart()
	leader := tc.elect(1)
	lease := func() raft.Code {
		_, refusal := leader.driver.Read(raft.Lease)
		return refusal.Code
	}
	tc.run(2 * heartbeat)
	tc.check(lease() == raft.OK, "server 2 grants the lease")
	tc.server(2).restart()
	tc.run(2 * timeout)
	tc.check(leader.node().Role() == raft.Leader, "server 1 should still lead")
	tc.check(lease() == raft.NoLease, "two of three could elect another leader before the lease ends")
}

func TestRoundsOfAnotherTermConfirmNoRead(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.now = 0 }) // server 1 numbers its requests from 1, like rounds
	s := tc.elect(1)
	led := s.read(raft.Linearizable)
	tc.inFlight = nil
	s.driver.Transfer(memberOf(2))
	tc.deliverAll()
	asked := s.read(raft.Linearizable)
	tc.check(s.driver.Resolve(&asked) == raft.ReadPending, "a former leader does not wait for the reply")
	tc.server(2).driver.Transfer(s.member)
	tc.run(2 * heartbeat)
	tc.check(s.node().Role() == raft.Leader && s.driver.Resolve(&led) == raft.ReadLost, "a read of its first term is not lost")
}

func TestAStaleReadNeedsNoLeader(t *testing.T) {
	tc := newTestCluster(t, 3)
	point := tc.server(1).read(raft.Stale)
	tc.check(tc.server(1).driver.Resolve(&point) == raft.ReadReady, "it waits")
}

// The voters with the shorter timeout elect a second leader while the first leader still believes that it leads.
func TestALeaderServesNoLeaseReadAfterVotersWithOtherTimeoutsHaveReplacedIt(t *testing.T) {
	for _, c := range []struct {
		name     string
		voters   int
		patient  []raft.ID // the servers that have a longer election timeout, and are cut off together
		transfer bool      // server 1 becomes the leader through a transfer from server 3
	}{
		{"two of five have the longer timeout", 5, []raft.ID{1, 2}, false},
		{"three of seven have the longer timeout", 7, []raft.ID{1, 4, 7}, false},
		{"leadership is transferred to the server with the longer timeout", 3, []raft.ID{1}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, c.voters, func(tc *testCluster) { tc.settings.LeaseReads = true })
			tc.settings.ElectionTimeout = 6 * timeout
			for _, id := range c.patient {
				tc.server(id).restart()
			}
			if c.transfer {
				tc.elect(3).driver.Transfer(memberOf(1))
				tc.run(3 * heartbeat)
			} else {
				tc.elect(1)
			}
			old := tc.checkWritable(cutOff())
			tc.runWhere(3*timeout, cutOff(c.patient...))
			next := tc.checkWritable(cutOff(c.patient...))
			tc.check(old == tc.server(1) && old != next && old.node().Role() == raft.Leader, "there should be two leaders")
			_, refusal := old.driver.Read(raft.Lease)
			tc.check(refusal.Code == raft.NoLease, "the old leader answers %v", refusal)
			_, refusal = next.driver.Read(raft.Lease)
			tc.check(refusal.Code == raft.OK, "the new leader answers %v", refusal)
		})
	}
}
