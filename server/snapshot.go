package server

import (
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// keepEntries is how many applied entries stay in the log when a snapshot is taken, for peers that lag a little. At most
// a quarter of the log stays.
const keepEntries = 10_000

// A snapshotTask takes a snapshot step by step, while the server continues: a goroutine encodes the state, the log takes
// it chunk by chunk and makes it durable, and then the core cuts the log.
type snapshotTask struct {
	active    bool
	requested bool            // by Compact: a caller may wait for it
	index     raft.Index      // of the last entry in the snapshot
	state     *snapshotStream // nil once the log has all of it
	result    raft.Snapshot
	cutAt     raft.Index // up to where the core may cut the log
	since     time.Time

	imported bool // the directory was empty when this server started, and its machine is an [importer]

	retryAt        time.Time // no other snapshot before
	retryCompactAt time.Time // no other try to have the core accept this one before
	noSpace        error     // why there was no space for the last one, or nil
	unsaved        error     // why the state machine has not saved the last one, or nil

	unreadable    error     // the snapshot that had to be loaded is damaged
	arrivingSince time.Time // zero: the leader sends none
}

// An importer is a machine that may start with the data of an earlier cluster, as that of adapters/hashicorp.
type importer interface{ StartsFromImport() bool }

// needsFirstSnapshot reports whether imported data is not in the directory yet. The log lacks it, so a server that
// starts or joins without the import would lose it unnoticed. After a restart the import may be missing already, and
// a snapshot would make that final.
func (m *mainLoop) needsFirstSnapshot() bool {
	return m.snapshot.imported && m.stored.Snapshot.Index == 0
}

// advanceSnapshot does the next step of the snapshot that is being taken, or starts one if the log is filling up.
func (m *mainLoop) advanceSnapshot() {
	switch s := &m.snapshot; {
	case s.state != nil:
		m.storeState()
	case s.active:
		m.completeSnapshot()
	case m.needsFirstSnapshot() && !m.diskSpace.noSnapshotSpace && !time.Now().Before(s.retryAt):
		_ = m.startSnapshot(m.state.applied) // it fails if nothing was applied yet
	case (m.driver.WantsSnapshot() || m.isLogHalfFull() || m.shouldCompactForSpace()) && !m.diskSpace.noSnapshotSpace && !time.Now().Before(s.retryAt):
		m.log.Stored(&m.stored)
		cutAt := m.state.applied - min(m.state.applied, keepEntries, (m.stored.Last-m.stored.Base)/4)
		if m.log.Room().Entries == 0 || m.shouldCompactForSpace() {
			cutAt = m.state.applied // space matters more than peers that lag
		}
		_ = m.startSnapshot(cutAt) // it fails if nothing was applied since the last one
	}
}

// willFreeSpace reports whether a snapshot is being taken, and the last one found space on the disk.
func (s *snapshotTask) willFreeSpace() bool { return s.active && s.noSpace == nil }

// isLogHalfFull reports whether a snapshot could free at least half of the used log, and half of the log is used. The core
// asks for a snapshot only when the log is full, and then refuses commands until there is one.
func (m *mainLoop) isLogHalfFull() bool {
	if m.log.Room().Entries == 0 {
		return false // the core asks for one
	}
	if m.logUsage() <= 0.5 {
		return false
	}
	return m.state.applied > m.stored.Snapshot.Index+(m.stored.Last-m.stored.Base)/2
}

// logUsage is the used share of the log's entries or of its bytes, whichever is greater. It updates stored.
func (m *mainLoop) logUsage() float64 {
	m.log.Stored(&m.stored)
	entries, room := float64(m.stored.Last-m.stored.Base), float64(m.log.Room().Entries)
	bytes, most := m.log.Bytes()
	return max(1-room/max(1, entries+room), float64(bytes)/float64(most))
}

// startSnapshot starts a snapshot of the present state. It returns an error if one is being taken, or nothing was applied
// since the last one.
func (m *mainLoop) startSnapshot(cutAt raft.Index) error {
	s := &m.snapshot
	if s.active {
		return &Error{Code: raft.SnapshotPending}
	}
	m.log.Stored(&m.stored)
	if m.stored.Snapshot.Index >= m.state.applied {
		return &Error{Err: ErrNothingToCompact}
	}
	length, write := m.state.freeze()
	m.log.BeginSnapshot(m.state.applied, length)
	s.active, s.index, s.cutAt, s.since = true, m.state.applied, cutAt, time.Now()
	s.requested = false
	s.state = m.background.streamState(length, write)
	s.retryAt = s.since.Add(m.config.ElectionTimeout)
	return nil
}

// storeState gives the log the chunks of the state that are ready.
func (m *mainLoop) storeState() {
	s := &m.snapshot
	ended, complete := s.state.writeTo(m.log, &s.result, m.snapshotPause())
	if !ended {
		return
	}
	reason := "it wrote another length"
	if err := s.state.failure.Load(); err != nil {
		reason = (*err).Error()
	}
	s.state.stop()
	s.state, s.unsaved = nil, nil
	if !complete { // the log must not be cut for it
		s.active = false
		if m.background.context.Err() == nil { // else the stream has ended with the server
			m.config.Logger.Error("the state machine has not saved as many bytes as it said", "index", uint64(s.index), "reason", reason)
			s.unsaved = fmt.Errorf("the state machine has not saved its state: %s", reason)
			s.retryAt = time.Now().Add(m.config.ElectionTimeout) // the server may stand still for each try
		}
	}
}

// chunkPause limits a snapshot to about 25 MB a second.
const chunkPause = 10 * time.Millisecond

// snapshotPause returns the pause after a chunk of the snapshot. All servers take theirs at about the same time, since
// their logs are equal, and at full speed they would take disk and processor away from requests.
//
// A snapshot starts when the log is half full. It pauses only while it is on course to end before the log is three
// quarters full, so the rest of it never has less room, in proportion, than the whole had.
func (m *mainLoop) snapshotPause() time.Duration {
	s := &m.snapshot
	behind := m.logUsage() > 0.5+s.state.progress()/4
	obsolete := m.stored.Snapshot.Index >= s.index // the leader's was installed: this one only holds memory
	if behind || obsolete || s.requested || m.driver.WantsSnapshot() || m.diskSpace.logUsesHalf {
		return 0
	}
	return chunkPause
}

// completeSnapshot has the core cut the log once the snapshot is durable.
func (m *mainLoop) completeSnapshot() {
	s := &m.snapshot
	switch durable, err := m.log.Taken(); {
	case err != nil:
		s.active = false
		s.retryAt = time.Now().Add(10 * m.config.ElectionTimeout) // each try costs much
		m.reportNoSpace(err)
	case durable && !time.Now().Before(s.retryCompactAt):
		refusal := m.driver.Compact(&s.result, s.cutAt)
		if refusal.Code == raft.SnapshotPinned { // the previous one is being sent to a peer: this one stays valid
			s.retryCompactAt = time.Now().Add(m.config.Heartbeat)
			return
		}
		s.active, s.noSpace = false, nil
		if refusal.Code == raft.OK {
			m.counters.SnapshotsTaken++
			m.config.Logger.Info("took a snapshot", "index", uint64(s.result.Index), "bytes", s.result.Size, "took", time.Since(s.since))
		} else {
			m.config.Logger.Debug("a snapshot was refused", "index", uint64(s.result.Index), "reason", refusal.Code.String())
			m.log.BeginSnapshot(0, 0) // removes its file, which ReadForRecovery would prefer to newer data
		}
	}
}

// reportNoSpace notes why there is no space for a snapshot, and logs it once.
func (m *mainLoop) reportNoSpace(cause error) {
	if m.snapshot.noSpace == nil {
		m.config.Logger.Warn("there is no space for a snapshot", "error", cause)
	}
	m.snapshot.noSpace = cause
}

// compact starts a snapshot for [Server.Compact].
func (m *mainLoop) compact() error {
	if s := &m.snapshot; s.noSpace != nil && (m.diskSpace.noSnapshotSpace || time.Now().Before(s.retryAt)) {
		return &Error{Code: raft.NoRoom, Err: fmt.Errorf("there is no space for a snapshot: %w", s.noSpace)}
	}
	if s := &m.snapshot; s.unsaved != nil && !s.active && time.Now().Before(s.retryAt) {
		return &Error{Err: s.unsaved}
	}
	err := m.startSnapshot(m.state.applied)
	m.snapshot.requested = true // also one that was under way
	return err
}

// reportInstalled counts and traces a snapshot of the leader's that was loaded.
func (m *mainLoop) reportInstalled(loaded *raft.Snapshot, begun time.Time) {
	s := &m.snapshot
	if s.arrivingSince.IsZero() {
		return // it was here when the server started
	}
	m.counters.SnapshotsInstalled++
	s.noSpace = nil
	if m.config.Tracer != nil {
		self, now := m.driver.Node().Self().ID, time.Now()
		whole := Span{Name: "install snapshot", Begin: s.arrivingSince, End: now, Server: self, Term: loaded.Term, Index: loaded.Index}
		receive, load := whole, whole
		receive.Name, receive.End = "receive", begun
		load.Name, load.Begin = "load", begun
		whole.Parts = []Span{receive, load}
		m.config.Tracer.Ended(&whole)
	}
	s.arrivingSince = time.Time{}
}
