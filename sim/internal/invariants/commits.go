package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// checkLeaderStep checks a step after which the node is a leader. s.LastState still holds the state from before the
// step.
func (c *Checker) checkLeaderStep(s *cluster.Server, in *raft.Input) {
	c.Evaluated[rules.AtLeaderStep]++
	n := s.Driver.Node()
	before := &s.LastState
	if before.Role != raft.Leader || before.Term != n.Term() {
		c.CheckElection(s)
	} else if n.Last() < before.Last {
		c.Fail("leader-append-only", "leader %d of term %d went back from last index %d to %d",
			s.ID, n.Term(), before.Last, n.Last())
	}
	if n.Commit() > before.Commit {
		c.CheckCommit(s, n)
	}
	if configuration, index := n.Configuration(); index != before.Configured && before.Role == raft.Leader {
		c.CheckConfigurationChange(s, configuration)
	}
	if in.Kind == raft.Receive {
		switch in.Message.Kind {
		case raft.AppendReply, raft.HeartbeatReply, raft.SnapshotReply:
			c.CheckMatchIndex(s, in.Message.From)
		}
	}
}

// CheckCommit checks a leader's new commit index, and records the newly committed entries. The entry at that index must
// be from the leader's own term (§3.6.2), must be durable on a quorum of the configuration that was in force, and must
// extend the log that is already committed. The leader does not count towards the quorum if one of these entries is
// damaged on its own disk.
func (c *Checker) CheckCommit(s *cluster.Server, n *raft.Node) {
	c.Evaluated[rules.AtLeaderCommit]++
	commit := n.Commit()
	log := &s.Disk.WrittenLog
	if commit > log.Last {
		c.Fail("commit-safety", "leader %d of term %d commits entry %d, but its log ends at %d", s.ID, n.Term(), commit, log.Last)
		return
	}
	entry := log.At(commit)
	if entry.Term != n.Term() {
		c.Fail("own-term-commit", "leader %d of term %d commits up to %d, an entry of term %d",
			s.ID, n.Term(), commit, entry.Term)
		return
	}
	if commit <= c.CommitIndex() {
		return // Settled compares the entry with the committed log after the step.
	}
	holdsEntry := func(durable *referencelog.Log, _ uint8) bool {
		if durable.Last < commit || durable.Entries[commit].Hash != entry.Hash {
			return false
		}
		isLeadersLog := durable == &s.Disk.DurableLog
		return !isLeadersLog || s.Disk.FirstLost(s.LastState.Commit, commit) == 0
	}
	if !c.Quorum(&s.LastState.Configuration, holdsEntry) {
		c.Fail("durable-quorum", "leader %d of term %d commits entry %d, which is not durable on a quorum of %s",
			s.ID, n.Term(), commit, membership.Describe(&s.LastState.Configuration))
		return
	}
	if log.Base > c.CommitIndex() || log.At(c.CommitIndex()).Hash != c.Committed[c.CommitIndex()].Hash {
		c.Fail("commit-safety",
			"leader %d of term %d commits entry %d, but its log differs from the committed log, which ends at %d",
			s.ID, n.Term(), commit, c.CommitIndex())
		return
	}
	for index := c.CommitIndex() + 1; index <= commit; index++ {
		if log.At(index).Term != n.Term() {
			c.CountRare(coverage.OldTermCommitted)
		}
		c.Committed = append(c.Committed, CommittedEntry{Entry: log.At(index), In: n.Term(), At: c.Now})
	}
}

// Settled checks that the entries up to a node's commit index are the entries that leaders have really committed. It is
// called after the effects of a step have been carried out.
func (c *Checker) Settled(s *cluster.Server) {
	if c.Options.BlackBoxOnly {
		return
	}
	if c.Refinement != nil {
		c.Refinement.Settled(s)
	}
	commit := s.LastState.Commit
	log := &s.Disk.WrittenLog
	if commit == s.LastState.Checked {
		return
	}
	s.LastState.Checked = commit
	c.Evaluated[rules.AtCommit]++
	switch {
	case commit > c.CommitIndex():
		c.Fail("commit-safety", "server %d has commit index %d, but entries are committed only up to %d",
			s.ID, commit, c.CommitIndex())
	case !log.Holds(commit):
		c.Fail("commit-safety", "server %d has commit index %d, but its log ends at %d", s.ID, commit, log.Last)
	case log.At(commit).Hash != c.Committed[commit].Hash:
		c.Fail("commit-safety", "server %d considers entry %d of term %d committed, but the committed entry has term %d",
			s.ID, commit, log.At(commit).Term, c.Committed[commit].Term)
	}
}

// CheckMatchIndex checks that a follower's durable log agrees with the leader's log up to the match index. A follower
// in a different term is skipped, because another leader may have changed its log.
func (c *Checker) CheckMatchIndex(leader *cluster.Server, follower raft.Member) {
	c.Evaluated[rules.AtReply]++
	durable, _ := c.DurableLog(follower)
	if durable == nil || durable.Hard.Term != leader.Driver.Node().Term() {
		return
	}
	if match := leader.MatchOf(follower); match > 0 {
		c.checkReplica(leader, follower.ID, durable, match)
	}
}

// Applied checks that all state machines have the same state at the same index (State Machine Safety, §3.6.3). It
// reports whether this server is the first to apply the index.
func (c *Checker) Applied(s *cluster.Server) bool {
	c.Evaluated[rules.AtApply]++
	index := s.Machine.Index
	if index > c.CommitIndex() && !c.Options.BlackBoxOnly {
		c.Fail("state-machine-safety", "server %d applied entry %d, but entries are committed only up to %d",
			s.ID, index, c.CommitIndex())
		return false
	}
	c.Results = Grow(c.Results, uint64(index))
	result := s.Machine.Result()
	first := c.Results[index] == 0
	if first {
		c.Results[index] = result
	}
	if c.Results[index] != result {
		c.Fail("state-machine-safety", "server %d has a different state after entry %d than other servers had", s.ID, index)
	}
	c.checkDurability(s)
	return first
}

// SnapshotSaved checks that all snapshots at one index have the same bytes, because a follower may receive the snapshot
// from any server.
func (c *Checker) SnapshotSaved(s *cluster.Server, digest uint64) {
	c.Evaluated[rules.AtSnapshot]++
	index := s.Machine.Index
	c.snapshotDigests = Grow(c.snapshotDigests, uint64(index))
	if c.snapshotDigests[index] == 0 {
		c.snapshotDigests[index] = digest
	}
	if c.snapshotDigests[index] != digest {
		c.Fail("state-machine-safety", "server %d saves a different snapshot at index %d than other servers did", s.ID, index)
	}
}
