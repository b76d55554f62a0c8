package simulation

import (
	"math"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/spec"
)

func TestFollowingTheSpecificationChangesNothingElse(t *testing.T) {
	skipShort(t)
	for i, followed := range specSweep().results {
		plain := plainSweep().results[i]
		seed := followed.Seed
		if plain.Hash != followed.Hash || plain.Coverage != followed.Coverage {
			t.Errorf("seed %d: hash %016x without the specification, %016x with it", seed, plain.Hash, followed.Hash)
		}
	}
}

func TestEveryStepRefinesTheSpecification(t *testing.T) {
	skipShort(t)
	sum := slow.Pick(specSweep, func() *keptSweep { return sweepWith(200, followSpec) })()
	if sum.First != nil {
		t.Errorf("seed %d breaks %s: %s", sum.First.Seed, sum.First.Failure.Rule, sum.First.Failure.What)
	}
}

// unexplainable lists steps that the specification does not allow, each with the action that the failure message must
// name. Each function starts from a steady cluster that is checked against the specification.
var unexplainable = []struct {
	name, action string
	happens      func(r *invariants.Refinement, leader, follower *cluster.Server)
}{
	{"a vote without a request", "HandleRequestVote", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		reincarnate(r, follower)
		r.Stepped(follower,
			received(raft.Message{
				Kind: raft.Vote, From: leader.Member, To: follower.Member, Term: follower.LastState.Term,
			}), &raft.Effects{})
	}},
	{"a term that no message carried", "UpdateTerm", func(r *invariants.Refinement, _, follower *cluster.Server) {
		m := raft.Message{Kind: raft.Heartbeat, From: raft.Member{ID: 77}, To: follower.Member, Term: follower.LastState.Term}
		reincarnate(r, follower)
		r.Stepped(follower, received(m), &raft.Effects{})
	}},
	{"an election held by a server that is no voter", "Timeout", func(r *invariants.Refinement, _, follower *cluster.Server) {
		reincarnate(r, follower)
		r.Stepped(follower, &raft.Input{Kind: raft.Tick}, &raft.Effects{})
	}},
	{"a message of a term that is not durable", "Speak", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(follower, &raft.Message{Kind: raft.HeartbeatReply, To: leader.Member, Term: follower.LastState.Term + 1})
	}},
	{"a vote that is sent but not durable", "GrantVote", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(follower, &raft.Message{Kind: raft.VoteReply, To: leader.Member, Term: follower.LastState.Term + 1})
	}},
	{"a vote request of no candidate", "RequestVote", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(follower, &raft.Message{Kind: raft.Vote, To: leader.Member, Term: follower.LastState.Term})
	}},
	{"entries that the leader lacks", "AppendEntries", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(leader,
			&raft.Message{
				Kind:  raft.Append,
				To:    follower.Member,
				Term:  leader.LastState.Term,
				Index: leader.LastState.Last + 1,
				Last:  leader.LastState.Last + 1,
			})
	}},
	{"a heartbeat that commits too much", "Heartbeat", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(leader,
			&raft.Message{
				Kind: raft.Heartbeat, To: follower.Member, Term: leader.LastState.Term, Commit: leader.LastState.Commit + 1,
			})
	}},
	{"a snapshot of what is not committed", "SendSnapshot", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(leader,
			&raft.Message{
				Kind: raft.SnapshotChunk, To: follower.Member, Term: leader.LastState.Term, Index: leader.LastState.Commit + 1,
			})
	}},
	{"an answer to a read that misses something", "ReadIndex", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(leader,
			&raft.Message{
				Kind: raft.ReadIndexReply, To: follower.Member, Term: leader.LastState.Term, Index: leader.LastState.Commit - 1,
			})
	}},
	{"a lease read after a transfer began", "AcceptLeaseRead", func(r *invariants.Refinement, leader, _ *cluster.Server) {
		r.Stepped(leader, &raft.Input{Kind: raft.Tick}, sending(raft.Message{Kind: raft.TimeoutNow}))
		readByLease(r, leader)
	}},
	{"a lease read after the lease expired", "ConfirmRead", func(r *invariants.Refinement, leader, _ *cluster.Server) {
		r.State.Expire(spec.Term(leader.LastState.Term), math.MaxUint64)
		readByLease(r, leader)
	}},
	{"a committed proposal that is reported as lost", "ReportOutcome", func(r *invariants.Refinement, leader, _ *cluster.Server) {
		seen := &leader.LastState
		server := refinement.Server{Member: leader.Member, Number: invariants.SpecServer(leader)}
		r.Reported(server, seen.Commit, seen.Term, raft.Superseded)
	}},
	{"an acknowledgement of a missing entry", "SendAcknowledgement", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Sent(follower,
			&raft.Message{
				Kind: raft.AppendReply, To: leader.Member, Term: follower.LastState.Term, Index: follower.LastState.Last + 1,
			})
	}},
	{"a message that was never sent", "HandleAppendEntries", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Stepped(follower, received(raft.Message{
			Kind: raft.Append, From: leader.Member, To: follower.Member, Term: leader.LastState.Term,
			Index: leader.LastState.Last + 1, Last: leader.LastState.Last + 1,
		}), &raft.Effects{})
	}},
	{"a heartbeat that was never sent", "HandleHeartbeat", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Stepped(follower, received(raft.Message{
			Kind:   raft.Heartbeat,
			From:   leader.Member,
			To:     follower.Member,
			Term:   leader.LastState.Term,
			Commit: leader.LastState.Last + 1,
		}), &raft.Effects{})
	}},
	{"an acknowledgement that was never sent", "HandleAcknowledgement", func(r *invariants.Refinement, leader, follower *cluster.Server) {
		r.Stepped(leader, received(raft.Message{
			Kind:  raft.AppendReply,
			From:  follower.Member,
			To:    leader.Member,
			Term:  leader.LastState.Term,
			Index: leader.LastState.Last + 1,
		}), &raft.Effects{})
	}},
	{"an entry that a follower invents", "ClientRequest", func(r *invariants.Refinement, _, follower *cluster.Server) {
		r.Wrote(follower, &raft.Entry{Index: follower.LastState.Last + 1, Term: follower.LastState.Term}, 1)
	}},
	{"a configuration that a follower invents", "ChangeConfiguration", func(r *invariants.Refinement, _, follower *cluster.Server) {
		r.Wrote(follower, &raft.Entry{
			Index:         follower.LastState.Last + 1,
			Term:          follower.LastState.Term,
			Kind:          raft.ConfigurationChange,
			Configuration: &follower.LastState.Configuration,
		}, 1)
	}},
	{"another entry than was sent", "writes an entry", func(r *invariants.Refinement, _, follower *cluster.Server) {
		r.Wrote(follower, &raft.Entry{Index: follower.LastState.Last, Term: follower.LastState.Term}, 1)
	}},
	{"something durable that never was", "Persist", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.Disk.DurableLog.Hard.Term++
		r.Persisted(follower)
	}},
	{
		"a start of a server that is up",
		"Restart",
		func(r *invariants.Refinement, _, follower *cluster.Server) { r.Started(follower) },
	},
	{"a term that falls", "UpdateTerm and Timeout alone", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Term--
		r.Settled(follower)
	}},
	{"a vote that is forgotten", "HandleRequestVote alone", func(r *invariants.Refinement, leader, _ *cluster.Server) {
		leader.LastState.Vote = raft.Member{}
		r.Settled(leader)
	}},
	{"a leader without an election", "BecomeLeader, StepDown", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Role = raft.Leader
		r.Settled(follower)
	}},
	{"entries that are gone", "HandleAppendEntries removes nothing", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Last--
		r.Settled(follower)
	}},
	{"entries that were never sent", "alone make a log longer", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Last++
		r.Settled(follower)
	}},
	{"a commit that no leader sent", "a commit index grows by", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Commit++
		r.Settled(follower)
	}},
	{"a configuration that is not the last", "a server goes by the last", func(r *invariants.Refinement, _, follower *cluster.Server) {
		follower.LastState.Configured++
		r.Settled(follower)
	}},
}

// reincarnate makes the specification treat a server as a new server with an empty disk.
func reincarnate(r *invariants.Refinement, s *cluster.Server) {
	s.Incarnation = 40
	r.State.Restart(invariants.SpecServer(s), 0)
}

func received(m raft.Message) *raft.Input { return &raft.Input{Kind: raft.Receive, Message: m} }

func sending(m raft.Message) *raft.Effects {
	out := &raft.Effects{Count: 1}
	out.Messages[0] = m
	return out
}

// readByLease tells the checker that a leader has accepted a lease read.
func readByLease(r *invariants.Refinement, leader *cluster.Server) {
	point := raft.ReadPoint{Mode: raft.Lease, Term: leader.LastState.Term, Index: leader.LastState.Commit}
	r.Stepped(leader, &raft.Input{Kind: raft.Read, Mode: raft.Lease}, &raft.Effects{Point: point})
}

func TestTheCheckerEndsALeaseOnceItsSupportersHaveCampaigned(t *testing.T) {
	sim, leader, _ := steadyWithSpec(t)
	r := sim.Invariants.Refinement
	readByLease(r, leader)
	for _, s := range sim.Servers[:sim.Count] {
		if s == leader {
			continue
		}
		// The leader never sent this TimeoutNow, so the specification treats the election as an ordinary election,
		// which can begin only after the lease has expired.
		order := received(raft.Message{
			Kind: raft.TimeoutNow, Cluster: cluster.ClusterNumber, From: leader.Member, To: s.Member, Term: s.LastState.Term,
		})
		order.Room = s.Disk.Room()
		node := *s.Driver.Node()
		out := &raft.Effects{}
		node.Step(s.Clock.Now(), order, out)
		r.Checker.Stepped(refinement.Server{Member: s.Member, Number: invariants.SpecServer(s)}, &node, order, out)
	}
	if sim.Failure != nil {
		t.Fatalf("the lease may have expired after the first read, but %v", sim.Failure)
	}
	readByLease(r, leader)
	if f := sim.Failure; f == nil || !strings.Contains(f.What, "no quorum supports") {
		t.Errorf("the second read was to be refused, but what was noticed is %v", f)
	}
}

func TestStepsThatTheSpecificationForbidsAreDetected(t *testing.T) {
	for _, u := range unexplainable {
		t.Run(u.name, func(t *testing.T) {
			sim, leader, follower := steadyWithSpec(t)
			u.happens(sim.Invariants.Refinement, leader, follower)
			if f := sim.Failure; f == nil || f.Rule != "refinement" || !strings.Contains(f.What, u.action) {
				t.Errorf("want a refinement failure that names %s, got %v", u.action, f)
			}
		})
	}
}
