package client

import (
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
)

// A moment is a reading of all clocks. The monotonic one stands still while the system is suspended, and the time of day
// can be set. Only Linux has one with neither fault.
type moment struct {
	time      time.Time
	sinceBoot raft.Instant
}

var bootClock = environment.SystemClock(true)

func thisMoment() moment { return moment{time.Now(), bootClock.Now()} }

// age counts a leap of the time of day unless the system can tell that it was no suspension.
func (m moment) age() time.Duration {
	byDay := time.Since(m.time.Round(0))
	if bootClock.CountsSuspendedTime() {
		byDay = min(byDay, time.Duration(bootClock.Now()-m.sinceBoot))
	}
	return max(time.Since(m.time), byDay)
}
