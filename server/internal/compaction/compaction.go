// Package compaction decides when a server takes a snapshot, how fast, and how much of its log that cuts. The
// decisions are functions of sizes, and do no I/O.
//
// # Invariants
//
//   - A log is cut only up to an applied entry.
//   - No snapshot begins that is known not to fit.
//   - A compaction is reported only once a crash can't undo it.
//
// For example, a log for 256 entries holds 130, of which 66 are applied. More than half of it is used, and a snapshot
// frees more than half of that, so one is due. It leaves a quarter of the 130 for peers that lag, and cuts up to 34.
package compaction

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

const (
	// keepEntries is how many applied entries stay in the log, for peers that lag a little. At most a quarter of the
	// log stays.
	keepEntries = 10_000
	// ChunkPause limits a snapshot to about 25 MB a second.
	ChunkPause = 10 * time.Millisecond
)

// A Log holds the facts about a log.
type Log struct {
	Base, Last      raft.Index // it has the entries after Base, up to Last
	Applied         raft.Index
	Snapshot        raft.Index // the last entry in its snapshot
	SnapshotBytes   uint64
	FreeEntries     uint64
	Bytes, MaxBytes uint64     // of the entries' data
	CoreAsks        bool       // for a snapshot. It does so only when the log is full, and refuses commands meanwhile
	Replayed        bool       // the snapshot holds commands, which are applied at each start
	Every           raft.Index // a snapshot is due after so many entries; 0: only when space is short
	Space           Space
}

// Due reports whether a snapshot should begin, and up to where it may cut the log.
func (l *Log) Due() (cutAt raft.Index, due bool) {
	switch {
	case l.Space.NoneForSnapshot:
		return 0, false
	case l.fillsDisk(), l.CoreAsks && l.FreeEntries == 0: // space matters more than peers that lag
		return l.Applied, true
	case l.CoreAsks, l.isHalfFull(), l.Replayed, l.Every > 0 && l.Applied >= l.Snapshot+l.Every:
		return l.Applied - min(l.Applied, keepEntries, (l.Last-l.Base)/4), true
	}
	return 0, false
}

// MayWaitForPeers reports whether the log has room to put off a cut.
func (l *Log) MayWaitForPeers() bool { return !l.CoreAsks && l.usage() < 0.9 }

// fillsDisk reports whether the disk is filling up, and a snapshot would free the older segments.
func (l *Log) fillsDisk() bool {
	return l.Space.LogUsesHalf && l.Applied >= l.Space.Last && l.Snapshot < l.Space.Last
}

// isHalfFull reports whether half of the log is used, and a snapshot could free half of that. A full log is left to the
// core.
func (l *Log) isHalfFull() bool {
	return l.FreeEntries != 0 && l.usage() > 0.5 && l.Applied > l.Snapshot+(l.Last-l.Base)/2
}

// usage is the used share of the log's entries or of its bytes, whichever is greater.
func (l *Log) usage() float64 {
	entries, free := float64(l.Last-l.Base), float64(l.FreeEntries)
	return max(1-free/max(1, entries+free), float64(l.Bytes)/float64(l.MaxBytes))
}

// A Running is a snapshot that is being taken.
type Running struct {
	Index     raft.Index
	Written   float64 // its share, from 0 to 1
	Requested bool    // a caller may wait for it
}

// Pause returns the pause after a chunk of a snapshot. All servers take theirs at about the same time, since their logs
// are equal, and at full speed they would take disk and processor away from requests.
//
// A snapshot starts when the log is half full. It pauses only while it is on course to end before the log is three
// quarters full, so the rest of it never has less room, in proportion, than the whole had.
func (l *Log) Pause(s Running) time.Duration {
	behind := l.usage() > 0.5+s.Written/4
	obsolete := l.Snapshot >= s.Index // the leader's was installed: this one only holds memory
	if behind || obsolete || s.Requested || l.CoreAsks || l.Space.LogUsesHalf {
		return 0
	}
	return ChunkPause
}
