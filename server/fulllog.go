package server

import (
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// A fullLog keeps a cluster going while logs are full, here or at peers.
type fullLog struct {
	*replica
	leaders *leaders

	peers fullPeers
	// netTimeFull is for how much longer the log was full than not, of late. A log may have space for a few entries after each
	// snapshot, and be full again at once.
	netTimeFull time.Duration
	wasFull     bool // when last updated
	updatedAt   time.Time

	refusedCount, refusedBytes int // of the last commands that the disk had no space for, until it has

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

// noteRefused has the log count as full until such commands fit.
func (f *fullLog) noteRefused(entries []raft.Entry) {
	f.refusedCount, f.refusedBytes = len(entries), 0
	for i := range entries {
		f.refusedBytes += len(entries[i].Data)
	}
}

// transferIfFull logs that the log stays full, as when the disk hangs or has no space, and has another server lead. The
// core does not notice, since nothing is written, or only a few entries after each snapshot. The next leader may soon
// be full as well, and do the same, so transfers are rare.
func (f *fullLog) transferIfFull() {
	now := time.Now()
	if f.logTakes(f.refusedCount, f.refusedBytes) {
		f.refusedCount, f.refusedBytes = 0, 0
	}
	f.update(f.isLogFull() || f.refusedCount > 0, now)
	switch {
	case f.netTimeFull == 0:
		if f.logged {
			f.config.problems.Clear(problems.FullLog, "")
		}
		f.transferAt, f.logged = time.Time{}, false
	case f.netTimeFull < f.config.ElectionTimeout:
	case !f.logged:
		f.logged = true
		f.config.problems.Set(problems.FullLog, "")
	case now.After(f.transferAt) && f.driver.Node().Role() == raft.Leader:
		f.transferAt = now.Add(10 * f.config.ElectionTimeout)
		if target := f.transferTargetWithSpace(); target != (raft.Member{}) {
			f.config.Logger.Warn("somebody else is to lead, who can write", "heir", target.ID)
			f.driver.Transfer(target)
		}
	}
}

// allowReserve lets the core use the last entries of a full log when the cluster needs them to have a leader: one must
// be elected, and commit an entry of its own, before reads are served and the log can be cut. Commands are still
// refused. Servers with space get the first chance.
func (f *fullLog) allowReserve() {
	n := f.driver.Node()
	switch {
	case f.leaders.lastRole.leader == 0 && f.now.Sub(f.leaders.lastRoleAt) >= 3*f.config.ElectionTimeout,
		f.leaders.lastRole.leader != 0 && n.Fate(n.Commit(), n.Term()) != raft.Committed:
		f.log.AllowReserve(reservedEntries)
	case f.leaders.lastRole.leader != 0:
		f.log.AllowReserve(0)
	}
}
