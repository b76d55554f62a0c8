package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/compaction"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// updateDiskSpace handles a measurement of the disk's free space. It works out how much space the next snapshot needs,
// and has the log leave that much free, because a log that fills the disk could never be compacted.
func (s *snapshotTask) updateDiskSpace(done *osfile.Completion) {
	log, disk := s.facts(), compaction.Disk{FreeBytes: done.Free, Full: done.Err != nil}
	disk.Segments, disk.SegmentBytes = s.log.Segments()
	lackedSpace := s.space.NoneForSnapshot
	s.space = log.SpaceOn(disk, func() int {
		return int(s.spaceFor(uint64(s.applier.StateBytes(int(log.SnapshotBytes)))) - compaction.MarginBytes)
	})
	s.diskFull, s.diskTight = disk.Full, disk.IsTight(s.space)
	s.log.KeepFree(s.space.NeededBytes)
	if s.space.NoneForSnapshot {
		s.setNoSpace(fmt.Errorf("%d bytes are free, and it needs %d", done.Free, s.space.NeededBytes))
	} else if lackedSpace {
		s.reportSpace(nil) // The problem ends here, because no snapshot may be due whose success would end it.
	}
}

// spaceFor returns how many bytes must be free for a snapshot of the given size, including a safety margin.
func (s *snapshotTask) spaceFor(bytes uint64) uint64 {
	budget := compaction.Budget{Bytes: bytes, OfDatabase: s.applier.HasDatabase()}
	return max(budget.NeededBytes(), bytes+compaction.MarginBytes)
}

// recheckSpace clears the problem of a snapshot that did not fit, once the snapshot would fit. It can't leave that to
// the next attempt, because there may be none, for example if an operator had requested the snapshot.
func (s *snapshotTask) recheckSpace() {
	if !s.isSpaceProblem || s.space.NoneForSnapshot || time.Now().Before(s.recheckAt) {
		return
	}
	s.recheckAt = time.Now().Add(s.config.ElectionTimeout)
	if s.expectsToFit() {
		s.reportSpace(nil)
	}
}

// hasSpaceFor reports whether this server can store a message, which is in doubt only for a chunk of the leader's
// snapshot. A snapshot that does not fit would use up the space of the log, or stop the server.
func (s *snapshotTask) hasSpaceFor(in *peers.Inbound) bool {
	snapshot := in.Frame.Payload.Snapshot
	if in.Frame.Message.Kind != raft.SnapshotChunk || snapshot == nil {
		return true
	}
	// A newer snapshot must wait, because it would replace the file that the state machine is reading.
	if loading := s.applier.Loading(); loading != 0 && snapshot.Index > loading {
		return false
	}
	free, known := s.disk.Free()
	needed := s.spaceFor(snapshot.Size) - min(snapshot.Size, in.Frame.Message.Offset)
	if !known || needed <= free {
		return true
	}
	s.neededBytes = needed
	s.setNoSpace(fmt.Errorf("%d bytes are free, and the rest of the leader's snapshot needs %d", free, needed))
	return false
}
