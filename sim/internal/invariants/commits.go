package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// checkLeaderStep checks a step of a leader. s.LastState still holds the state before it.
func (l *Checker) checkLeaderStep(s *cluster.Server, in *raft.Input) {
	l.Evaluated[rules.AtLeaderStep]++
	n := s.Driver.Node()
	before := &s.LastState
	if before.Role != raft.Leader || before.Term != n.Term() {
		l.CheckElection(s)
	} else if n.Last() < before.Last {
		l.Fail("leader-append-only", "leader %d of term %d went back from last index %d to %d", s.ID, n.Term(), before.Last, n.Last())
	}
	if n.Commit() > before.Commit {
		l.CheckCommit(s, n)
	}
	if configuration, index := n.Configuration(); index != before.Configured && before.Role == raft.Leader {
		l.CheckConfigurationChange(s, configuration)
	}
	if in.Kind == raft.Receive {
		switch in.Message.Kind {
		case raft.AppendReply, raft.HeartbeatReply, raft.SnapshotReply:
			l.CheckMatchIndex(s, in.Message.From)
		}
	}
}

// CheckCommit checks that a leader commits what is of its own term (§3.6.2) and on
// the disks of a quorum of both halves of the configuration that was in force,
// and extends the one chain of committed entries. An entry whose body the leader has
// lost is not on its own disk.
func (l *Checker) CheckCommit(s *cluster.Server, n *raft.Node) {
	l.Evaluated[rules.AtLeaderCommit]++
	commit, log := n.Commit(), &s.Disk.WrittenLog
	if commit > log.Last {
		l.Fail("commit-safety", "leader %d of term %d commits %d, but its log ends at %d", s.ID, n.Term(), commit, log.Last)
		return
	}
	k := log.At(commit)
	if k.Term != n.Term() {
		l.Fail("own-term-commit", "leader %d of term %d commits up to %d, an entry of term %d", s.ID, n.Term(), commit, k.Term)
		return
	}
	if commit <= l.CommitIndex() {
		return // compared when the step has been carried out
	}
	if !l.Quorum(&s.LastState.Configuration, func(durable *referencelog.Log, _ uint8) bool {
		own := durable == &s.Disk.DurableLog
		return durable.Last >= commit && durable.Entries[commit].Hash == k.Hash && !(own && s.Disk.FirstLost(s.LastState.Commit, commit) != 0)
	}) {
		l.Fail("durable-quorum", "leader %d of term %d commits %d, which is not on the disks of a quorum of %s",
			s.ID, n.Term(), commit, membership.Describe(&s.LastState.Configuration))
		return
	}
	if log.Base > l.CommitIndex() || log.At(l.CommitIndex()).Hash != l.Committed[l.CommitIndex()].Hash {
		l.Fail("commit-safety", "leader %d of term %d commits %d on another log than the one committed up to %d",
			s.ID, n.Term(), commit, l.CommitIndex())
		return
	}
	for index := l.CommitIndex() + 1; index <= commit; index++ {
		if log.At(index).Term != n.Term() {
			l.CountRare(coverage.OldTermCommitted)
		}
		l.Committed = append(l.Committed, CommittedEntry{Entry: log.At(index), In: n.Term(), At: l.Now})
	}
}

// Settled checks, after a step's effects, that the node's commit index covers only committed
// entries.
func (l *Checker) Settled(s *cluster.Server) {
	if l.Options.BlackBoxOnly {
		return
	}
	if l.Refinement != nil {
		l.Refinement.Settled(s)
	}
	commit, log := s.LastState.Commit, &s.Disk.WrittenLog
	if commit == s.LastState.Checked {
		return
	}
	s.LastState.Checked = commit
	l.Evaluated[rules.AtCommit]++
	switch {
	case commit > l.CommitIndex():
		l.Fail("commit-safety", "server %d takes %d to be committed, but only %d are", s.ID, commit, l.CommitIndex())
	case !log.Holds(commit):
		l.Fail("commit-safety", "server %d takes %d to be committed, but its log ends at %d", s.ID, commit, log.Last)
	case log.At(commit).Hash != l.Committed[commit].Hash:
		l.Fail("commit-safety", "server %d takes entry %d of term %d to be committed, but one of term %d was",
			s.ID, commit, log.At(commit).Term, l.Committed[commit].Term)
	}
}

// CheckMatchIndex checks a leader's match index for a follower in the same term. In a later term
// the follower's log may have changed.
func (l *Checker) CheckMatchIndex(leader *cluster.Server, follower raft.Member) {
	l.Evaluated[rules.AtReply]++
	durable, _ := l.DurableLog(follower)
	if durable == nil || durable.Hard.Term != leader.Driver.Node().Term() {
		return
	}
	if match := leader.MatchOf(follower); match > 0 {
		l.checkReplica(leader, follower.ID, durable, match)
	}
}

// Applied checks that all state machines reach the same result (State Machine Safety, §3.6.3). It
// reports whether this one is the first to reach its index.
func (l *Checker) Applied(s *cluster.Server) bool {
	l.Evaluated[rules.AtApply]++
	index := s.Machine.Index
	if index > l.CommitIndex() && !l.Options.BlackBoxOnly {
		l.Fail("state-machine-safety", "server %d applied entry %d, but only %d are committed", s.ID, index, l.CommitIndex())
		return false
	}
	l.Results = Grow(l.Results, uint64(index))
	result := s.Machine.Result()
	first := l.Results[index] == 0
	if first {
		l.Results[index] = result
	}
	if l.Results[index] != result {
		l.Fail("state-machine-safety", "server %d has another state than others had after entry %d", s.ID, index)
	}
	l.checkDurability(s)
	return first
}

// SnapshotSaved checks that equal states are saved as equal bytes: a snapshot may come from
// any server.
func (l *Checker) SnapshotSaved(s *cluster.Server, digest uint64) {
	l.Evaluated[rules.AtSnapshot]++
	index := s.Machine.Index
	l.snapshotDigests = Grow(l.snapshotDigests, uint64(index))
	if l.snapshotDigests[index] == 0 {
		l.snapshotDigests[index] = digest
	}
	if l.snapshotDigests[index] != digest {
		l.Fail("state-machine-safety", "server %d saves the state after entry %d as other bytes than others did", s.ID, index)
	}
}
