// Package expiry decides when a leader advances the clock by which keys expire, and how far. It does no I/O.
//
// # Invariants
//
//   - Between any two ticks, also of different leaders, the clock gains no more than the time that has truly passed.
//     That holds while no server's own clock runs faster than allowed.
//   - An election or an outage uses up only a part of the time that any key has left, and gives none back.
//   - Without keys that expire there are no ticks. A key with a day to live takes fewer than a hundred.
//
// For example, a key has 80 s left, so the next tick is due in 10 s. If the leader fails after 3 s, and another is
// elected a second later, that one counts 4 s. If the election takes an hour, it counts 10 s.
package expiry

import (
	"math"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

const (
	// gathering is the shortest pause between ticks, unless the last one has left work. So a key is late by two of them.
	gathering = 100 * time.Millisecond
	// share is the part of the time up to the next deadline that may pass without a tick.
	share = 8
	// lateness is by how much a tick may be late until the time no longer counts: holders could not renew meanwhile.
	lateness = time.Second
)

// Facts describe the store after an entry.
type Facts struct {
	Applied  raft.Index
	Clock    time.Duration
	TickedAt raft.Instant  // when this server has applied the last tick, or loaded it
	Deadline time.Duration // the earliest, or 0
	Waiting  raft.Index    // the earliest entry of a key whose time has not started, or 0
}

// A Tick is what a leader proposes.
type Tick struct {
	Clock time.Duration
	Seen  raft.Index
}

// A Keeper keeps the clock for one term. The instants that it gets were read after the facts.
type Keeper struct {
	errorPPM time.Duration
	last     Tick
	at       raft.Instant
	failing  bool // the last tick is not known to be applied
}

// NewKeeper continues the clock of earlier terms, all of whose entries are applied.
func NewKeeper(f Facts, now raft.Instant, clockErrorPPM uint32) *Keeper {
	k := &Keeper{errorPPM: time.Duration(clockErrorPPM), at: f.TickedAt}
	k.last.Clock = f.Clock + min(k.elapsed(now), max(0, f.Deadline-f.Clock)/share)
	k.at = now
	return k
}

// elapsed returns how much time has certainly passed since the last tick.
func (k *Keeper) elapsed(now raft.Instant) time.Duration {
	const million = 1_000_000
	measured := time.Duration(now - k.at)
	return max(0, measured-(measured/million+1)*k.errorPPM) //nolint:durationcheck // The second is a factor.
}

// Next returns a tick to propose now, or else how long to wait for a change of the facts.
func (k *Keeper) Next(f Facts, now raft.Instant) (Tick, time.Duration) {
	left := max(0, f.Deadline-k.last.Clock)
	quiet := max(gathering, min(left, time.Second), left/share)
	pause := quiet
	switch {
	case f.Deadline == 0 && f.Waiting == 0:
		return Tick{}, math.MaxInt64
	case k.failing:
		return Tick{Clock: k.last.Clock + min(k.elapsed(now), gathering), Seen: max(1, f.Applied)}, 0
	case k.last.Seen == 0, f.Deadline != 0 && left == 0, f.Waiting != 0 && f.Waiting <= k.last.Seen:
		pause = 0
	case f.Waiting != 0:
		pause = gathering
	}
	if wait := pause - k.elapsed(now); wait > 0 {
		return Tick{}, wait + time.Millisecond
	}
	return Tick{Clock: k.last.Clock + min(k.elapsed(now), quiet+lateness), Seen: max(1, f.Applied)}, 0
}

// Proposed takes in the outcome of a tick of some instant. The time before a failure counts, and the time from one
// failure to the next does not: holders could not renew either.
func (k *Keeper) Proposed(t Tick, at raft.Instant, applied bool) {
	if applied || !k.failing {
		k.last = t
	}
	k.at, k.failing = at, !applied
}
