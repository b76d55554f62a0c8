package invariants

import (
	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// An entryTable holds, for every entry that was ever written, the hash of the log up to that entry. By Log Matching
// (§3.5), an index and a term determine that hash.
//
// The entries at one index form a linked list. A link is a position in chains plus one, and 0 ends the list.
type entryTable struct {
	byIndex []int32 // the link to the first entry at each index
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

// add records an entry. It returns false if an entry with the same index and term has a different hash.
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

// Wrote checks a write that a server has submitted, and applies the write to d.WrittenLog, the model of the server's
// log.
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
			c.Fail("commit-safety", "server %d compacts its log up to %d, but entries are committed only up to %d",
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

// checkHardState checks that the stored term never decreases, and that the stored vote never changes within a term.
func (c *Checker) checkHardState(d *storage.Disk, w *raft.Write) {
	c.Evaluated[rules.AtHardState]++
	old := &d.WrittenLog.Hard
	hard := &w.HardState
	switch {
	case hard.Term < old.Term:
		c.Fail("term-monotonic", "server %d saves term %d after %d", d.Owner.ID, hard.Term, old.Term)
	case hard.Term == old.Term && old.Vote != raft.Member{} && hard.Vote != old.Vote:
		c.Fail("one-vote", "server %d saves a vote for %v after a vote for %v in term %d",
			d.Owner.ID, hard.Vote, old.Vote, hard.Term)
	}
}

// checkTruncation checks the removal of the entries from index on. A leader never truncates its own log, and a follower
// never removes an entry that the leader of its term counts as replicated.
func (c *Checker) checkTruncation(d *storage.Disk, index raft.Index) {
	s := c.Servers[d.Owner.Slot]
	c.Coverage[coverage.Truncations]++
	c.Evaluated[rules.AtTruncation]++
	c.CountRareInTruncation(s, index)
	n := s.Driver.Node()
	if n.Role() == raft.Leader {
		c.Fail("leader-append-only", "server %d removes its log from %d on as leader of term %d", s.ID, index, n.Term())
	}
	leader := c.Leader
	if leader != nil && leader.Up && leader.LastState.Role == raft.Leader && leader.LastState.Term == n.Term() {
		if match := leader.MatchOf(s.Member); match >= index {
			c.Fail("match-index", "server %d removes its log from %d on, but leader %d of term %d has match index %d for it",
				s.ID, index, leader.ID, n.Term(), match)
		}
	}
}

// CheckConflict checks that a truncation is justified (§3.5). The removed entries must not be committed, and the Append
// that causes the truncation must have an entry with a different term at index.
func (c *Checker) CheckConflict(s *cluster.Server, in *raft.Input, index raft.Index) {
	m := &in.Message
	log := &s.Disk.WrittenLog
	switch {
	case index <= s.LastState.Commit:
		c.Fail("commit-safety", "server %d removes its log from %d on, but knows that it is committed up to %d",
			s.ID, index, s.LastState.Commit)
	case in.Kind != raft.Receive || m.Kind != raft.Append || index <= m.Index || index > m.Last:
		c.Fail("truncate-on-conflict", "server %d removes its log from %d on, but received no conflicting entry", s.ID, index)
	case !log.Holds(index):
		c.Fail("truncate-on-conflict", "server %d removes its log from %d on, but the log ends at %d", s.ID, index, log.Last)
	case log.At(index).Term == m.EntryTerm:
		c.Fail("truncate-on-conflict", "server %d removes entry %d of term %d although the leader sent the same entry",
			s.ID, index, m.EntryTerm)
	}
}

// checkAppend checks new entries for Log Matching against every entry that any server has written, and appends them to
// d.WrittenLog.
func (c *Checker) checkAppend(d *storage.Disk, w *raft.Write) {
	log := &d.WrittenLog
	c.Evaluated[rules.AtEntry] += uint64(len(w.Entries))
	for i := range w.Entries {
		e := &w.Entries[i]
		if e.Term < log.At(log.Last).Term {
			c.Fail("log-matching", "server %d has entry %d of term %d after an entry of term %d",
				d.Owner.ID, e.Index, e.Term, log.At(log.Last).Term)
		}
		entry := referencelog.Entry{Term: e.Term, Hash: referencelog.HashEntry(log.At(log.Last).Hash, e)}
		if !c.entries.add(e.Index, entry) {
			c.Fail("log-matching",
				"server %d writes entry %d of term %d, but its log up to there differs from another log with that entry",
				d.Owner.ID, e.Index, e.Term)
		}
		log.Put(entry)
		d.PendingEntries.Push(entry)
		if c.Refinement != nil {
			c.Refinement.Wrote(c.Servers[d.Owner.Slot], e, entry.Hash)
		}
	}
}

// checkInstall checks that an installed snapshot ends at a committed entry.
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

// Persisted checks a write that has become durable. The commit index on disk must not be beyond the log on disk.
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
		return // The reply is from an earlier term, and a later leader may have changed the log since.
	}
	if m.Index > durable.Last {
		c.Fail("persist-before-send", "server %d acknowledges entries up to %d in term %d, but its durable log ends at %d",
			s.ID, m.Index, m.Term, durable.Last)
		return
	}
	leader := c.Find(m.To.ID)
	if leader == nil || !leader.Up || leader.LastState.Role != raft.Leader || leader.LastState.Term != m.Term {
		return
	}
	c.checkReplica(leader, s.ID, durable, m.Index)
}

// CheckReplyIndex checks a follower's replies to the message m. The follower may acknowledge entries only up to the
// last index of m or up to its own commit index, whichever is higher, because any further entries in its log may differ
// from the leader's entries (§3.5).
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
			c.Fail("match-index", "server %d acknowledges entries up to %d, but knows only that its log matches up to %d",
				s.ID, reply.Index, limit)
		}
	}
}

// checkReplica checks that a follower's durable log matches the leader's log up to index.
func (c *Checker) checkReplica(leader *cluster.Server, follower raft.ID, durable *referencelog.Log, index raft.Index) {
	log := &leader.Disk.WrittenLog
	if !log.Holds(index) || index < durable.Base {
		return
	}
	if index > durable.Last || durable.At(index).Hash != log.At(index).Hash {
		c.Fail("match-index",
			"leader %d of term %d counts server %d as matching up to %d, but that server's durable log differs or ends at %d",
			leader.ID, leader.LastState.Term, follower, index, durable.Last)
	}
}
