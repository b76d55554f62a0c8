package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// CheckConfigurationChange checks a leader's new configuration against the previous configuration. A leader makes one
// change at a time, makes no change before it has committed an entry of its own term, and changes the voters only
// through a joint configuration (§4.3).
func (c *Checker) CheckConfigurationChange(s *cluster.Server, next *raft.Configuration) {
	n := s.Driver.Node()
	before := &s.LastState
	old := &before.Configuration
	c.Coverage[coverage.Changes]++
	c.Evaluated[rules.AtChange]++
	if next.Outgoing != 0 {
		c.Coverage[coverage.JointChanges]++
	}
	c.countRareInChange(s, old, next)
	var legal bool
	switch {
	case old.Outgoing != 0:
		legal = next.Outgoing == 0 && membership.SameSlots(old, next, old.Voters, next.Voters)
	case next.Outgoing != 0:
		legal = membership.SameSlots(old, next, old.Voters, next.Outgoing)
	default:
		legal = membership.SameSlots(old, next, old.Voters, next.Voters)
	}
	if !legal {
		c.Fail("configuration-safety", "leader %d of term %d goes from %s to %s in one step",
			s.ID, n.Term(), membership.Describe(old), membership.Describe(next))
	}
	c.checkPromotions(s, old, next)
	if before.Configured > n.Commit() {
		c.Fail("configuration-safety",
			"leader %d of term %d changes the configuration while the configuration at index %d is not committed",
			s.ID, n.Term(), before.Configured)
	}
	if commit := n.Commit(); s.Disk.WrittenLog.Holds(commit) && s.Disk.WrittenLog.At(commit).Term != n.Term() {
		c.Fail("configuration-safety", "leader %d changes the configuration before it has committed anything in term %d",
			s.ID, n.Term())
	}
}

// checkPromotions checks that each new voter was a learner that had caught up with the committed log, so that commits
// need not wait for the new voter (§4.2.1).
func (c *Checker) checkPromotions(s *cluster.Server, old, next *raft.Configuration) {
	for added := next.Voters &^ (old.Voters | old.Outgoing); added != 0; added &= added - 1 {
		slot := membership.FirstSlot(added)
		m := next.Members[slot]
		durable, _ := c.DurableLog(m)
		if old.Learners>>slot&1 == 0 || durable == nil || durable.Last < c.neededForVote(s) {
			c.Fail("configuration-safety",
				"leader %d of term %d makes %v a voter, but that member was not a learner that had caught up",
				s.ID, s.Driver.Node().Term(), m)
		}
	}
}

// neededForVote returns the index that a learner's log must reach before the learner is promoted. Without a stall
// timeout, that is the leader's commit index. With a stall timeout, the leader measures catching up in rounds, so the
// learner may lack the entries that this leader committed in the current round and the previous round. The check allows
// three stall timeouts for these two rounds, because clocks may be slow.
func (c *Checker) neededForVote(leader *cluster.Server) raft.Index {
	index := min(leader.LastState.Commit, c.CommitIndex())
	for c.Committed[index].In >= leader.LastState.Term && c.Now-c.Committed[index].At < 3*c.Options.StallTimeout {
		index--
	}
	return index
}
