// Package pace measures how fast disks, state machines and queues work.
//
// A server needs such measurements for two purposes. To limit its backlog under overload, it must predict how long
// queued work will take, which a [Rate] does. To tell an operator what is slow, it must distinguish lasting slowness
// from a single hiccup, which a [Meter] does.
//
// The package does no I/O and reads no clock: callers pass in all times. Its types are not safe for concurrent use.
//
// # Invariants
//
//   - One slow operation among fast ones, as after a pause of the process, does not make a Meter report slowness once
//     that operation has ended.
//   - An operation that never ends does make a Meter report slowness.
package pace

import "time"

// A Rate is a moving average of the time that one item of work takes. The zero Rate predicts that work takes no time.
type Rate struct{ items, seconds float64 }

// Add records that a number of items took the given time. Earlier measurements are first scaled down to at most one
// second and at most a thousand items, so that the average follows recent work.
func (r *Rate) Add(items int, took time.Duration) {
	if excess := max(r.seconds, r.items/1000); excess > 1 {
		r.items, r.seconds = r.items/excess, r.seconds/excess
	}
	r.items, r.seconds = r.items+float64(items), r.seconds+took.Seconds()
}

// TimeFor predicts how long the given number of items will take.
func (r *Rate) TimeFor(items int) time.Duration {
	if r.items == 0 {
		return 0
	}
	return time.Duration(float64(items) * r.seconds / r.items * float64(time.Second))
}

// ItemsIn predicts how many items can be done in the available time. It returns at most limit.
func (r *Rate) ItemsIn(available time.Duration, limit int) int {
	if r.TimeFor(limit) <= available {
		return limit
	}
	return int(available.Seconds() * r.items / r.seconds)
}

// SlowFrom is the duration from which one operation counts as slow, whether it is a disk sync, a round trip, or a turn
// of the main loop that calls the state machine.
const SlowFrom = 80 * time.Millisecond

const (
	// stuckFrom is how long an operation must have been running to be reported before it has ended.
	stuckFrom = time.Second
	// evidence is how many operations it takes to change a meter's verdict.
	evidence = 3
)

// A Meter tells whether something that does one operation at a time, such as a disk, is slow.
//
// It keeps a score from 0 to 3, which each slow operation raises and each fast operation lowers. The verdict becomes
// "slow" when the score reaches 3, and stays so until the score is back at 0. The verdict therefore does not flap.
type Meter struct {
	// Memory is how long the score and the verdict last after the last slow operation. The caller sets it before use.
	Memory time.Duration

	// begun is when the running operation began, or zero if none is running.
	begun time.Time
	score int // The score ranges from 0 to evidence.
	slow  bool
	// took is the duration of the last slow operation, and tookAt is when that operation ended.
	took   time.Duration
	tookAt time.Time
	// takenAt is the end of the last finished operation that TakeSlow has returned.
	takenAt time.Time
}

// Begin notes that an operation starts at now. It does nothing if an operation is already running.
func (m *Meter) Begin(now time.Time) {
	if m.begun.IsZero() {
		m.begun = now
	}
}

// Idle notes that no operation is running. Unlike [Meter.End], it measures nothing.
func (m *Meter) Idle() { m.begun = time.Time{} }

// End notes that the running operation has ended at now, and records its duration.
func (m *Meter) End(now time.Time) {
	m.Add(now, m.Waited(now))
	m.Idle()
}

// Add records an operation that ended at now, and whose duration the caller has measured.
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

// Waited returns how long the running operation has taken so far, or 0 if none is running.
func (m *Meter) Waited(now time.Time) time.Duration {
	if m.begun.IsZero() {
		return 0
	}
	return now.Sub(m.begun)
}

// Slowness returns the duration of the last slow operation if the verdict is "slow", and otherwise 0. Whatever the
// verdict, an operation that has been running for a second or more counts too, and the longer duration is returned.
func (m *Meter) Slowness(now time.Time) (takes time.Duration) {
	if m.slow && now.Sub(m.tookAt) <= m.Memory {
		takes = m.took
	}
	if waited := m.Waited(now); waited >= stuckFrom {
		takes = max(takes, waited)
	}
	return takes
}

// TakeSlow returns when the last slow operation began and ended, unless an earlier call has returned that finished
// operation. Otherwise, if the running operation is slow already, it returns that operation's start and now. Otherwise
// it returns two zero times.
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
