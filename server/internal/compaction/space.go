package compaction

import "github.com/driftless-raft/driftless/raft"

// MarginBytes is for the parts of a snapshot besides the program's state, and for the file system.
const MarginBytes = 64 << 10

// A Disk is a measurement, taken when the log starts a segment, and now and then while it can't.
type Disk struct {
	FreeBytes    uint64
	Full         bool // the next segment does not fit
	Segments     uint32
	SegmentBytes uint64 // of all of them
}

// IsTight reports whether the log can grow by fewer than two more segments.
func (d Disk) IsTight(s Space) bool {
	return d.Full || d.FreeBytes < s.NeededBytes+2*d.SegmentBytes/uint64(max(d.Segments, 1))
}

// A Space is what follows from a measurement.
type Space struct {
	Last            raft.Index // the end of the log at that time
	NeededBytes     uint64     // for the next snapshot
	LogUsesHalf     bool       // of the space that there is for it
	NoneForSnapshot bool
	Stuck           bool // the disk is full, and no compaction will change that
}

// SpaceOn compares a disk with what the log and its next snapshot need. A machine may have to encode its state to tell
// its size, so it is asked only when space is short. Until then, cutting the log would free too little to matter.
func (l *Log) SpaceOn(d Disk, stateBytes func() int) Space {
	state := l.SnapshotBytes + d.SegmentBytes
	if d.Full || d.FreeBytes/4 <= state+MarginBytes {
		state = uint64(stateBytes())
	}
	s := Space{Last: l.Last, NeededBytes: state + MarginBytes + l.unappliedBytes()}
	canCut := d.Segments > 1
	s.LogUsesHalf = canCut && d.FreeBytes < s.NeededBytes+d.SegmentBytes
	s.NoneForSnapshot = d.Full && d.FreeBytes < s.NeededBytes
	s.Stuck = s.NoneForSnapshot || d.Full && !canCut
	return s
}

// unappliedBytes estimates how much data the unapplied entries have. After a start that may be all of the log.
func (l *Log) unappliedBytes() uint64 {
	if l.Last == l.Base {
		return 0
	}
	return l.Bytes / uint64(l.Last-l.Base) * uint64(l.Last-min(l.Last, max(l.Applied, l.Base)))
}
