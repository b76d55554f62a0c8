// Package invariants checks that Raft's guarantees hold. A [Checker] examines every step, write and message, and a
// [StoreScan] occasionally reads the contents of all stores.
package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// MayDamage implements [storage.Host]. It allows damage to an entry only if the cluster can survive the damage and no
// other entry is damaged.
func (c *Checker) MayDamage() bool { return c.ToleratesDamage() && c.DamagedServers() == 0 }

// MayLoseDisk implements [storage.Host]. It reports whether the cluster can survive the loss of any one disk.
func (c *Checker) MayLoseDisk() bool { return c.ToleratesDiskLoss() }

// A Checker checks the invariants at every step, write and message. It keeps a history of the whole cluster, such as
// the leader of each term and the committed entries, so that a check need not read the servers' whole logs.
type Checker struct {
	*cluster.Cluster
	Refinement    *Refinement // nil unless Options.Spec is set
	specification Refinement  // the value that Refinement points to, reused between runs

	// entries holds the term and the hash of every entry that any server has written.
	entries entryTable
	// Committed holds the committed entries by index. Element 0 is a placeholder.
	Committed []CommittedEntry
	// Results holds the hash of the state machine after each index, or 0 if no server has applied the index yet.
	Results []uint64
	// ackedResults is like Results, but only for the indexes whose commands were acknowledged to clients.
	ackedResults []uint64
	// snapshotDigests holds the digest of the snapshot at each index, or 0 if no snapshot was taken there.
	snapshotDigests []uint64
	// Leaders holds the leader of each term, or the zero Member if the term has no leader.
	Leaders []raft.Member
	// Ballots holds every vote that a server has sent.
	Ballots sentVotes
	// view describes the step that is being checked.
	view stepView
	// Acked is the highest index that a client has seen, by an acknowledged write or a linearizable read.
	Acked raft.Index
	// Elected is the highest term in which a leader was elected.
	Elected raft.Term
}

// A CommittedEntry is an entry that a leader has committed.
type CommittedEntry struct {
	referencelog.Entry
	In raft.Term // the term of the leader that committed the entry
	At uint64    // the virtual time of the commit, in nanoseconds
}

// Reset clears the history and attaches the checker to a cluster.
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

// machineStart is the value of Results at index 0. It is not 0, because 0 means that an index was not applied.
const machineStart = 1

// CommitIndex is the highest index known to be committed.
func (c *Checker) CommitIndex() raft.Index { return raft.Index(len(c.Committed) - 1) }

// Stepped checks one step of a node. s.LastState still holds the node's state from before the step.
func (c *Checker) Stepped(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	if c.Options.BlackBoxOnly {
		c.trackStep(s, in, out)
	} else {
		c.checkInvariants(s, in, out)
	}
}

// Bootstrapped gives the initial configuration to the specification, if the run is checked against the specification.
func (c *Checker) Bootstrapped(config *raft.Configuration) {
	if c.Refinement != nil {
		c.Refinement.bootstrapped(config)
	}
}

// checkInvariants runs the checks that follow each step of a node, and counts the step's rare events.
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

// Started checks that a node has started with the term, vote and log that were durable on its disk.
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
		c.Fail("restart", "server %d restarted in term %d with vote %v, but had stored %d and %v",
			s.ID, n.Term(), n.Vote(), hard.Term, hard.Vote)
	case n.Last() != s.Disk.DurableLog.Last || n.Commit() < hard.Commit:
		c.Fail("restart", "server %d restarted with last index %d and commit index %d, but had stored %d and %d",
			s.ID, n.Last(), n.Commit(), s.Disk.DurableLog.Last, hard.Commit)
	}
}

// Crashed tells the specification about a crash, if the run is checked against the specification. It is called when the
// server's process has ended and its disk has lost the writes that did not become durable.
func (c *Checker) Crashed(d *storage.Disk) {
	if c.Refinement != nil {
		c.Refinement.crashed(c.Servers[d.Owner.Slot])
	}
}

// Recovered checks that a store still holds everything that was durable before the crash.
func (c *Checker) Recovered(s *cluster.Server) {
	var stored raft.Stored
	s.Disk.Stored(&stored)
	durable := &s.Disk.DurableLog
	if stored.HardState != durable.Hard || stored.Base != durable.Base || stored.Last != durable.Last ||
		stored.Snapshot.Index != durable.Snapshot {
		c.Fail("store",
			"the store of server %d holds %+v, a snapshot at %d and the log from %d to %d, "+
				"but %+v, a snapshot at %d and the log from %d to %d were durable",
			s.ID, stored.HardState, stored.Snapshot.Index, stored.Base, stored.Last, durable.Hard, durable.Snapshot,
			durable.Base, durable.Last)
		return
	}
	if s.Disk.Wal != nil {
		s.Disk.Wal.VerifyEntries(&s.Disk)
	}
}

// Grow extends a table with zero values until number is a valid index.
func Grow[T any](table []T, number uint64) []T {
	var zero T
	if number > referencelog.TableMax {
		panic("the index or term is implausibly large")
	}
	for uint64(len(table)) <= number {
		table = append(table, zero)
	}
	return table
}
