// Package compaction decides when a server takes a snapshot, how fast it writes the snapshot, and how much of the log
// it then cuts, which means deleting the oldest entries.
//
// The log is limited in entries, in bytes and by the disk, and a full log refuses writes. But a snapshot takes disk
// space and time away from requests, and a peer that lags behind the cut needs a whole snapshot instead of a few
// entries. So a server normally begins a snapshot when its log is half full, writes it slowly, and keeps some applied
// entries:
//
//	Base            cut              Applied         Last
//	 |--- deleted ---|- kept for peers -|- unapplied --|------- free -------|
//	<------- in the new snapshot ------>|
//
// For example, a log with room for 256 entries holds 130, of which 66 are applied. More than half of the log is used,
// and a snapshot covers more than half of those entries, so a snapshot is due. A quarter of the 130 entries stays for
// peers that lag, so the log is cut up to entry 34.
//
// The decisions are functions of sizes, which the server passes in. The package does no I/O.
//
// # Invariants
//
//   - [Log.Due] allows a cut only up to an applied entry.
//   - A snapshot does not begin if it is known not to fit on the disk.
//   - A compaction is reported only once a crash can't undo it.
package compaction

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

const (
	// keepEntries is how many applied entries stay in the log, for peers that lag a little. They never make up more
	// than a quarter of the entries that the log held.
	keepEntries = 10_000
	// ChunkPause is the pause after each chunk of a snapshot that is in no hurry. With the server's chunks of 256 KiB,
	// it limits the snapshot to about 25 MB per second.
	ChunkPause = 10 * time.Millisecond
)

// A Log holds the facts about a server's log on which the decisions depend.
type Log struct {
	// Base and Last delimit the log: it holds the entries after Base, up to and including Last.
	Base, Last raft.Index
	// Applied is the last entry that the state machine has applied.
	Applied raft.Index
	// Snapshot is the last entry that the present snapshot covers, and SnapshotBytes is that snapshot's size.
	Snapshot      raft.Index
	SnapshotBytes uint64
	// FreeEntries is how many more entries the log has room for.
	FreeEntries uint64
	// Bytes is the size of the entries' data, and MaxBytes is the limit of that size.
	Bytes, MaxBytes uint64
	// CoreAsks is set if the core asks for a snapshot: see [raft.Driver.WantsSnapshot]. The usual reason is a full log,
	// which refuses commands meanwhile. The core also asks if, for example, a snapshot can replace a damaged entry.
	CoreAsks bool
	// Replayed is set if the present snapshot is a backup with commands, which have to be applied again at each start.
	Replayed bool
	// Every makes a snapshot due after that many applied entries. If it is 0, snapshots are not taken at an interval.
	Every raft.Index
	// Space is the result of the last measurement of the disk.
	Space Space
}

// Due reports whether a snapshot should begin now, and up to which entry the log may be cut once the snapshot is
// durable.
func (l *Log) Due() (cutAt raft.Index, due bool) {
	switch {
	case l.Space.NoneForSnapshot:
		return 0, false
	case l.fillsDisk(), l.CoreAsks && l.FreeEntries == 0: // Space matters more than peers that lag.
		return l.Applied, true
	case l.CoreAsks, l.isHalfFull(), l.Replayed, l.Every > 0 && l.Applied >= l.Snapshot+l.Every:
		return l.Applied - min(l.Applied, keepEntries, (l.Last-l.Base)/4), true
	}
	return 0, false
}

// MayWaitForPeers reports whether the log has enough room to postpone a cut until lagging peers have caught up.
func (l *Log) MayWaitForPeers() bool { return !l.CoreAsks && l.usage() < 0.9 }

// fillsDisk reports whether the disk is filling up, and a snapshot would free the older segments.
func (l *Log) fillsDisk() bool {
	return l.Space.LogUsesHalf && l.Applied >= l.Space.Last && l.Snapshot < l.Space.Last
}

// isHalfFull reports whether more than half of the log is used, and a snapshot could free more than half of its
// entries. It is false for a full log, because then the core decides when to ask for a snapshot.
func (l *Log) isHalfFull() bool {
	return l.FreeEntries != 0 && l.usage() > 0.5 && l.Applied > l.Snapshot+(l.Last-l.Base)/2
}

// usage returns the used share of the log's entries or of its bytes, whichever is greater.
func (l *Log) usage() float64 {
	entries, free := float64(l.Last-l.Base), float64(l.FreeEntries)
	return max(1-free/max(1, entries+free), float64(l.Bytes)/float64(l.MaxBytes))
}

// A Running describes a snapshot that is being written.
type Running struct {
	// Index is the last entry that the snapshot covers.
	Index raft.Index
	// Written is the share of the snapshot that has been written, from 0 to 1.
	Written float64
	// Requested is set if something may be waiting for the snapshot, such as the caller that asked for it.
	Requested bool
}

// Pause returns how long to pause after a chunk of a snapshot: [ChunkPause], or 0 if the snapshot is urgent. All
// servers take their snapshots at about the same time, since their logs are equal, and at full speed the snapshots
// would take disk and CPU time away from requests.
//
// A snapshot starts when the log is half full. It pauses only while it is on course to end before the log is three
// quarters full. So the rest of a snapshot never has less room in the log, in proportion, than the whole snapshot had.
func (l *Log) Pause(s Running) time.Duration {
	behind := l.usage() > 0.5+s.Written/4
	// If the leader's snapshot has been installed meanwhile, the running snapshot only holds on to memory.
	obsolete := l.Snapshot >= s.Index
	if behind || obsolete || s.Requested || l.CoreAsks || l.Space.LogUsesHalf {
		return 0
	}
	return ChunkPause
}
