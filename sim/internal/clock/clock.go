// Package clock provides the imperfect clocks of simulated servers. "True time" is the simulation's own virtual time,
// which no server can read.
package clock

import (
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
)

// A Clock is a piecewise linear function of true time, of which only the current piece is kept. The clock can drift,
// jump ahead and stand still. It goes back only when [Clock.Set] simulates a reboot.
type Clock struct {
	Time         *uint64 // points to the true time, in nanoseconds
	Decisions    *decisions.Source
	Since        uint64       // the true time at which the current piece begins; in the future if the clock is stopped
	shown        raft.Instant // what the clock shows until Since
	RatePPM      int64        // how much faster than true time the clock runs, in parts per million
	Unfit        bool         // the clock stops while its server is paused, so it is unfit for leases
	JitterOffset uint64       // Jitter adds this many sixteenths of its limit to each result, modulo the limit
}

// Now implements [raft.Clock].
func (c *Clock) Now() raft.Instant { return c.Local(*c.Time) }

// Jitter implements [raft.Clock]. JitterOffset gives each node a different jitter even if all random decisions are
// zero, as they can be after a failed run is shrunk. Otherwise, all nodes would time out together, and might split the
// vote forever.
func (c *Clock) Jitter(limit raft.Duration) raft.Duration {
	most := uint64(limit)
	return raft.Duration((c.Decisions.Draw(most) + most/16*c.JitterOffset) % most)
}

// CountsSuspendedTime implements [raft.Clock].
func (c *Clock) CountsSuspendedTime() bool { return !c.Unfit }

// Local returns what the clock shows at a true time. The result is correct only from the clock's last change onwards.
func (c *Clock) Local(trueTime uint64) raft.Instant {
	if trueTime <= c.Since {
		return c.shown
	}
	if c.RatePPM == 0 {
		return c.shown + raft.Instant(trueTime-c.Since)
	}
	return c.shown + raft.Instant(scale(trueTime-c.Since, uint64(decisions.Million+c.RatePPM), decisions.Million))
}

// TrueTime returns the earliest true time at which the clock shows an instant, assuming that the rate does not change.
// It returns 0 if the clock had already reached that instant at its last change.
func (c *Clock) TrueTime(shown raft.Instant) uint64 {
	if shown <= c.shown {
		return 0
	}
	if c.RatePPM == 0 {
		return c.Since + min(uint64(shown-c.shown), 1<<60)
	}
	passed := scale(uint64(shown-c.shown), decisions.Million, uint64(decisions.Million+c.RatePPM))
	for c.Local(c.Since+passed) < shown {
		passed++
	}
	return c.Since + passed
}

// scale returns duration * numerator / denominator, rounded down. To avoid overflow, it first limits the duration to
// 2^60 ns, which is far beyond the end of any run.
func scale(duration, numerator, denominator uint64) uint64 {
	high, low := bits.Mul64(min(duration, 1<<60), numerator)
	quotient, _ := bits.Div64(high, low, denominator)
	return quotient
}

// Set makes the clock show the given instant now, as a reboot does.
func (c *Clock) Set(shown raft.Instant) {
	c.Since = *c.Time
	c.shown = shown
}

// SetRate changes the clock's rate from now on.
func (c *Clock) SetRate(ratePPM int64) {
	c.Jump(0)
	c.RatePPM = ratePPM
}

// Jump moves the clock ahead.
func (c *Clock) Jump(length uint64) {
	c.shown = c.Now() + raft.Instant(length)
	c.Since = max(c.Since, *c.Time)
}

// StopUntil stops the clock until the given true time.
func (c *Clock) StopUntil(until uint64) {
	c.Jump(0)
	c.Since = until
}
