package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/compaction"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// updateDiskSpace takes in how many bytes of the disk are free.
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
		s.reportSpace(nil) // No snapshot may be due that would show it.
	}
}

// spaceFor returns how much space must be free for a snapshot of a size.
func (s *snapshotTask) spaceFor(bytes uint64) uint64 {
	budget := compaction.Budget{Bytes: bytes, OfDatabase: s.applier.HasDatabase()}
	return max(budget.NeededBytes(), bytes+compaction.MarginBytes)
}

// recheckSpace ends the problem of a snapshot that did not fit, once it would. No further try may come to show that, as
// when an operator had asked for it.
func (s *snapshotTask) recheckSpace() {
	if !s.isSpaceProblem || s.space.NoneForSnapshot || time.Now().Before(s.recheckAt) {
		return
	}
	s.recheckAt = time.Now().Add(s.config.ElectionTimeout)
	if s.expectsToFit() {
		s.reportSpace(nil)
	}
}

// hasSpaceFor reports whether there is space for a message. A snapshot that does not fit would use up the space of the
// log, or end the server.
func (s *snapshotTask) hasSpaceFor(in *peers.Inbound) bool {
	snapshot := in.Frame.Payload.Snapshot
	if in.Frame.Message.Kind != raft.SnapshotChunk || snapshot == nil {
		return true
	}
	if loading := s.applier.Loading(); loading != 0 && snapshot.Index > loading { // it would replace the file that is being read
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
