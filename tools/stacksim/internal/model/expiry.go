package model

import (
	"cmp"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// lateMax is how late a key may expire in a healthy cluster. It includes a margin, because Model.HealthyTime is measured by sampling.
const lateMax = 1500 * time.Millisecond

// An expiryTracker remembers earlier ticks, the commands that advance the store's expiry clock, so that the model can compare that
// clock with true time. The tracker is reset whenever no key has a TTL.
type expiryTracker struct {
	lastTick *step // lastTick is the latest tick command, or nil.
	backlog  *step // backlog is the tick since which every tick has left overdue keys undeleted, or nil.
}

// renewal returns the step that last set or renewed a key's TTL.
func (c *cluster) renewal(record stored) *step { return cmp.Or(c.step(record.renewed), c.steps[0]) }

// RenewedAt returns the time at which a key's TTL was last set or renewed.
func (m *Model) RenewedAt(key string) time.Duration {
	return m.present().renewal(m.CurrentState().lookup(key)).at
}

func (c *cluster) checkExpiry(r *Replica, before Store, s *step) {
	if s.command.Kind == Tick {
		c.checkNotEarly(before, s)
		c.checkPace(r, before, s)
		if _, running := s.store.expiring(); len(running) == 0 || running[0].deadline > s.store.clock {
			c.backlog = nil
		} else {
			c.backlog = cmp.Or(c.backlog, s)
		}
		c.lastTick = s
	}
	if !s.store.expires() {
		c.expiryTracker = expiryTracker{}
	}
}

// checkNotEarly checks that, after a tick, no key has used up more of its TTL than the time that has really passed since the key's
// renewal. This check detects a fast expiry clock long before a key actually expires early.
func (c *cluster) checkNotEarly(before Store, s *step) {
	_, running := before.expiring()
	for _, record := range running {
		used, passed := min(record.TTL, record.TTL-(record.deadline-s.command.Clock)), s.at-c.renewal(record).at
		switch {
		case used <= passed:
		case c.renewal(record).at < c.ClockDriftUntil && used <= passed*6/5:
			c.reporter.Exempt(result.FastClock)
		default:
			c.reporter.Fail(result.NeverEarly, "entry %d takes %v of the time of %+v, after only %v", s.index, used, record, passed)
		}
	}
}

// checkPace checks how far a tick advances the expiry clock. Even after a long outage, a tick may use up only a quarter of a key's
// remaining TTL, plus about two seconds. The clock must also keep up with the time for which the cluster was healthy, so that a
// change of leader does not extend TTLs.
func (c *cluster) checkPace(r *Replica, before Store, s *step) {
	_, running := before.expiring()
	if c.lastTick == nil || len(running) == 0 {
		return
	}
	gain, served := s.command.Clock-before.clock, s.served-c.lastTick.served
	const text = "entry %d advances the clock of expiry by %v, after %v of which the cluster served for %v"
	switch left := max(0, running[0].deadline-before.clock); {
	case gain > left/4+2200*time.Millisecond:
		c.reporter.Fail(result.NeverEarly, text, s.index, gain, s.at-c.lastTick.at, served)
	case gain >= served-lateMax || c.lastTick.at < c.ClockDriftUntil && gain >= served*4/5-lateMax:
	case r.Began > c.lastTick.at && served-gain <= time.Minute+lateMax:
		c.reporter.Exempt(result.ExpiryClockRestarted)
	default:
		c.reporter.Fail(result.Expires, text, s.index, gain, s.at-c.lastTick.at, served)
	}
}

// AddHealthyTime records that the cluster has been healthy for a further duration, and checks that no key is overdue for expiry.
func (m *Model) AddHealthyTime(duration time.Duration) {
	m.HealthyTime += duration
	c := m.present()
	waiting, running := c.machine.store.expiring()
	var tickedAt time.Duration
	if c.lastTick != nil {
		tickedAt = c.lastTick.served
	}
	if len(waiting) > 0 && m.HealthyTime-max(tickedAt, c.renewal(waiting[0]).served) > lateMax {
		m.reporter.Fail(result.Expires, "the time of %+v has not begun after %v of service", waiting[0], lateMax)
	}
	if len(running) == 0 {
		return
	}
	left := running[0].deadline - c.machine.store.clock
	if m.HealthyTime-tickedAt > max(0, left)+lateMax {
		m.reporter.Fail(result.Expires, "%+v had %v left, and is there after %v of service", running[0], left, m.HealthyTime-tickedAt)
	}
	if c.backlog != nil && min(-left, m.HealthyTime-c.backlog.served) > time.Second {
		m.reporter.Fail(result.Expires, "%+v is late by %v, behind other keys", running[0], -left)
	}
}
