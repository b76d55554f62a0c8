package compaction

import "github.com/driftless-raft/driftless/raft"

// MarginBytes is the disk space that a snapshot is assumed to need beyond the application's state: for its other parts,
// and for the file system's overhead.
const MarginBytes = 64 << 10

// A Disk is a measurement of the disk that holds the log. It is taken whenever the log starts a segment file, and
// periodically while there is no room for a segment.
type Disk struct {
	// FreeBytes is the free space on the disk.
	FreeBytes uint64
	// Full is set if the log's next segment does not fit.
	Full bool
	// Segments is the number of the log's segments, and SegmentBytes is their total size.
	Segments     uint32
	SegmentBytes uint64
}

// IsTight reports whether the disk has room for fewer than two more segments, besides the next snapshot.
func (d Disk) IsTight(s Space) bool {
	return d.Full || d.FreeBytes < s.NeededBytes+2*d.SegmentBytes/uint64(max(d.Segments, 1))
}

// A Space is what [Log.SpaceOn] concludes from a measurement of the disk.
type Space struct {
	// Last is the log's last entry at the time of the measurement.
	Last raft.Index
	// NeededBytes is the estimated space that the next snapshot needs.
	NeededBytes uint64
	// LogUsesHalf is set if the log has a segment that a cut could free, and takes more than half of the space that the
	// next snapshot leaves for it.
	LogUsesHalf bool
	// NoneForSnapshot is set if neither the log's next segment nor the next snapshot fits.
	NoneForSnapshot bool
	// Stuck is set if the disk is full, and no compaction will change that.
	Stuck bool
}

// SpaceOn compares a disk with what the log and its next snapshot need. stateBytes returns the size of the state. A
// state machine may have to encode its whole state to find that size, so stateBytes is called only when space is short.
// Until then the size of the last snapshot plus that of the log serves as an estimate, since cutting the log would free
// too little to matter.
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

// unappliedBytes estimates the size of the unapplied entries' data, by which the state may still grow. After a restart,
// the whole log may be unapplied.
func (l *Log) unappliedBytes() uint64 {
	if l.Last == l.Base {
		return 0
	}
	return l.Bytes / uint64(l.Last-l.Base) * uint64(l.Last-min(l.Last, max(l.Applied, l.Base)))
}
