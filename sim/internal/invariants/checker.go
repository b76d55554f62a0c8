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
func (c *Checker) MayDamage() bool { return c.ToleratesDamage() && c.DamagedServers() == 0 }

// MayLoseDisk implements [storage.Host].
func (c *Checker) MayLoseDisk() bool { return c.ToleratesDiskLoss() }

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
func (c *Checker) Reset(watched *cluster.Cluster) {
	c.Cluster = watched
	c.Refinement = nil
	if watched.Options.Spec {
		c.Refinement = &c.specification
		c.Refinement.cluster = watched
	}
	c.entries.reset()
	c.Committed = append(c.Committed[:0], CommittedEntry{})
	c.Results = append(c.Results[:0], machineStart)
	c.ackedResults = c.ackedResults[:0]
	c.snapshotDigests = c.snapshotDigests[:0]
	c.Leaders = c.Leaders[:0]
	c.Ballots.Reset()
	c.Acked = 0
	c.Elected = 0
}

// machineStart stands for the empty state machine.
const machineStart = 1

// CommitIndex is the highest index known to be committed.
func (c *Checker) CommitIndex() raft.Index { return raft.Index(len(c.Committed) - 1) }

// Stepped checks a step. s.LastState still holds the state before it.
func (c *Checker) Stepped(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	if c.Options.BlackBoxOnly {
		c.trackStep(s, in, out)
	} else {
		c.checkInvariants(s, in, out)
	}
}

// Bootstrapped records the initial configuration.
func (c *Checker) Bootstrapped(config *raft.Configuration) {
	if c.Refinement != nil {
		c.Refinement.bootstrapped(config)
	}
}

// checkInvariants checks all invariants of a step.
func (c *Checker) checkInvariants(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	c.setView(s, in, out)
	c.checkStep()
	n := s.Driver.Node()
	before := &s.LastState
	if n.Term() == before.Term && before.Vote != (raft.Member{}) && n.Vote() != before.Vote {
		c.Fail("one-vote", "server %d changed its vote in term %d from server %d to server %d",
			s.ID, n.Term(), before.Vote.ID, n.Vote().ID)
	}
	if out.Truncate != 0 {
		c.CheckConflict(s, in, out.Truncate)
	}
	if in.Kind == raft.Receive && out.Count > 0 {
		c.CheckReplyIndex(s, &in.Message, out)
	}
	if n.Role() == raft.Leader {
		c.checkLeaderStep(s, in)
		if in.Kind == raft.Propose && out.Refusal.Code == raft.OK {
			c.CheckProposalLimits(s, in)
		}
	}
	c.countRareEventsInStep()
	if c.Refinement != nil {
		c.Evaluated[rules.AtRefinement]++
		c.Refinement.Stepped(s, in, out)
	}
}

// Started begins to watch a node that has just been rebuilt.
func (c *Checker) Started(s *cluster.Server) {
	c.Evaluated[rules.AtRestart]++
	n := s.Driver.Node()
	configuration, index := n.Configuration()
	s.LastState = cluster.LastState{
		Term: n.Term(), Vote: n.Vote(), Role: n.Role(), Commit: n.Commit(), Last: n.Last(),
		Configuration: *configuration, Configured: index,
	}
	if c.Refinement != nil {
		c.Refinement.Started(s)
	}
	hard := &s.Disk.DurableLog.Hard
	switch {
	case n.Term() != hard.Term || n.Vote() != hard.Vote:
		c.Fail("restart", "server %d came back in term %d with vote %v, but had stored %d and %v",
			s.ID, n.Term(), n.Vote(), hard.Term, hard.Vote)
	case n.Last() != s.Disk.DurableLog.Last || n.Commit() < hard.Commit:
		c.Fail("restart", "server %d came back with last index %d and commit index %d, but had stored %d and %d",
			s.ID, n.Last(), n.Commit(), s.Disk.DurableLog.Last, hard.Commit)
	}
}

// Crashed is called when a server has lost its process and the writes that were not durable.
func (c *Checker) Crashed(d *storage.Disk) {
	if c.Refinement != nil {
		c.Refinement.crashed(c.Servers[d.Owner.Slot])
	}
}

// Recovered checks that a store holds after a crash what was durable before.
func (c *Checker) Recovered(s *cluster.Server) {
	var stored raft.Stored
	s.Disk.Stored(&stored)
	durable := &s.Disk.DurableLog
	if stored.HardState != durable.Hard || stored.Base != durable.Base || stored.Last != durable.Last ||
		stored.Snapshot.Index != durable.Snapshot {
		c.Fail("store",
			"the store of server %d holds %+v, a snapshot at %d and the log from %d to %d, but %+v, one at %d and from %d to %d were durable",
			s.ID, stored.HardState, stored.Snapshot.Index, stored.Base, stored.Last, durable.Hard, durable.Snapshot,
			durable.Base, durable.Last)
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
