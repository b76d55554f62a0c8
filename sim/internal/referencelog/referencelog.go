// Package referencelog models what a store must contain, based on the writes that it was given. The invariants use this
// model, so that they need not trust or read the store itself.
package referencelog

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// An Entry holds a log entry's term, and a hash of the whole log up to and including the entry. Two logs can therefore
// be compared up to an index by comparing a single hash.
type Entry struct {
	Term raft.Term
	Hash uint64
}

// A Log is the expected content of a store. Entries is indexed by log index. The elements below Base are compacted, and
// those above Last were removed, so neither may be used.
type Log struct {
	Hard     raft.HardState
	Snapshot raft.Index
	Base     raft.Index
	Last     raft.Index
	Entries  []Entry
}

// Reset empties the log.
func (l *Log) Reset() {
	l.Hard = raft.HardState{}
	l.Snapshot = 0
	l.Base = 0
	l.Last = 0
	l.Entries = append(l.Entries[:0], Entry{})
}

// At returns the entry at an index, which must be from Base to Last.
func (l *Log) At(index raft.Index) Entry { return l.Entries[index] }

// Holds reports whether index is from Base to Last, so that At may be called with it.
func (l *Log) Holds(index raft.Index) bool { return l.Base <= index && index <= l.Last }

// Put appends an entry.
func (l *Log) Put(e Entry) {
	l.Last++
	l.set(l.Last, e)
}

func (l *Log) set(index raft.Index, e Entry) {
	if index > TableMax {
		panic("the index is implausibly large")
	}
	for raft.Index(len(l.Entries)) <= index {
		l.Entries = append(l.Entries, Entry{})
	}
	l.Entries[index] = e
}

// install replaces the log with a snapshot whose last entry is e at index.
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
	Snapshot raft.Index // the snapshot's index, if the write stores a snapshot
	Count    int        // the number of appended entries, which the disk queues separately
	Entry    Entry      // the snapshot's last entry, if the write installs a snapshot
}

// Apply performs the write on a log. entries holds the entries that the write appends, if any.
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

// HashEntry returns the hash of a log that ends with e, given the hash of the log before e.
func HashEntry(before uint64, e *raft.Entry) uint64 {
	hash := runhash.Mix(before, uint64(e.Term)<<8|uint64(e.Kind))
	if e.Kind == raft.ConfigurationChange && e.Configuration != nil {
		return hashConfiguration(hash, e.Configuration)
	}
	return runhash.MixBytes(hash, e.Data)
}

func hashConfiguration(hash uint64, c *raft.Configuration) uint64 {
	hash = runhash.Mix(hash, uint64(c.Voters)|uint64(c.Outgoing)<<16|uint64(c.Learners)<<32)
	// Each iteration visits the lowest slot in rest, and rest &= rest - 1 then removes that slot.
	for rest := c.Voters | c.Outgoing | c.Learners; rest != 0; rest &= rest - 1 {
		member := c.Members[membership.FirstSlot(rest)]
		hash = runhash.Mix(hash, uint64(member.ID)<<32|uint64(member.Incarnation))
	}
	return hash
}

// TableMax is an upper bound on the indexes and terms of a correct run. It keeps a bug from growing a table until
// memory runs out.
const TableMax = 1 << 24
