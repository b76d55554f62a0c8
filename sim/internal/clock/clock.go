// Package clock has the imperfect clocks of simulated servers.
package clock

import (
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
)

// A Clock is a piecewise linear function of true time, of which only the current piece is kept.
// It can drift, jump ahead and stand still, but never goes back.
type Clock struct {
	Time         *uint64 // true time, in nanoseconds
	Decisions    *decisions.Source
	Since        uint64       // true time at which the piece begins; it may be yet to come
	shown        raft.Instant // what the clock shows then, and before
	RatePPM      int64        // how much faster than true time, in parts per million
	Unfit        bool         // it stands still while its server is paused
	JitterOffset uint64       // added to every jitter, in sixteenths of its limit
}

// Now implements [raft.Clock].
func (c *Clock) Now() raft.Instant { return c.Local(*c.Time) }

// Jitter implements [raft.Clock]. Where all decisions are zero, each node
// still has another jitter, or no election would ever be won.
func (c *Clock) Jitter(limit raft.Duration) raft.Duration {
	most := uint64(limit)
	return raft.Duration((c.Decisions.Draw(most) + most/16*c.JitterOffset) % most)
}

// CountsSuspendedTime implements [raft.Clock].
func (c *Clock) CountsSuspendedTime() bool { return !c.Unfit }

// Local is what the clock shows at a true time, not before the present piece.
func (c *Clock) Local(truth uint64) raft.Instant {
	if truth <= c.Since {
		return c.shown
	}
	if c.RatePPM == 0 {
		return c.shown + raft.Instant(truth-c.Since)
	}
	return c.shown + raft.Instant(scale(truth-c.Since, uint64(decisions.Million+c.RatePPM), decisions.Million))
}

// TrueTime returns the earliest true time at which the clock shows an instant, assuming the
// current rate.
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

// scale is a duration times a ratio, rounded down. What is far beyond the end of
// any run stays there.
func scale(duration, numerator, denominator uint64) uint64 {
	high, low := bits.Mul64(min(duration, 1<<60), numerator)
	quotient, _ := bits.Div64(high, low, denominator)
	return quotient
}

// Set has the clock show an instant now, as after a start of the machine.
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

// StopUntil stops the clock until a true time.
func (c *Clock) StopUntil(until uint64) {
	c.Jump(0)
	c.Since = until
}
