package environment

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A Clock is the clock of one server.
type Clock interface {
	raft.Clock
	// Lag returns by how much the time of day has advanced more than the monotonic clock. It grows while the machine is
	// suspended.
	Lag() time.Duration
}

// A systemClock is the operating system's clock. It also supplies the jitter for election timeouts.
//
// Leases need a clock that continues while the machine is suspended. Go's monotonic clock does not. CLOCK_BOOTTIME
// does, but costs a system call per reading, and each message takes several readings. So it is used only if leases are
// enabled.
type systemClock struct {
	leases bool
	begun  time.Time
}

// SystemClock returns the clock of the operating system, for a server with or without leases.
func SystemClock(leases bool) Clock { return systemClock{leases, time.Now()} }

// Now implements [raft.Clock].
func (c systemClock) Now() raft.Instant {
	if c.leases {
		return bootTime()
	}
	return raft.Instant(time.Since(c.begun)) + 1
}

// CountsSuspendedTime implements [raft.Clock].
func (c systemClock) CountsSuspendedTime() bool { return c.leases && hasBootTime }

// Jitter implements [raft.Clock].
func (systemClock) Jitter(limit raft.Duration) raft.Duration {
	return raft.Duration(rand.Uint64N(uint64(limit)))
}

// Lag implements [Clock].
func (c systemClock) Lag() time.Duration {
	now := time.Now()
	return now.Round(0).Sub(c.begun) - now.Sub(c.begun)
}

// A VirtualClock follows the time of package synctest at a rate of its own. Any goroutine may use it.
type VirtualClock struct {
	mutex    sync.Mutex
	since    time.Time    // since is when the rate was last set.
	reading  raft.Instant // reading is what the clock showed at that time.
	driftPPM int
	lag      time.Duration
}

// NewVirtualClock returns a clock that does not drift yet.
func NewVirtualClock() *VirtualClock { return &VirtualClock{since: time.Now(), reading: 1} }

// SetDrift has the clock gain so many parts per million from now on. It loses time if the number is negative, which
// must be above -1,000,000.
func (c *VirtualClock) SetDrift(ppm int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	now := time.Now()
	c.reading = c.readingAt(now)
	c.since, c.driftPPM = now, ppm
}

// StepTimeOfDay sets the time of day forward or back, as a time service may. Now is not affected.
func (c *VirtualClock) StepTimeOfDay(by time.Duration) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.lag += by
}

func (c *VirtualClock) readingAt(now time.Time) raft.Instant {
	const million = 1_000_000
	passed, rate := now.Sub(c.since).Nanoseconds(), int64(million+c.driftPPM)
	// The product is split, because passed*rate would overflow.
	return c.reading + raft.Instant(passed/million*rate+passed%million*rate/million)
}

// Now implements [raft.Clock].
func (c *VirtualClock) Now() raft.Instant {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.readingAt(time.Now())
}

// CountsSuspendedTime implements [raft.Clock]. Virtual time is never suspended.
func (*VirtualClock) CountsSuspendedTime() bool { return true }

// Jitter implements [raft.Clock].
func (*VirtualClock) Jitter(limit raft.Duration) raft.Duration { return systemClock{}.Jitter(limit) }

// Lag implements [Clock].
func (c *VirtualClock) Lag() time.Duration {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.lag
}
