package model

import (
	"cmp"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// lateMax is by how much a key may be late in a healthy cluster. The manual says a second, and the time of service is
// sampled.
const lateMax = 1500 * time.Millisecond

// A clockWatch compares the store's clock with true time, while keys expire.
type clockWatch struct {
	ticked  *step // the last tick, or nil
	backlog *step // the first of the last ticks that have all left overdue keys, or nil
}

// renewal returns the step that last gave a key its whole time.
func (c *cluster) renewal(one stored) *step { return cmp.Or(c.step(one.renewed), c.steps[0]) }

// RenewedAt returns when a key has last got its whole time.
func (m *Model) RenewedAt(key string) time.Duration {
	return m.present().renewal(m.Now().lookup(key)).at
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
		c.ticked = s
	}
	if !s.store.expires() {
		c.clockWatch = clockWatch{}
	}
}

// checkNotEarly checks that no key has used up more of its time than has truly passed, long before it would expire.
func (c *cluster) checkNotEarly(before Store, s *step) {
	_, running := before.expiring()
	for _, one := range running {
		used, passed := min(one.TTL, one.TTL-(one.deadline-s.command.Clock)), s.at-c.renewal(one).at
		switch {
		case used <= passed:
		case c.renewal(one).at < c.SlewedUntil && used <= passed*6/5:
			c.judge.Exempt(result.ExpiryHastened)
		default:
			c.judge.Fail(result.NeverEarly, "entry %d takes %v of the time of %+v, after only %v", s.index, used, one, passed)
		}
	}
}

// checkPace checks that an outage uses up only a part of a key's time, and that an election gives it none.
func (c *cluster) checkPace(r *Replica, before Store, s *step) {
	_, running := before.expiring()
	if c.ticked == nil || len(running) == 0 {
		return
	}
	gain, served := s.command.Clock-before.clock, s.served-c.ticked.served
	const text = "entry %d advances the clock of expiry by %v, after %v of which the cluster served for %v"
	switch left := max(0, running[0].deadline-before.clock); {
	case gain > left/4+2200*time.Millisecond:
		c.judge.Fail(result.NeverEarly, text, s.index, gain, s.at-c.ticked.at, served)
	case gain >= served-lateMax || c.ticked.at < c.SlewedUntil && gain >= served*4/5-lateMax:
	case r.Began > c.ticked.at && served-gain <= time.Minute+lateMax:
		c.judge.Exempt(result.ClockRestarted)
	default:
		c.judge.Fail(result.Expires, text, s.index, gain, s.at-c.ticked.at, served)
	}
}

// Serve says that the cluster has served for a while, and checks that no key is late.
func (m *Model) Serve(duration time.Duration) {
	m.Served += duration
	c := m.present()
	waiting, running := c.machine.store.expiring()
	var tickedAt time.Duration
	if c.ticked != nil {
		tickedAt = c.ticked.served
	}
	if len(waiting) > 0 && m.Served-max(tickedAt, c.renewal(waiting[0]).served) > lateMax {
		m.judge.Fail(result.Expires, "the time of %+v has not begun after %v of service", waiting[0], lateMax)
	}
	if len(running) == 0 {
		return
	}
	left := running[0].deadline - c.machine.store.clock
	if m.Served-tickedAt > max(0, left)+lateMax {
		m.judge.Fail(result.Expires, "%+v had %v left, and is there after %v of service", running[0], left, m.Served-tickedAt)
	}
	if c.backlog != nil && min(-left, m.Served-c.backlog.served) > time.Second {
		m.judge.Fail(result.Expires, "%+v is late by %v, behind other keys", running[0], -left)
	}
}
