package invariants

import (
	"github.com/driftless-raft/driftless/internal/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// An entryTable holds the hash of the chain up to every entry ever written, by
// index and term: by Log Matching (§3.5) there is one for each.
type entryTable struct {
	byIndex []int32 // the first of an index, plus one
	chains  []chain
}

type chain struct {
	referencelog.Entry
	next int32
}

func (t *entryTable) reset() {
	t.byIndex = t.byIndex[:0]
	t.chains = t.chains[:0]
}

// add notes an entry. It returns false if there is another of this index and term.
func (t *entryTable) add(index raft.Index, entry referencelog.Entry) bool {
	t.byIndex = Grow(t.byIndex, uint64(index))
	for at := t.byIndex[index]; at != 0; at = t.chains[at-1].next {
		if c := &t.chains[at-1]; c.Term == entry.Term {
			return c.Hash == entry.Hash
		}
	}
	t.chains = append(t.chains, chain{Entry: entry, next: t.byIndex[index]})
	t.byIndex[index] = int32(len(t.chains))
	return true
}

// Wrote checks a write and applies it to the reference log.
func (c *Checker) Wrote(d *storage.Disk, w *raft.Write, pending *referencelog.Write) {
	log := &d.WrittenLog
	switch w.Kind {
	case raft.WriteHardState:
		c.checkHardState(d, w)
	case raft.WriteTruncate:
		c.checkTruncation(d, w.Index)
	case raft.WriteEntries:
		c.checkAppend(d, w)
		return
	case raft.WriteInstall:
		c.checkInstall(d, w.Snapshot, pending)
	case raft.WriteCompact:
		c.Evaluated[rules.AtCompaction]++
		if w.Index > c.CommitIndex() {
			c.Fail("commit-safety", "server %d compacts its log up to %d, but only %d are committed",
				d.Owner.ID, w.Index, c.CommitIndex())
		}
	case raft.WriteRepair:
		c.checkRepair(d, &w.Entries[0])
		pending.Count = 0
	case raft.WriteInstallKeepLog:
		c.Coverage[coverage.InstallsKeepingLog]++
	case raft.WriteIdentity, raft.WriteSnapshot, raft.WriteChunk:
	}
	pending.Apply(log, nil)
}

// checkHardState checks that terms never fall, and votes never change in one.
func (c *Checker) checkHardState(d *storage.Disk, w *raft.Write) {
	c.Evaluated[rules.AtHardState]++
	old := &d.WrittenLog.Hard
	hard := &w.HardState
	switch {
	case hard.Term < old.Term:
		c.Fail("term-monotonic", "server %d saves term %d after %d", d.Owner.ID, hard.Term, old.Term)
	case hard.Term == old.Term && old.Vote != raft.Member{} && hard.Vote != old.Vote:
		c.Fail("one-vote", "server %d saves a vote for %v after one for %v in term %d",
			d.Owner.ID, hard.Vote, old.Vote, hard.Term)
	}
}

// checkTruncation checks a truncation: never of what is committed, never by a leader,
// never of what the leader of the term counts on.
func (c *Checker) checkTruncation(d *storage.Disk, index raft.Index) {
	s := c.Servers[d.Owner.Slot]
	c.Coverage[coverage.Truncations]++
	c.Evaluated[rules.AtTruncation]++
	c.CountRareInTruncation(s, index)
	n := s.Driver.Node()
	if n.Role() == raft.Leader {
		c.Fail("leader-append-only", "server %d removes its log from %d on as leader of term %d", s.ID, index, n.Term())
	}
	if leader := c.Leader; leader != nil && leader.Up && leader.LastState.Role == raft.Leader &&
		leader.LastState.Term == n.Term() {
		if match := leader.MatchOf(s.Member); match >= index {
			c.Fail("match-index", "server %d removes its log from %d on, but leader %d of term %d counts on it up to %d",
				s.ID, index, leader.ID, n.Term(), match)
		}
	}
}

// CheckConflict checks, before a truncation, that the message that calls for it has
// an entry of another term in that place (§3.5).
func (c *Checker) CheckConflict(s *cluster.Server, in *raft.Input, index raft.Index) {
	m := &in.Message
	log := &s.Disk.WrittenLog
	switch {
	case index <= s.LastState.Commit:
		c.Fail("commit-safety", "server %d removes its log from %d on, but knows that it is committed up to %d",
			s.ID, index, s.LastState.Commit)
	case in.Kind != raft.Receive || m.Kind != raft.Append || index <= m.Index || index > m.Last:
		c.Fail("truncate-on-conflict", "server %d removes its log from %d on, and no message calls for it", s.ID, index)
	case !log.Holds(index):
		c.Fail("truncate-on-conflict", "server %d removes its log from %d on, but it ends at %d", s.ID, index, log.Last)
	case log.At(index).Term == m.EntryTerm:
		c.Fail("truncate-on-conflict", "server %d removes entry %d of term %d to put the same in its place",
			s.ID, index, m.EntryTerm)
	}
}

// checkAppend checks new entries against all that were ever written.
func (c *Checker) checkAppend(d *storage.Disk, w *raft.Write) {
	log := &d.WrittenLog
	c.Evaluated[rules.AtEntry] += uint64(len(w.Entries))
	for i := range w.Entries {
		e := &w.Entries[i]
		if e.Term < log.At(log.Last).Term {
			c.Fail("log-matching", "server %d has entry %d of term %d after one of term %d",
				d.Owner.ID, e.Index, e.Term, log.At(log.Last).Term)
		}
		entry := referencelog.Entry{Term: e.Term, Hash: referencelog.HashEntry(log.At(log.Last).Hash, e)}
		if !c.entries.add(e.Index, entry) {
			c.Fail("log-matching", "server %d has another entry %d of term %d than was written before, or another log before it",
				d.Owner.ID, e.Index, e.Term)
		}
		log.Put(entry)
		d.PendingEntries.Push(entry)
		if c.Refinement != nil {
			c.Refinement.Wrote(c.Servers[d.Owner.Slot], e, entry.Hash)
		}
	}
}

// checkInstall checks that a snapshot is one of what is committed.
func (c *Checker) checkInstall(d *storage.Disk, s *raft.Snapshot, pending *referencelog.Write) {
	c.Coverage[coverage.Installs]++
	c.Evaluated[rules.AtInstall]++
	if d.WrittenLog.Last == 0 {
		c.CountRare(coverage.SnapshotToJoiner)
	}
	pending.Index = s.Index
	pending.Entry = referencelog.Entry{Term: s.Term, Hash: s.Digest}
	if s.Index > c.CommitIndex() || c.Committed[s.Index].Term != s.Term {
		c.Fail("commit-safety", "server %d installs a snapshot at %d of term %d, which is not committed",
			d.Owner.ID, s.Index, s.Term)
		return
	}
	pending.Entry = c.Committed[s.Index].Entry
}

// Persisted checks what has become durable.
func (c *Checker) Persisted(d *storage.Disk, pending *referencelog.Write) {
	s := c.Servers[d.Owner.Slot]
	if c.Refinement != nil {
		c.Refinement.Persisted(s)
	}
	if c.Emit != nil {
		c.TraceDurable(&s.Process, pending.Number, pending.Kind)
	}
	c.Evaluated[rules.AtPersist]++
	durable := &s.Disk.DurableLog
	if pending.Kind == raft.WriteHardState && durable.Hard.Commit > durable.Last {
		c.Fail("durable-commit", "server %d has commit index %d on its disk, but the log only up to %d",
			s.ID, durable.Hard.Commit, durable.Last)
	}
}

// checkAcknowledgement checks that acknowledged entries are durable on the follower and match the
// leader's.
func (c *Checker) checkAcknowledgement(s *cluster.Server, m *raft.Message) {
	c.Evaluated[rules.AtAcknowledgement]++
	durable := &s.Disk.DurableLog
	if durable.Hard.Term != m.Term {
		return // delayed from an earlier term; a later leader may have changed the log
	}
	if m.Index > durable.Last {
		c.Fail("persist-before-send", "server %d acknowledges entries up to %d in term %d, but has only %d on its disk",
			s.ID, m.Index, m.Term, durable.Last)
		return
	}
	leader := c.Find(m.To.ID)
	if leader == nil || !leader.Up || leader.LastState.Role != raft.Leader || leader.LastState.Term != m.Term {
		return
	}
	c.checkReplica(leader, s.ID, durable, m.Index)
}

// CheckReplyIndex checks that a follower acknowledges only the message's entries or committed
// ones, not whatever else its log holds (§3.5).
func (c *Checker) CheckReplyIndex(s *cluster.Server, m *raft.Message, out *raft.Effects) {
	limit := s.Driver.Node().Commit()
	switch m.Kind {
	case raft.Append:
		limit = max(limit, m.Last)
	case raft.SnapshotChunk:
		limit = max(limit, m.Index)
	}
	for i := range out.Messages[:out.Count] {
		reply := &out.Messages[i]
		if refinement.Acknowledges(reply) {
			c.checkNoLostBody(s, reply)
		}
		if reply.Kind == raft.AppendReply && !reply.Reject && reply.Index > limit {
			c.Fail("match-index", "server %d acknowledges entries up to %d, but was told of those up to %d only",
				s.ID, reply.Index, limit)
		}
	}
}

// checkReplica checks that a follower has on its disk what a leader counts on.
func (c *Checker) checkReplica(leader *cluster.Server, follower raft.ID, durable *referencelog.Log, index raft.Index) {
	log := &leader.Disk.WrittenLog
	if !log.Holds(index) || index < durable.Base {
		return
	}
	if index > durable.Last || durable.At(index).Hash != log.At(index).Hash {
		c.Fail("match-index",
			"leader %d of term %d counts on server %d up to %d, which has not the same on its disk, or only up to %d",
			leader.ID, leader.LastState.Term, follower, index, durable.Last)
	}
}
