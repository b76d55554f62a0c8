package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A fullLog decides when a leader whose log stays full gives up leadership.
type fullLog struct {
	// netTimeFull is for how much longer the log was full than not, of late. A log may have space for a few entries after each
	// snapshot, and be full again at once.
	netTimeFull time.Duration
	wasFull     bool // when last updated
	updatedAt   time.Time

	logged     bool
	transferAt time.Time // no transfer before
}

// update takes in whether the log is full now.
func (f *fullLog) update(full bool, now time.Time) {
	if passed := now.Sub(f.updatedAt); f.wasFull {
		f.netTimeFull += passed
	} else {
		f.netTimeFull = max(0, f.netTimeFull-passed)
	}
	f.wasFull, f.updatedAt = full, now
}

// isLogFull reports whether the log has no space for a command.
func (m *mainLoop) isLogFull() bool {
	room := m.log.Room()
	return room.Entries == 0 || room.Bytes == 0
}

// transferIfFull logs that the log stays full, as when the disk hangs or has no space, and has another server lead. The
// core does not notice, since nothing is written, or only a few entries after each snapshot. The next leader may soon be
// full as well, and do the same, so transfers are rare.
func (m *mainLoop) transferIfFull() {
	f, now := &m.fullLog, time.Now()
	switch f.update(m.isLogFull(), now); {
	case f.netTimeFull == 0:
		f.transferAt, f.logged = time.Time{}, false
	case f.netTimeFull < m.config.ElectionTimeout:
	case !f.logged:
		f.logged = true
		m.config.Logger.Warn("nothing can be written here: the log is full, and no space becomes free")
	case now.After(f.transferAt) && m.driver.Node().Role() == raft.Leader:
		f.transferAt = now.Add(10 * m.config.ElectionTimeout)
		if target := m.transferTargetWithSpace(); target != (raft.Member{}) {
			m.config.Logger.Warn("somebody else is to lead, who can write", "heir", target.ID)
			m.driver.Transfer(target)
		}
	}
}
