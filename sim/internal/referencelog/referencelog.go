// Package referencelog keeps what a store must hold, computed from what was written to it.
package referencelog

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// An Entry is one entry's term and the hash of the chain of entries that ends with it, which
// stands for the log up to it.
type Entry struct {
	Term raft.Term
	Hash uint64
}

// A Log is what a store should hold, computed from what was written to it. Entries has each
// entry at its index. Those below Base are compacted, and mean nothing.
type Log struct {
	Hard     raft.HardState
	Snapshot raft.Index
	Base     raft.Index
	Last     raft.Index
	Entries  []Entry
}

// Reset makes the log an empty one.
func (l *Log) Reset() {
	l.Hard = raft.HardState{}
	l.Snapshot = 0
	l.Base = 0
	l.Last = 0
	l.Entries = append(l.Entries[:0], Entry{})
}

// At is the entry at an index from Base to Last.
func (l *Log) At(index raft.Index) Entry { return l.Entries[index] }

// Holds reports whether there is an entry at an index.
func (l *Log) Holds(index raft.Index) bool { return l.Base <= index && index <= l.Last }

// Put appends an entry.
func (l *Log) Put(e Entry) {
	l.Last++
	l.set(l.Last, e)
}

func (l *Log) set(index raft.Index, e Entry) {
	if index > TableMax {
		panic("an index that makes no sense")
	}
	for raft.Index(len(l.Entries)) <= index {
		l.Entries = append(l.Entries, Entry{})
	}
	l.Entries[index] = e
}

// install replaces the log by a snapshot that ends at an index.
func (l *Log) install(index raft.Index, e Entry) {
	l.Base = index
	l.Last = index
	l.set(index, e)
}

// CopyFrom makes the log equal to another.
func (l *Log) CopyFrom(other *Log) {
	l.Hard = other.Hard
	l.Snapshot = other.Snapshot
	l.Base = other.Base
	l.Last = other.Last
	l.Entries = append(l.Entries[:0], other.Entries[:other.Last+1]...)
}

// A Write is a write that is not yet durable.
type Write struct {
	Number   uint64
	Kind     raft.WriteKind
	Hard     raft.HardState
	Index    raft.Index
	Snapshot raft.Index // its index, if the write stores a snapshot
	Count    int        // of entries, which are kept apart
	Entry    Entry      // at the snapshot's index, if the write installs one
}

// Apply carries the write out on a log. The entries are those that it appends.
func (w *Write) Apply(l *Log, entries []Entry) {
	switch w.Kind {
	case raft.WriteHardState:
		l.Hard = w.Hard
	case raft.WriteTruncate:
		l.Last = min(l.Last, w.Index-1)
	case raft.WriteEntries:
		for _, e := range entries {
			l.Put(e)
		}
	case raft.WriteCompact:
		l.Base = min(l.Last, w.Index)
	case raft.WriteInstall:
		l.install(w.Index, w.Entry)
		l.Snapshot = w.Snapshot
	case raft.WriteSnapshot, raft.WriteInstallKeepLog:
		l.Snapshot = w.Snapshot
	case raft.WriteIdentity, raft.WriteChunk, raft.WriteRepair:
	}
}

// HashEntry is the hash of the chain that an entry extends.
func HashEntry(before uint64, e *raft.Entry) uint64 {
	hash := runhash.Mix(before, uint64(e.Term)<<8|uint64(e.Kind))
	if e.Kind == raft.ConfigurationChange && e.Configuration != nil {
		return hashConfiguration(hash, e.Configuration)
	}
	return runhash.MixBytes(hash, e.Data)
}

func hashConfiguration(hash uint64, c *raft.Configuration) uint64 {
	hash = runhash.Mix(hash, uint64(c.Voters)|uint64(c.Outgoing)<<16|uint64(c.Learners)<<32)
	for rest := c.Voters | c.Outgoing | c.Learners; rest != 0; rest &= rest - 1 {
		member := c.Members[membership.FirstSlot(rest)]
		hash = runhash.Mix(hash, uint64(member.ID)<<32|uint64(member.Incarnation))
	}
	return hash
}

// TableMax is more than any index, term or place in a log of a run that makes sense.
const TableMax = 1 << 24
