package wal

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// A Log is the durable log storage of one Raft node: its identity, hard state, log entries and current snapshot. It
// implements [raft.Storage]. Create a Log with [Open], and do not copy it. A Log is not safe for concurrent use.
//
// No method waits for a write, because the [Executor] performs all writes. [Log.Entries], [Log.Chunk], [Log.TryChunk]
// and [Log.Reread] may block while they read from [Files]. A Log has no Close method. To shut it down, call
// [Log.WriteEndMarker], complete all operations, and then close the files.
type Log struct {
	contents
	options  Options
	files    Files
	executor Executor

	locations      entryLocations
	configurations []configuration // the configurations in the log's entries, in order

	submitted uint64 // the number of the last operation
	durable   uint64 // the number of the last durable write
	failure   raft.Code
	cause     error

	batches
	segments
	snapshotFiles
	identitySteps operationSequence
	identityBegun bool              // the identity file exists or is being written
	repairSteps   operationSequence // repairs the damage that recovery has found

	listed []byte // the buffer for the results of Entries
	piece  []byte // the buffer for the results of Chunk
}

// A configuration is the configuration in a log entry, with that entry's index.
type configuration struct {
	index raft.Index
	raft.Configuration
}

// Stored fills in a description of the log's contents, including writes that are not yet durable.
func (l *Log) Stored(into *raft.Stored) {
	into.Identity = l.identity
	into.HardState = l.hardState
	into.Snapshot = l.snapshot
	into.Base, into.BaseTerm, into.Last = l.base, l.baseTerm, l.last
	into.Written = l.written
}

// Durable returns the highest write number for which that write and all earlier writes will survive a crash. The code
// is [raft.OK] until the log fails, and [raft.StorageFailed] from then on. After a failure, [Log.Cause] returns the
// error, and only opening the files again can show what the disk holds.
func (l *Log) Durable() (uint64, raft.Code) { return l.durable, l.failure }

// Cause returns the error that made the log fail, or nil if the log has not failed. The error is an [*OperationError],
// or a [*DamageError] if the snapshot is corrupt or unreadable.
func (l *Log) Cause() error { return l.cause }

// Header returns the term, the kind and the data size in bytes of the entry at index. It returns false if the log does
// not hold that entry.
func (l *Log) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	if !l.locations.holds(index) {
		return 0, 0, 0, false
	}
	s := l.locations.at(index)
	return s.term, s.kind, s.size, true
}

// Configuration copies the configuration of the entry at index to into. It returns false if the log does not hold that
// entry, or if the entry is not a [raft.ConfigurationChange].
func (l *Log) Configuration(index raft.Index, into *raft.Configuration) bool {
	c := l.configurationAt(index)
	if c == nil {
		return false
	}
	*into = *c
	return true
}

func (l *Log) configurationAt(index raft.Index) *raft.Configuration {
	for i := len(l.configurations) - 1; i >= 0; i-- {
		if l.configurations[i].index == index {
			return &l.configurations[i].Configuration
		}
	}
	return nil
}

// Room returns how many more entries and bytes of data the log accepts, and the index of the first damaged entry. The
// free space is [Options.Entries] and [Options.Bytes] minus what the log holds, but never more bytes than fit into one
// segment. A log that has failed has no room.
//
// If the disk has no space for another segment, the log accepts entries only until the last segment is half full. Room
// then reports no space until a compaction has freed some, or until [Log.WriteEndMarker] finds that the disk has space
// again. [Log.AllowReserve] makes an exception for elections.
func (l *Log) Room() raft.Room {
	room := raft.Room{Damaged: l.locations.firstLost}
	if l.failure != raft.OK {
		return room
	}
	room.Entries = l.options.Entries - min(l.options.Entries, uint32(l.last-l.base))
	room.Bytes = l.options.Bytes - uint32(min(uint64(l.options.Bytes), l.locations.bytes))
	room.Bytes = min(room.Bytes, l.options.SegmentBytes-segmentOverhead)
	if !l.full {
		if l.cautious > 0 { // A follower that has just found space could otherwise be sent more than fits.
			if _, inLast := l.queuedEnd(); inLast {
				room.Bytes = uint32(min(uint64(room.Bytes), l.bytesThatFit(l.size/2)))
			}
		}
		return room
	}
	rest := l.bytesThatFit(l.size / 2)
	if l.allowedReserve > 0 {
		rest, room.Entries = l.bytesThatFit(l.size-l.size/4), min(room.Entries, l.allowedReserve)
	}
	room.Bytes = uint32(min(uint64(room.Bytes), rest))
	if rest == 0 {
		room.Entries = 0
	}
	return room
}

// Bytes returns the total size of the entries' data, and the limit on that size (see [Options.Bytes]).
func (l *Log) Bytes() (held, most uint64) { return l.locations.bytes, uint64(l.options.Bytes) }

// Write applies a write, which can be read back at once, and becomes durable some time after the next [Log.Flush].
// Write copies the data that it keeps. It panics if the write breaks the rules of [raft.Storage], for example if its
// number does not follow the previous number, or if its entries exceed the log's limits.
func (l *Log) Write(w *raft.Write) {
	assert(w.Number == l.written+1, "the numbers of writes must be consecutive")
	problem := l.invalidWrite(w)
	assert(problem == "", problem)
	l.writeInto(l.batchFor(w), w)
}

func (l *Log) writeInto(b *batch, w *raft.Write) {
	b.records++
	b.head = append(b.head, uint8(w.Kind))
	switch w.Kind {
	case raft.WriteIdentity:
		b.head = putIdentity(b.head, &w.Identity)
		b.head = putSnapshot(b.head, w.Snapshot, 0)
		b.needsIdentityFile = true
		l.retryReserve = true // there may be space for the first segment by now
		l.applyMetadata(w, 0)
		l.replacePresent(nil)
	case raft.WriteHardState:
		b.head = putHardState(b.head, &w.HardState)
		l.applyMetadata(w, 0)
	case raft.WriteTruncate:
		b.head = little.AppendUint64(b.head, uint64(w.Index))
		l.applyMetadata(w, 0)
	case raft.WriteEntries:
		l.append(b, w.Entries)
	case raft.WriteCompact:
		b.head = little.AppendUint64(b.head, uint64(w.Index))
		b.head = little.AppendUint64(b.head, uint64(w.Term))
		l.applyMetadata(w, 0)
	case raft.WriteSnapshot:
		l.publish(b, w, &l.taken)
	case raft.WriteInstall, raft.WriteInstallKeepLog:
		l.publish(b, w, &l.received)
	case raft.WriteChunk:
		l.receive(w)
	case raft.WriteRepair:
		l.repair(b, &w.Entries[0])
	}
	l.written = w.Number
	b.last = w.Number
}

// invalidWrite returns why a write is invalid, or "". Writes of a correct driver, and records with a right
// checksum, are valid.
func (l *Log) invalidWrite(w *raft.Write) string {
	switch w.Kind {
	case raft.WriteIdentity:
		if l.identity != (raft.Identity{}) || l.last != 0 || l.snapshot.Index != 0 {
			return "only an empty store can be given an identity"
		}
	case raft.WriteTruncate:
		if w.Index <= max(l.base, l.snapshot.Index) || w.Index > l.last+1 {
			return "a truncation must be within the log and above the snapshot"
		}
	case raft.WriteEntries:
		return l.invalidAppend(w.Entries)
	case raft.WriteCompact:
		if w.Index <= l.base || w.Index > l.last || w.Index > l.snapshot.Index {
			return "a compaction must be within the log and the snapshot"
		}
	case raft.WriteHardState, raft.WriteSnapshot, raft.WriteChunk, raft.WriteInstall, raft.WriteInstallKeepLog, raft.WriteRepair:
	default:
		return "a write must be of a known kind"
	}
	return ""
}

// invalidAppend returns why entries can't be appended, or "".
func (l *Log) invalidAppend(entries []raft.Entry) string {
	bytes, heads := uint64(0), uint64(0)
	for i := range entries {
		if entries[i].Index != l.last+1+raft.Index(i) {
			return "entries must follow the last one without a gap"
		}
		bytes += uint64(len(entries[i].Data))
		heads += entryBytes
		if entries[i].Kind == raft.ConfigurationChange {
			heads += configurationBytes
		}
	}
	switch {
	case uint64(l.last-l.base)+uint64(len(entries)) > uint64(l.options.Entries):
		return "there was no room for an entry"
	case l.locations.bytes+bytes > uint64(l.options.Bytes):
		return "there was no room for an entry's data"
	case layout(segmentHeadBytes+heads, bytes, blockBytesMax) > uint64(l.options.SegmentBytes):
		return "a write must fit in a segment"
	}
	return ""
}

// applyMetadata applies a write to the log's metadata. The caller stores entries and snapshot bytes.
func (l *Log) applyMetadata(w *raft.Write, file uint64) {
	switch w.Kind {
	case raft.WriteIdentity:
		l.identity = w.Identity
		l.snapshot, l.snapshotFile = *w.Snapshot, 0
	case raft.WriteHardState:
		l.hardState = w.HardState
	case raft.WriteTruncate:
		l.last = w.Index - 1
		l.locations.truncate(l.last)
	case raft.WriteCompact:
		l.base, l.baseTerm = w.Index, w.Term
		l.locations.compact(l.base)
	case raft.WriteSnapshot, raft.WriteInstallKeepLog:
		l.snapshot, l.snapshotFile = *w.Snapshot, file
	case raft.WriteInstall:
		l.snapshot, l.snapshotFile = *w.Snapshot, file
		l.base, l.baseTerm, l.last = w.Snapshot.Index, w.Snapshot.Term, w.Snapshot.Index
		l.locations.restart(l.last)
	}
	l.forgetConfigurations()
}

// forgetConfigurations drops the configurations of entries that were compacted or truncated.
func (l *Log) forgetConfigurations() {
	kept := l.configurations[:0]
	for i := range l.configurations {
		if index := l.configurations[i].index; l.base < index && index <= l.last {
			kept = append(kept, l.configurations[i])
		}
	}
	l.configurations = kept
}

// append adds entries to the log and to a batch.
func (l *Log) append(b *batch, entries []raft.Entry) {
	b.head = little.AppendUint64(b.head, uint64(l.last+1))
	b.head = little.AppendUint32(b.head, uint32(len(entries)))
	b.bodies = slices.Grow(b.bodies, bytesOf(entries))
	for i := range entries {
		e := &entries[i]
		h := entryHeader{term: e.Term, kind: e.Kind, size: uint32(len(e.Data)), checksum: checksum(e.Data)}
		b.head = putEntry(b.head, e, h.checksum)
		s := entryLocation{entryHeader: h, offset: uint32(len(b.bodies)), batch: b.sequence}
		b.bodies = append(b.bodies, e.Data...)
		l.push(s, e.Configuration)
	}
	if len(entries) > 0 {
		b.low, b.high = min(b.low, entries[0].Index), max(b.high, l.last)
	}
}

// bytesOf returns the total size of the entries' data.
func bytesOf(entries []raft.Entry) int {
	bytes := 0
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}

// push adds an entry to the log.
func (l *Log) push(s entryLocation, c *raft.Configuration) {
	l.last++
	l.locations.push(s)
	if s.kind == raft.ConfigurationChange {
		l.configurations = append(l.configurations, configuration{l.last, *c})
	}
}

// repair replaces a lost body. It appends the new body to the log instead of overwriting the damaged body, so that a
// crash during the repair can't destroy more data.
func (l *Log) repair(b *batch, e *raft.Entry) {
	b.head = little.AppendUint64(b.head, uint64(e.Index))
	b.head = putEntry(b.head, &raft.Entry{Term: e.Term, Data: e.Data}, checksum(e.Data))
	offset := uint32(len(b.bodies))
	b.bodies = append(b.bodies, e.Data...)
	if !l.isLostBody(e.Index, e.Term, uint32(len(e.Data)), checksum(e.Data)) {
		return
	}
	s := l.locations.at(e.Index)
	s.segment, s.offset, s.batch = 0, offset, b.sequence
	l.locations.markRepaired(e.Index)
	b.low, b.high = min(b.low, e.Index), max(b.high, e.Index)
}

// isLostBody reports whether the entry at index has lost its body, and that body had the given term, size and checksum.
func (l *Log) isLostBody(index raft.Index, term raft.Term, size, checksum uint32) bool {
	if !l.locations.holds(index) {
		return false
	}
	s := l.locations.at(index)
	return s.lost && s.term == term && s.size == size && s.checksum == checksum
}

// assert stops the program when a caller has broken the contract of
// [raft.Storage].
func assert(holds bool, otherwise string) {
	if !holds {
		panic(otherwise)
	}
}
