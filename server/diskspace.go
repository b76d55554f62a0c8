package server

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// A diskSpace is what the server knows about free space on its disk. It is measured when the log starts a segment, and
// now and then while there is no space for another one.
type diskSpace struct {
	logUsesHalf     bool       // the log uses at least half of the space that there is for it
	lastIndex       raft.Index // the end of the log at that time
	noSnapshotSpace bool       // for the next snapshot
}

// spaceMargin is for the parts of a snapshot besides the program's state, and for the file system.
const spaceMargin = 64 << 10

// updateDiskSpace takes in how many bytes of the disk are free.
func (m *mainLoop) updateDiskSpace(done *osfile.Completion) {
	s, full := &m.diskSpace, done.Err != nil
	segments, bytes := m.log.Segments()
	m.log.Stored(&m.stored)
	needed := m.estimateStateBytes(done, bytes) + spaceMargin + m.unappliedBytes() // for the next snapshot
	m.log.KeepFree(needed)
	s.logUsesHalf = segments > 1 && done.Free < needed+bytes // of a single segment nothing can be cut
	s.lastIndex = m.stored.Last
	if s.noSnapshotSpace = full && done.Free < needed; s.noSnapshotSpace {
		m.reportNoSpace(fmt.Errorf("%d bytes are free, and it needs %d", done.Free, needed))
	}
	if m.recorder != nil {
		m.recorder.setLowSpace(full && (s.noSnapshotSpace || segments <= 1))
	}
}

// estimateStateBytes returns the size of the program's state. A machine may have to encode it to tell, as those of package
// typed do, so it is asked only when space is short. Until then, cutting the log would free too little to matter.
func (m *mainLoop) estimateStateBytes(done *osfile.Completion, logBytes uint64) uint64 {
	if assumed := m.stored.Snapshot.Size + logBytes; done.Err == nil && done.Free/4 > assumed+spaceMargin {
		return assumed
	}
	return uint64(m.state.program.SnapshotBytes())
}

// unappliedBytes estimates how much data the unapplied entries have. After a start that may be all of the log.
func (m *mainLoop) unappliedBytes() uint64 {
	held, _ := m.log.Bytes()
	entries := m.stored.Last - m.stored.Base
	if entries == 0 {
		return 0
	}
	return held / uint64(entries) * uint64(m.stored.Last-min(m.stored.Last, max(m.state.applied, m.stored.Base)))
}

// hasSpaceFor reports whether there is space for a message. A snapshot that does not fit would use up the space of the
// log, or end the server.
func (m *mainLoop) hasSpaceFor(in *inboundMessage) bool {
	snapshot := in.frame.Payload.Snapshot
	if in.frame.Message.Kind != raft.SnapshotChunk || snapshot == nil {
		return true
	}
	free, known := m.disk.Free()
	needed := snapshot.Size - min(snapshot.Size, in.frame.Message.Offset) + spaceMargin
	if !known || needed <= free {
		return true
	}
	m.reportNoSpace(fmt.Errorf("%d bytes are free, and the rest of the leader's snapshot needs %d", free, needed))
	return false
}

// shouldCompactForSpace reports whether a snapshot is worth taking because the disk is filling up: once all entries of the older
// segments are applied.
func (m *mainLoop) shouldCompactForSpace() bool {
	if !m.diskSpace.logUsesHalf || m.state.applied < m.diskSpace.lastIndex {
		return false
	}
	m.log.Stored(&m.stored)
	return m.stored.Snapshot.Index < m.diskSpace.lastIndex
}

// allowReserve lets the core use the last entries of a full log when the cluster needs them to have a leader: one must be
// elected, and commit an entry of its own, before reads are served and the log can be cut. Commands are still refused.
// Servers with space get the first chance.
func (m *mainLoop) allowReserve() {
	n := m.driver.Node()
	switch {
	case m.lastRole.leader == 0 && m.now.Sub(m.lastRoleAt) >= 3*m.config.ElectionTimeout,
		m.lastRole.leader != 0 && n.Fate(n.Commit(), n.Term()) != raft.Committed:
		m.log.AllowReserve(reservedEntries)
	case m.lastRole.leader != 0:
		m.log.AllowReserve(0)
	}
}
