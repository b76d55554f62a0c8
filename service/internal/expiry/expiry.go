// Package expiry decides when a leader advances the clock by which keys expire, and how far. It does no I/O.
//
// # Invariants
//
//   - Between any two ticks, also of different leaders, the clock gains no more than the time that has truly passed.
//     That holds while no server's own clock runs faster than allowed.
//   - An election or an outage uses up only a part of the time that any key has left, and gives none back.
//   - Without keys that expire there are no ticks. A distant deadline takes one a minute.
//   - While ticks leave work undone, each round has more of them, until they outpace the writers.
//
// For example, a key has 80 s left, so the next tick is due in 10 s. If the leader fails after 3 s, and another is
// elected a second later, that one counts 4 s. If the election takes an hour, it counts 10 s.
package expiry

import (
	"math"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

const (
	// gathering is the shortest pause between ticks, unless the last tick has left work undone. So a key may expire two
	// such pauses late.
	gathering = 100 * time.Millisecond
	// share divides the time up to the next deadline: 1/share of that time may pass without a tick.
	share = 8
	// lateness is how late a tick may be before further time stops counting, because the holders of keys could not
	// renew them during such a delay.
	lateness = time.Second
	// pauseMax is the longest pause between ticks. It bounds the time that is lost when a leader has started after the
	// last tick, and so can't count the time since that tick.
	pauseMax = time.Minute

	// A round has up to gentleTicks ticks, so that writers and watchers keep up with it. It grows to ticksMax if the
	// deletions would otherwise not outpace the writers.
	gentleTicks = 64
	ticksMax    = 1 << 14
)

// Facts describe the store after an entry.
type Facts struct {
	Applied  raft.Index
	Clock    time.Duration
	TickedAt raft.Instant  // TickedAt is when this server applied the last tick, or loaded it.
	Deadline time.Duration // Deadline is the earliest deadline of any key, or 0.
	Waiting  raft.Index    // Waiting is the earliest entry of a key whose TTL has not started, or 0.
	Keys     int           // Keys is the number of keys that have a TTL.
}

// Left returns about how much time remains until a deadline.
func (f Facts) Left(deadline time.Duration, now raft.Instant) time.Duration {
	return max(0, deadline-f.Clock-min(time.Duration(now-f.TickedAt), f.quiet(f.Clock)+lateness))
}

// quiet returns the longest pause after a tick.
func (f Facts) quiet(clock time.Duration) time.Duration {
	left := max(0, f.Deadline-clock)
	return max(gathering, min(left, time.Second), min(left/share, pauseMax))
}

// A Tick is what a leader proposes.
type Tick struct {
	Clock time.Duration
	Seen  raft.Index
	Count int // Count is how many copies are proposed at once, since one tick does limited work.
}

// A Keeper decides on the ticks of a leader for one term. Each instant that is passed to it must have been read after
// the facts that are passed with it.
type Keeper struct {
	errorPPM time.Duration
	last     Tick
	at       raft.Instant
	failing  bool // the last tick is not known to be applied
	hurried  bool
	keys     int // keys is Facts.Keys as it was before the last tick.
	// inherited is when the term began, if deadlines were running by then.
	inherited *raft.Instant
}

// NewKeeper continues the clock of earlier terms, all of whose entries are applied.
func NewKeeper(f Facts, now raft.Instant, clockErrorPPM uint32) *Keeper {
	k := &Keeper{errorPPM: time.Duration(clockErrorPPM), at: f.TickedAt}
	k.last.Clock = f.Clock + min(k.elapsed(now), max(0, f.Deadline-f.Clock)/share)
	k.at = now
	if f.Deadline != 0 {
		k.inherited = &now
	}
	return k
}

// elapsed returns how much time has certainly passed since the last tick.
func (k *Keeper) elapsed(now raft.Instant) time.Duration {
	const million = 1_000_000
	measured := time.Duration(now - k.at)
	return max(0, measured-(measured/million+1)*k.errorPPM) //nolint:durationcheck // The second is a factor.
}

// Hurry makes the next tick due, because the term is about to end.
func (k *Keeper) Hurry() { k.hurried = true }

// Next returns a tick to propose now, or else how long to wait for a change of the facts.
func (k *Keeper) Next(f Facts, now raft.Instant) (Tick, time.Duration) {
	quiet := f.quiet(k.last.Clock)
	pause, isBehind := quiet, f.Deadline != 0 && f.Deadline <= k.last.Clock || f.Waiting != 0 && f.Waiting <= k.last.Seen
	switch {
	case f.Deadline == 0 && f.Waiting == 0:
		return Tick{}, math.MaxInt64
	case k.failing:
		return Tick{Clock: k.last.Clock + min(k.elapsed(now), gathering), Seen: max(1, f.Applied), Count: 1}, 0
	case k.last.Seen == 0 || isBehind || k.hurried:
		pause = 0
	case f.Waiting != 0:
		pause = gathering
	case k.inherited != nil: // Servers that crash again and again must still count most of their time.
		pause = min(quiet, max(time.Second, time.Duration(k.at-*k.inherited)/2))
	}
	if wait := pause - k.elapsed(now); wait > 0 {
		return Tick{}, wait + time.Millisecond
	}
	tick := Tick{Clock: k.last.Clock + min(k.elapsed(now), quiet+lateness), Seen: max(1, f.Applied), Count: 1}
	if isBehind {
		tick.Count = k.countWhenBehind(f)
	} else if pause == gathering { // A steady load needs about as many ticks as the last round had.
		tick.Count = max(1, k.last.Count/2)
	}
	k.keys = f.Keys
	return tick, 0
}

// countWhenBehind returns the number of ticks for a round that follows unfinished work. The number doubles, unless it
// has reached gentleTicks and the ticks delete keys twice as fast as writers add them.
func (k *Keeper) countWhenBehind(f Facts) int {
	before := k.last.Count
	if before >= gentleTicks && k.keys-f.Keys >= before*protocol.DeletionsPerTick/2 {
		return max(gentleTicks, before*3/4)
	}
	return min(max(1, 2*before), ticksMax)
}

// Proposed records how many copies of the tick that was computed at the instant at were applied. None means a failure.
// The time before a first failure counts towards expiry, but the time from one failure to the next does not, because
// the holders of keys could not renew them either.
func (k *Keeper) Proposed(t Tick, at raft.Instant, applied int) {
	t.Count = applied
	if applied > 0 || !k.failing {
		k.last = t
	}
	k.at, k.failing, k.hurried = at, applied == 0, false
}
