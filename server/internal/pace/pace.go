// Package pace measures how fast disks, state machines and queues work. It does no I/O, and reads no clock.
//
// # Invariants
//
//   - One slow operation among fast ones, as after a pause of the process, makes nothing count as slow once it has ended.
//   - An operation that never ends does count.
package pace

import "time"

// A Rate is the recent time for one item of work. The zero Rate takes no time.
type Rate struct{ items, seconds float64 }

// Add takes in some work. About the last second counts, and at most the last thousand items.
func (r *Rate) Add(items int, took time.Duration) {
	if excess := max(r.seconds, r.items/1000); excess > 1 {
		r.items, r.seconds = r.items/excess, r.seconds/excess
	}
	r.items, r.seconds = r.items+float64(items), r.seconds+took.Seconds()
}

// TimeFor returns how long some items take.
func (r *Rate) TimeFor(items int) time.Duration {
	if r.items == 0 {
		return 0
	}
	return time.Duration(float64(items) * r.seconds / r.items * float64(time.Second))
}

// ItemsIn returns how many items take some time, up to a limit.
func (r *Rate) ItemsIn(available time.Duration, limit int) int {
	if r.TimeFor(limit) <= available {
		return limit
	}
	return int(available.Seconds() * r.items / r.seconds)
}

// SlowFrom is from when a sync, a round trip or a turn of a state machine is slow.
const SlowFrom = 80 * time.Millisecond

const (
	stuckFrom = time.Second // for an operation that has not ended
	evidence  = 3           // operations that it takes to change a verdict
)

// A Meter tells whether something that does one operation at a time is slow.
type Meter struct {
	Memory time.Duration // for how long a verdict lasts without further operations

	begun   time.Time // zero: it is idle
	score   int       // from 0 to evidence
	slow    bool
	took    time.Duration // the last slow operation
	tookAt  time.Time
	takenAt time.Time // of the last one that TakeSlow has returned
}

// Begin notes that an operation is under way, unless one is already.
func (m *Meter) Begin(now time.Time) {
	if m.begun.IsZero() {
		m.begun = now
	}
}

// Idle notes that no operation is under way.
func (m *Meter) Idle() { m.begun = time.Time{} }

// End ends and measures the operation.
func (m *Meter) End(now time.Time) {
	m.Add(now, m.Waited(now))
	m.Idle()
}

// Add takes in how long an operation has taken.
func (m *Meter) Add(now time.Time, took time.Duration) {
	if now.Sub(m.tookAt) > m.Memory {
		m.score, m.slow = 0, false
	}
	if took < SlowFrom {
		m.score = max(m.score-1, 0)
	} else {
		m.score, m.took, m.tookAt = min(m.score+1, evidence), took, now
	}
	m.slow = m.score == evidence || m.slow && m.score > 0
}

// Waited returns for how long the present operation has been under way.
func (m *Meter) Waited(now time.Time) time.Duration {
	if m.begun.IsZero() {
		return 0
	}
	return now.Sub(m.begun)
}

// Slowness returns how long an operation takes if that is slow, and otherwise 0.
func (m *Meter) Slowness(now time.Time) (takes time.Duration) {
	if m.slow && now.Sub(m.tookAt) <= m.Memory {
		takes = m.took
	}
	if waited := m.Waited(now); waited >= stuckFrom {
		takes = max(takes, waited)
	}
	return takes
}

// TakeSlow returns when the last slow operation began and ended, if it is new or still under way. Otherwise both are zero.
func (m *Meter) TakeSlow(now time.Time) (from, to time.Time) {
	switch {
	case m.tookAt.After(m.takenAt):
		m.takenAt = m.tookAt
		return m.tookAt.Add(-m.took), m.tookAt
	case m.Waited(now) >= SlowFrom:
		return m.begun, now
	}
	return from, to
}
