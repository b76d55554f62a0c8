package server

import (
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
)

// A logUpkeep marks the end of an idle log, and reads damaged entries again.
type logUpkeep struct {
	*replica

	markAt   time.Time // zero: the log needs no end marker
	rereadAt time.Time // zero: no entry is damaged
}

func (u *logUpkeep) deadline() time.Time { return earliest(u.markAt, u.rereadAt) }

// endMarkerAfter is how long the log must be idle before it gets an end marker. Damage before that marker is not
// mistaken for a torn write.
const endMarkerAfter = 100 * time.Millisecond

func (u *logUpkeep) markLogEnd() {
	switch needed := u.log.NeedsEndMarker() || u.running && u.log.Room().Entries == 0; {
	case !needed:
		u.markAt = time.Time{}
	case u.markAt.IsZero():
		u.markAt = time.Now().Add(endMarkerAfter)
	case !time.Now().Before(u.markAt):
		u.log.WriteEndMarker()
		u.markAt = time.Now().Add(endMarkerAfter)
	}
}

// handleDamage logs once that an entry can't be read, until all are repaired, and reads it again after each election
// timeout. If no peer has the entry, the server waits for it, and nothing else would say why or end the wait.
func (u *logUpkeep) handleDamage() {
	switch index := u.log.Room().Damaged; {
	case index == 0:
		if !u.rereadAt.IsZero() {
			u.config.problems.Clear(problems.DamagedEntry, "")
		}
		u.rereadAt = time.Time{}
	case u.rereadAt.IsZero():
		u.config.problems.Set(problems.DamagedEntry, "", uint64(index))
		u.rereadAt = time.Now().Add(u.config.ElectionTimeout)
	case !time.Now().Before(u.rereadAt):
		u.log.Reread()
		u.rereadAt = time.Now().Add(u.config.ElectionTimeout)
	}
}
