package simulation

import (
	"context"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
)

func TestAnEmptySweepReportsEveryRareEventAsMissing(t *testing.T) {
	var sum Summary
	if all := sum.RareEvents(); len(all) != len(coverage.RareNames)+len(coverage.Counted) || len(all) < 40 ||
		len(sum.MissingRareEvents()) != len(all) {
		t.Errorf("%d names of %d rare events, of which %d are missing where nothing happened",
			len(all), len(coverage.RareNames)+len(coverage.Counted), len(sum.MissingRareEvents()))
	}
}

func TestASweepTellsInWhichSeedsARareEventOccurred(t *testing.T) {
	var sum Summary
	for seed, count := range map[uint64]uint64{7: 2, 8: 0, 9: 1} {
		var counts [coverage.RareEventsMax]uint64
		counts[rareNamed("split vote")] = count
		sum.rare.Add(seed, &counts, new(coverage.Counts))
	}
	met := sum.RareEvents()["split vote"]
	if met.Count != 3 || met.Seeds != 2 || (met.First != 7 && met.First != 9) {
		t.Errorf("%+v, want 3 in 2 seeds", met)
	}
}

func TestRareEventsOccurInAFewHundredSeeds(t *testing.T) {
	slow.Test(t)
	skipShort(t)
	sum := Sweep(context.Background(), 1, 600, func(seed uint64) options.Options { return options.FromSeed(seed, 0) }, nil)
	// These events need hundreds or thousands of seeds.
	rarer := map[string]bool{
		coverage.RareNames[coverage.OldTermOverwritten]: true,
		coverage.RareNames[coverage.LeaderOutside]:      true,
		coverage.RareNames[coverage.LeaseJump]:          true,
		"lease broken by wrong clocks":                  true, "snapshot adopted, log kept": true,
	}
	for _, name := range sum.MissingRareEvents() {
		if !rarer[name] {
			t.Errorf("in 600 seeds there was no %s", name)
		}
	}
}

// occurrences lists situations that must count as a rare event, and similar situations that must not.
var occurrences = []struct {
	name   string
	event  coverage.RareEvent
	meets  bool
	happen func(sim *Simulation, leader, follower *cluster.Server)
}{
	{
		"two candidates with votes and no leader", rareNamed("split vote"), true,
		func(sim *Simulation, leader, follower *cluster.Server) {
			term := leader.LastState.Term + 1
			sim.Invariants.Ballots.Add(term, leader.Member, leader.Incarnation)
			sim.Invariants.Ballots.Add(term, follower.Member, follower.Incarnation)
			campaignAgain(sim, follower, term)
		},
	},
	{
		"one candidate with votes and no leader", rareNamed("split vote"), false,
		func(sim *Simulation, _, follower *cluster.Server) {
			term := follower.LastState.Term + 1
			sim.Invariants.Ballots.Add(term, follower.Member, follower.Incarnation)
			campaignAgain(sim, follower, term)
		},
	},
	{
		"vote refused, shorter log", rareNamed("vote refused for a shorter log"), true,
		func(sim *Simulation, leader, follower *cluster.Server) {
			replyToCandidate(sim, follower, leader, raft.Vote, true, follower.Disk.WrittenLog.Last-1)
		},
	},
	{
		"vote refused, equal log", rareNamed("vote refused for a shorter log"), false,
		func(sim *Simulation, leader, follower *cluster.Server) {
			replyToCandidate(sim, follower, leader, raft.Vote, true, follower.Disk.WrittenLog.Last)
		},
	},
	{
		"pre-vote refused, equal log", rareNamed("pre-vote refused, a leader is alive"), true,
		func(sim *Simulation, leader, follower *cluster.Server) {
			replyToCandidate(sim, follower, leader, raft.PreVote, true, follower.Disk.WrittenLog.Last)
		},
	},
	{
		"a pre-vote granted", rareNamed("pre-vote refused, a leader is alive"), false,
		func(sim *Simulation, leader, follower *cluster.Server) {
			replyToCandidate(sim, follower, leader, raft.PreVote, false, follower.Disk.WrittenLog.Last)
		},
	},
	{
		"a hint behind two terms", rareNamed("back-up over several terms"), true,
		func(sim *Simulation, leader, follower *cluster.Server) {
			rejectWithHint(sim, leader, follower, 2)
		},
	},
	{
		"a hint behind one term", rareNamed("back-up over several terms"), false,
		func(sim *Simulation, leader, follower *cluster.Server) {
			rejectWithHint(sim, leader, follower, 1)
		},
	},
	{"a chunk that is sent again", coverage.SnapshotResumed, true, func(sim *Simulation, leader, follower *cluster.Server) {
		for range 2 {
			sim.Invariants.CountRareInSent(leader, &raft.Message{Kind: raft.SnapshotChunk, Index: 9, Offset: 64}, follower.Slot)
		}
	}},
	{"a chunk after another", coverage.SnapshotResumed, false, func(sim *Simulation, leader, follower *cluster.Server) {
		for offset := range uint64(3) {
			sim.Invariants.CountRareInSent(leader, &raft.Message{Kind: raft.SnapshotChunk, Index: 9, Offset: offset},
				follower.Slot)
		}
	}},
	{
		"a proposal not sent to a pipelined follower", rareNamed("in-flight window full"), true,
		func(sim *Simulation, leader, follower *cluster.Server) {
			sim.Invariants.CountRareInSent(leader, &raft.Message{Kind: raft.Append}, follower.Slot)
			sim.Invariants.CountRareEvents(leader, &raft.Input{Kind: raft.Propose}, &raft.Effects{})
		},
	},
	{
		"a proposal not sent to a probed follower", rareNamed("in-flight window full"), false,
		func(sim *Simulation, leader, follower *cluster.Server) {
			leader.RareEventState.Pipelining = 0
			sim.Invariants.CountRareInSent(leader, &raft.Message{Kind: raft.Append, Probe: true}, follower.Slot)
			sim.Invariants.CountRareEvents(leader, &raft.Input{Kind: raft.Propose}, &raft.Effects{})
		},
	},
	{"an entry removed that a quorum has", coverage.OldTermOverwritten, true, func(sim *Simulation, _, follower *cluster.Server) {
		sim.Invariants.CountRareInTruncation(follower, follower.Disk.WrittenLog.Last)
	}},
	{
		"an entry removed that no other server has", coverage.OldTermOverwritten, false,
		func(sim *Simulation, _, follower *cluster.Server) {
			entry := referencelog.Entry{Term: follower.LastState.Term, Hash: 1}
			follower.Disk.WrittenLog.Put(entry)
			follower.Disk.DurableLog.Put(entry)
			sim.Invariants.CountRareInTruncation(follower, follower.Disk.WrittenLog.Last)
		},
	},
	{"a lease that was used and has expired", coverage.LeaseExpired, true, func(sim *Simulation, leader, _ *cluster.Server) {
		leader.RareEventState.LeaseTerm = leader.LastState.Term
		sim.Invariants.CountRareInLease(leader)
	}},
	{"a lease that was never used", coverage.LeaseExpired, false, func(sim *Simulation, leader, _ *cluster.Server) {
		leader.RareEventState.LeaseTerm = leader.LastState.Term - 1
		sim.Invariants.CountRareInLease(leader)
	}},
}

// campaignAgain makes a server start a new election, as if its election in the given term had failed.
func campaignAgain(sim *Simulation, s *cluster.Server, term raft.Term) {
	s.LastState.Term = term
	in := raft.Input{
		Kind: raft.Receive, Message: raft.Message{Kind: raft.TimeoutNow, From: sim.EstablishedLeader().Member, Term: term},
	}
	in.Message.Cluster = cluster.ClusterNumber
	in.Message.To = s.Member
	in.Room = s.Disk.Room()
	var out raft.Effects
	// TimeoutNow makes the node campaign without a pre-vote.
	s.Driver.Node().Step(s.Clock.Now(), &in, &out)
	sim.Invariants.CountRareEvents(s, &in, &out)
}

// replyToCandidate passes the detectors a step in which s replies to a vote or pre-vote request.
func replyToCandidate(sim *Simulation, s, candidate *cluster.Server, kind raft.MessageKind, reject bool, last raft.Index) {
	m := raft.Message{Kind: kind, From: candidate.Member, Term: s.LastState.Term + 1, Index: last, LogTerm: s.LastTerm()}
	out := raft.Effects{Count: 1}
	out.Messages[0].Reject = reject
	// A copy of the server with a fresh driver has not voted.
	free := *s
	free.Driver = raft.Driver{}
	sim.Invariants.CountRareEvents(&free, &raft.Input{Kind: raft.Receive, Message: m}, &out)
}

// rejectWithHint passes the detectors a rejected Append whose hint is the given number of terms behind the leader's
// last entry.
func rejectWithHint(sim *Simulation, leader, follower *cluster.Server, terms raft.Term) {
	hint := leader.Disk.WrittenLog.Last
	for next := range terms {
		leader.Disk.WrittenLog.Put(referencelog.Entry{Term: leader.LastState.Term + 1 + next, Hash: 1})
	}
	m := raft.Message{
		Kind:   raft.AppendReply,
		From:   follower.Member,
		Term:   leader.LastState.Term,
		Reject: true,
		Index:  leader.Disk.WrittenLog.Last,
		Last:   hint,
	}
	sim.Invariants.CountRareEvents(leader, &raft.Input{Kind: raft.Receive, Message: m}, &raft.Effects{})
}

func TestARareEventIsDistinguishedFromWhatLooksLikeIt(t *testing.T) {
	for _, o := range occurrences {
		t.Run(o.name, func(t *testing.T) {
			sim, leader, follower := steady(t)
			sim.Rare = [coverage.RareEventsMax]uint64{}
			o.happen(sim, leader, follower)
			if met := sim.Rare[o.event] != 0; met != o.meets {
				t.Errorf("taken for %q: %v", coverage.RareNames[o.event], met)
			}
		})
	}
}

// rareNamed returns the rare event of a name.
func rareNamed(name string) coverage.RareEvent {
	i := slices.Index(coverage.RareNames, name)
	if i < 0 {
		panic("no rare event is called " + name)
	}
	return coverage.RareEvent(i)
}
