package raft

// restoreState resets the node to the stored hard state and snapshot (§3.8). The parameter durable is the number of the
// storage's last durable write. The driver then calls restoreEntry for each log entry, and finally start.
func (n *Node) restoreState(settings *Settings, stored *Stored, durable uint64) Refusal {
	if stored.Identity == (Identity{}) || stored.Identity.Self.ID == 0 {
		return Refusal{Code: EmptyStore}
	}
	*n = Node{}
	n.settings = *settings
	n.cluster = stored.Identity.Cluster
	n.self = stored.Identity.Self
	n.term = stored.HardState.Term
	n.vote = stored.HardState.Vote
	n.snapshot = stored.Snapshot
	n.config = configEntry{stored.Snapshot.ConfigurationIndex, stored.Snapshot.Configuration}
	n.previousConfig = n.config
	n.selfSlot = n.config.Find(n.self)
	n.log.reset(stored.Base, stored.BaseTerm)
	n.commit = max(stored.Snapshot.Index, stored.Base, min(stored.HardState.Commit, stored.Last))
	n.uncommitted.reset(n.commit)
	n.writes.issued = stored.Written
	n.writes.hardState = stored.Written
	n.writes.persisted = durable
	switch {
	case stored.Base > stored.Snapshot.Index, stored.Last < stored.Snapshot.Index:
		return Refusal{Code: LogGap, Index: min(stored.Base, stored.Last) + 1}
	case stored.Base == stored.Snapshot.Index && stored.BaseTerm != stored.Snapshot.Term:
		return Refusal{Code: TermsOutOfOrder, Index: stored.Base, Term: stored.BaseTerm}
	case stored.Snapshot.ConfigurationIndex > stored.Snapshot.Index,
		n.config.AllMembers() != 0 && !n.config.wellFormed():
		return Refusal{Code: BadConfiguration, Index: stored.Snapshot.ConfigurationIndex}
	}
	return Refusal{}
}

// restoreEntry adds the next stored entry to the node's log.
func (n *Node) restoreEntry(index Index, term Term, kind EntryKind, bytes uint32, c *Configuration) Refusal {
	switch {
	case term == 0 || term < n.log.lastTerm(), index == n.snapshot.Index && term != n.snapshot.Term:
		return Refusal{Code: TermsOutOfOrder, Index: index, Term: term}
	case !n.log.canAppendTerm(term, n.commit):
		return Refusal{Code: TooManyTermRuns, Index: index, Term: term}
	}
	n.log.extend(index, term)
	if index > n.commit {
		n.uncommitted.add(index, bytes)
	}
	if index > n.snapshot.Index && kind == ConfigurationChange {
		if !c.wellFormed() {
			return Refusal{Code: BadConfiguration, Index: index, Term: term}
		}
		n.useConfiguration(c, index)
	}
	return Refusal{}
}

// start completes a restart, after which the node is a follower with no known leader.
//
// Except in a leadership transfer, the node grants no new vote for one election timeout, because it may have
// acknowledged a heartbeat just before it went down. The leader's read lease would then still rely on a promise that
// the node has forgotten (§6.4.1).
func (n *Node) start(now Instant, jitter Duration, commit Index) Refusal {
	switch {
	case commit > n.log.last:
		return Refusal{Code: CommitBeyondLog, Index: n.log.last}
	case n.term < n.log.lastTerm():
		return Refusal{Code: TermBelowLog, Index: n.log.last, Term: n.log.lastTerm()}
	}
	// The previous configuration must be committed, because a leader appends no new configuration before then.
	n.commit = max(n.commit, commit, n.previousConfig.index)
	n.uncommitted.release(n.commit)
	n.writes.durable = n.log.last
	if n.writes.persisted < n.writes.issued {
		// Some stored entries may not be durable yet, so the uncommitted entries count as durable only once the last
		// pending write completes.
		n.writes.durable = n.commit
		n.writes.record(n.writes.issued, n.log.last)
	}
	// Number the ReadIndex requests from a random start, because replies to requests from before the restart may still
	// be in flight. The multiplier, 2⁶⁴ divided by the golden ratio, spreads the jitter over all bits.
	n.reads.request = (uint64(jitter)*0x9e3779b97f4a7c15 + uint64(now)) >> 1
	n.reads.answered = n.reads.request
	n.now = now
	n.election.noVoteBefore = n.after(n.settings.ElectionTimeout)
	n.election.timeout = n.settings.ElectionTimeout + jitter%n.settings.ElectionTimeout
	n.election.deadline = n.after(n.election.timeout)
	n.transferDeadline = never
	n.writes.pendingSince = now
	return Refusal{}
}
