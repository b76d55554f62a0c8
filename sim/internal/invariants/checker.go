// Package invariants checks that Raft's guarantees hold: at every step, write and message, and now and
// then by reading all that the stores hold. It only observes.
package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// MayDamage implements [storage.Host].
func (l *Checker) MayDamage() bool { return l.ToleratesDamage() && l.DamagedServers() == 0 }

// MayLoseDisk implements [storage.Host].
func (l *Checker) MayLoseDisk() bool { return l.ToleratesDiskLoss() }

// A Checker holds what the invariants need to know about the cluster as a whole. They are
// checked at every step, write and message, in constant time however long the logs are.
type Checker struct {
	*cluster.Cluster
	Refinement    *Refinement // or nil
	specification Refinement  // if the options ask for it

	entries         entryTable
	Committed       []CommittedEntry // by index
	Results         []uint64         // of the state machine, by index; zero: not applied yet
	ackedResults    []uint64         // the results acknowledged to clients, by index
	snapshotDigests []uint64         // digests of snapshots, by index; zero: none was taken
	Leaders         []raft.Member    // by term
	Ballots         sentVotes
	view            stepView   // of the present step, for rare events
	Acked           raft.Index // the highest index acknowledged to any client
	Elected         raft.Term  // the highest term with a leader
}

// A CommittedEntry is an entry that was committed, once and for all.
type CommittedEntry struct {
	referencelog.Entry
	In raft.Term // the term in which it was committed
	At uint64    // the time
}

// Reset begins to watch a cluster.
func (l *Checker) Reset(w *cluster.Cluster) {
	l.Cluster, l.Refinement = w, nil
	if w.Options.Spec {
		l.Refinement = &l.specification
		l.Refinement.cluster = w
	}
	l.entries.reset()
	l.Committed = append(l.Committed[:0], CommittedEntry{})
	l.Results = append(l.Results[:0], machineStart)
	l.ackedResults = l.ackedResults[:0]
	l.snapshotDigests = l.snapshotDigests[:0]
	l.Leaders = l.Leaders[:0]
	l.Ballots.Reset()
	l.Acked, l.Elected = 0, 0
}

// machineStart stands for the empty state machine.
const machineStart = 1

// CommitIndex is the highest index known to be committed.
func (l *Checker) CommitIndex() raft.Index { return raft.Index(len(l.Committed) - 1) }

// Stepped checks a step. s.LastState still holds the state before it.
func (l *Checker) Stepped(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	if l.Options.BlackBoxOnly {
		l.trackStep(s, in, out)
	} else {
		l.checkInvariants(s, in, out)
	}
}

// Bootstrapped records the initial configuration.
func (l *Checker) Bootstrapped(c *raft.Configuration) {
	if l.Refinement != nil {
		l.Refinement.bootstrapped(c)
	}
}

// checkInvariants checks all invariants of a step.
func (l *Checker) checkInvariants(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	l.setView(s, in, out)
	l.checkStep()
	n, before := s.Driver.Node(), &s.LastState
	if n.Term() == before.Term && before.Vote != (raft.Member{}) && n.Vote() != before.Vote {
		l.Fail("one-vote", "server %d changed its vote in term %d from server %d to server %d", s.ID, n.Term(), before.Vote.ID, n.Vote().ID)
	}
	if out.Truncate != 0 {
		l.CheckConflict(s, in, out.Truncate)
	}
	if in.Kind == raft.Receive && out.Count > 0 {
		l.CheckReplyIndex(s, &in.Message, out)
	}
	if n.Role() == raft.Leader {
		l.checkLeaderStep(s, in)
		if in.Kind == raft.Propose && out.Refusal.Code == raft.OK {
			l.CheckProposalLimits(s, in)
		}
	}
	l.countRareEventsInStep()
	if l.Refinement != nil {
		l.Evaluated[rules.AtRefinement]++
		l.Refinement.Stepped(s, in, out)
	}
}

// Started begins to watch a node that has just been rebuilt.
func (l *Checker) Started(s *cluster.Server) {
	l.Evaluated[rules.AtRestart]++
	n := s.Driver.Node()
	configuration, index := n.Configuration()
	s.LastState = cluster.LastState{
		Term: n.Term(), Vote: n.Vote(), Role: n.Role(), Commit: n.Commit(), Last: n.Last(),
		Configuration: *configuration, Configured: index,
	}
	if l.Refinement != nil {
		l.Refinement.Started(s)
	}
	hard := &s.Disk.DurableLog.Hard
	switch {
	case n.Term() != hard.Term || n.Vote() != hard.Vote:
		l.Fail("restart", "server %d came back in term %d with vote %v, but had stored %d and %v",
			s.ID, n.Term(), n.Vote(), hard.Term, hard.Vote)
	case n.Last() != s.Disk.DurableLog.Last || n.Commit() < hard.Commit:
		l.Fail("restart", "server %d came back with last index %d and commit index %d, but had stored %d and %d",
			s.ID, n.Last(), n.Commit(), s.Disk.DurableLog.Last, hard.Commit)
	}
}

// Crashed is called when a server has lost its process and the writes that were not durable.
func (l *Checker) Crashed(d *storage.Disk) {
	if l.Refinement != nil {
		l.Refinement.crashed(l.Servers[d.Owner.Slot])
	}
}

// Recovered checks that a store holds after a crash what was durable before.
func (l *Checker) Recovered(s *cluster.Server) {
	var stored raft.Stored
	s.Disk.Stored(&stored)
	durable := &s.Disk.DurableLog
	if stored.HardState != durable.Hard || stored.Base != durable.Base || stored.Last != durable.Last ||
		stored.Snapshot.Index != durable.Snapshot {
		l.Fail("store", "the store of server %d holds %+v, a snapshot at %d and the log from %d to %d, but %+v, one at %d and from %d to %d were durable",
			s.ID, stored.HardState, stored.Snapshot.Index, stored.Base, stored.Last, durable.Hard, durable.Snapshot, durable.Base, durable.Last)
		return
	}
	if s.Disk.Wal != nil {
		s.Disk.Wal.VerifyEntries(&s.Disk)
	}
}

// Grow makes a table long enough for a number.
func Grow[T any](table []T, number uint64) []T {
	var zero T
	if number > referencelog.TableMax {
		panic("a number that makes no sense")
	}
	for uint64(len(table)) <= number {
		table = append(table, zero)
	}
	return table
}
