package raft_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// Stepped checks the invariants of a step's effects. It runs after each step, in every test that has a cluster.
func (s *server) Stepped(_ raft.Instant, in *raft.Input, out *raft.Effects) {
	n, messages := s.node(), out.Messages[:out.Count]
	if n.Role() == raft.Stopped && len(messages) > 0 {
		s.tc.t.Fatalf("server %d has stopped, and sends %s", s.member.ID, &packet{Message: messages[0]})
	}
	if in.Kind == raft.Tick && n.Role() == raft.Leader && len(messages) == 0 {
		s.idleTicks++
	}
	_, configuration := n.Configuration()
	for i, m := range messages {
		for _, before := range messages[:i] {
			if before.To == m.To && m.Kind != raft.FetchEntry && before.Kind != raft.FetchEntry {
				s.tc.t.Fatalf("one step sends both %s and %s", &packet{Message: before}, &packet{Message: m})
			}
		}
		if m.Kind == raft.Append && m.Last > m.Index && !m.Unmeasured && m.Configured != (m.Last == configuration) {
			s.tc.t.Fatalf("the configuration is entry %d, and the node sends %s", configuration, &packet{Message: m})
		}
	}
}

func TestAStepKeepsNothingOfEarlierEffects(t *testing.T) {
	tc := newTestCluster(t, 3)
	b := tc.server(1).bare()
	leaves(reflect.ValueOf(&b.out).Elem(), "Effects", func(name string, memory []byte) {
		if !strings.HasPrefix(name, "Effects.Messages") {
			memory[0] = 1
		}
	})
	b.step(raft.Input{Kind: raft.Tick})
	tc.check(b.out == raft.Effects{FirstWrite: 2}, "an early tick has the effects %+v", b.out)
}

func TestALeaderAsksForAnImmediateStepOnlyIfItHasAMessageToSend(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for range 7 {
		leader.propose(strings.Repeat("x", 1000))
	}
	tc.inFlight = nil
	tc.run(2 * heartbeat)
	tc.checkAllHaveApplied(8)
	tc.check(leader.idleTicks == 0, "it has asked for %d", leader.idleTicks)
}

func TestALeaderKnowsTheSizeOfItsFirstEntryAndWaitsForTheReplies(t *testing.T) {
	b := inRole(t, raft.Candidate).bare()
	b.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 5})
	sent := b.sent(raft.Append)
	b.tc.check(len(sent) == 2 && sent[0].Last == 1 && !sent[0].Unmeasured && b.Deadline() > b.tc.now, "it sends %+v", sent)
}

func TestALostRequestForAReadIsRepeatedAfterTheReplyToAHeartbeat(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(2)
	point := s.read(raft.Linearizable)
	tc.inFlight = nil
	tc.run(heartbeat)
	tc.check(s.driver.Resolve(&point) == raft.ReadReady, "the read waits")
}

func TestACandidateAsksMoreVotersThanOneStepHasMessagesFor(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, others := tc.server(1), configurationOf(raft.MaxMembers)
	others.Members[0].ID = 99
	s.receiveAppend(2, 1, 0, 0, 0, raft.Entry{Index: 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &others})
	tc.advance(timeout)
	asked := s.replies(raft.PreVote)
	tc.check(len(asked) == raft.MaxMembers, "it sends %v", asked)
}
