package raft

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

const partsPerMillion = 1_000_000

// trueTime returns the nanoseconds in which a clock advances by a duration, if it runs fast by so many parts per
// million. It is exact, because a lease that is one nanosecond too long is wrong.
func trueTime(d Duration, driftPPM int64) *big.Rat {
	return new(big.Rat).Mul(new(big.Rat).SetUint64(uint64(d)), big.NewRat(partsPerMillion, partsPerMillion+driftPPM))
}

// between returns a number in a range. Both ends and all orders of magnitude are likely.
func between(random *rand.Rand, least, most uint64) uint64 {
	switch random.IntN(8) {
	case 0:
		return least
	case 1:
		return most
	case 2, 3:
		return least + random.Uint64N(most-least+1)
	}
	return least + random.Uint64N(min(most-least, 1<<random.IntN(51))+1)
}

// anyLeaseSettings draws from all timeouts and bounds on drift that a node accepts.
func anyLeaseSettings(t *testing.T, random *rand.Rand) Settings {
	t.Helper()
	s := Settings{MaxMessageBytes: 1, MaxInflightBytes: 1, MaxUncommittedBytes: 1, ChunkBytes: 1, Reserve: 1}
	s.ElectionTimeout = Duration(between(random, 3, 1<<50))
	s.Heartbeat = Duration(between(random, 1, uint64(s.ElectionTimeout/3)))
	s.LeaseReads, s.MaxClockErrorPPM = true, uint32(between(random, 0, partsPerMillion-1))
	if code := s.check(); code != OK {
		t.Fatalf("%+v: %v", s, code)
	}
	return s
}

// This is the one assumption about time in the proof of leases (spec/README.md). The worst case is a heartbeat
// that takes no time to arrive, so that the lease and the promise begin together. A server that restarts at that moment
// has forgotten its promise, and waits for an election timeout instead.
func TestALeaseExpiresBeforeAnyPromiseForItEnds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 10_000 {
		s := anyLeaseSettings(t, random)
		bound := uint64(s.MaxClockErrorPPM)
		leaderPPM := int64(between(random, 0, 2*bound)) - int64(bound)
		voterPPM := int64(bound) - int64(between(random, 0, 2*bound))
		lease := trueTime(s.lease(), leaderPPM)
		for _, wait := range []Duration{s.stickiness(), s.ElectionTimeout} {
			if promise := trueTime(wait, voterPPM); lease.Cmp(promise) > 0 {
				t.Fatalf("with %+v, the lease lasts %s ns at a drift of %d ppm, but a promise only %s ns at %d ppm",
					s, lease.FloatString(3), leaderPPM, promise.FloatString(3), voterPPM)
			}
		}
	}
}

// A lease of length zero would be safe too, so this test checks that the lease is not needlessly short. Dividing first,
// to avoid overflow, may cost a millisecond.
func TestALeaseIsWithinAMillisecondOfTheLongestSafeOne(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 0))
	for range 10_000 {
		s := anyLeaseSettings(t, random)
		bound := int64(s.MaxClockErrorPPM)
		if trueTime(s.lease()+1_000_000, -bound).Cmp(trueTime(s.stickiness(), bound)) <= 0 {
			t.Fatalf("with %+v, the lease of %d ns could be a millisecond longer", s, s.lease())
		}
	}
}
