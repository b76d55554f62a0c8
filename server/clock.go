package server

import (
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A clock is the system's, with its randomness for election timeouts.
//
// Leases need a clock that continues while the machine is suspended. Go's does not, and the other one costs a system
// call each time it is read, several for every message. So it is used only for leases.
type clock struct {
	leases bool
	begun  time.Time
}

func newClock(leases bool) clock { return clock{leases, time.Now()} }

// Now implements [raft.Clock].
func (c clock) Now() raft.Instant {
	if c.leases {
		return bootTime()
	}
	return raft.Instant(time.Since(c.begun)) + 1
}

// CountsSuspendedTime implements [raft.Clock].
func (c clock) CountsSuspendedTime() bool { return c.leases && hasBootTime }

// Jitter implements [raft.Clock].
func (clock) Jitter(limit raft.Duration) raft.Duration {
	return raft.Duration(rand.Uint64N(uint64(limit)))
}

// lag returns by how much the time of day has advanced more than Go's monotonic clock.
func (c clock) lag() time.Duration {
	now := time.Now()
	return now.Round(0).Sub(c.begun) - now.Sub(c.begun)
}

// A clockStop is the last sign that the clock has stood still: the time of day has advanced without it. That is so after a
// suspend, and when a process is restored from a checkpoint. A time that was set looks the same.
type clockStop struct {
	lag       time.Duration
	noticedAt raft.Instant // 0: never
}

// lagJitter is more than passes between reading one clock and the other, and less than a suspend takes.
const lagJitter = 50 * time.Millisecond

// lastClockStop returns when the clock was last found to have stood still, or 0. Ages that begin earlier can't be measured.
func (m *mainLoop) lastClockStop() raft.Instant {
	stop := &m.reads.clockStop
	if lag := m.config.environment.clockLag(); (lag - stop.lag).Abs() > lagJitter {
		*stop = clockStop{lag, m.config.environment.clock.Now()}
	}
	return stop.noticedAt
}
