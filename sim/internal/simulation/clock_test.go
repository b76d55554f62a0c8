package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/clock"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// perturbClock changes a clock in some way and lets a little time pass.
func perturbClock(c *clock.Clock, now *uint64, t *decisions.Source) {
	switch t.Draw(4) {
	case 0:
		c.SetRate(int64(t.Draw(1_000_000)) - 500_000)
	case 1:
		c.Jump(t.Draw(1 << 30))
	case 2:
		c.StopUntil(*now + t.Draw(1<<30))
	}
	*now += t.Draw(1 << 20)
}

func TestAClockNeverGoesBack(t *testing.T) {
	tape, now := decisions.Random(1), uint64(1)
	c := clock.Clock{Time: &now, Decisions: &tape}
	before := c.Now()
	for range 100_000 {
		perturbClock(&c, &now, &tape)
		if after := c.Now(); after < before {
			t.Fatalf("it showed %d, and then %d", before, after)
		}
		before = c.Now()
	}
}

func TestAClockShowsAnInstantNotBeforeTheTimeThatWasWorkedOut(t *testing.T) {
	tape, now := decisions.Random(2), uint64(1)
	c := clock.Clock{Time: &now, Decisions: &tape}
	for range 100_000 {
		perturbClock(&c, &now, &tape)
		shown := c.Now() + 1 + raft.Instant(tape.Draw(1<<40))
		at := c.TrueTime(shown)
		if c.Local(at) < shown || c.Local(at-1) >= shown {
			t.Fatalf("at %d it shows %d, a nanosecond earlier %d; asked was %d", at, c.Local(at), c.Local(at-1), shown)
		}
	}
}

func TestTheRatesOfTwoClocksDifferByNoMoreThanTheNodesAreTold(t *testing.T) {
	skipShort(t)
	var w Simulation
	for seed := uint64(1); seed <= 50; seed++ {
		options := options.FromSeed(seed, 0)
		if !options.ClocksWithinBound() {
			continue
		}
		w.Run(seed, &options, decisions.Random(seed))
		for i := range w.Count {
			if rate := w.Servers[i].Clock.RatePPM; rate < -int64(options.ClockErrorPPM) || rate > int64(options.ClockErrorPPM) {
				t.Errorf("seed %d: server %d's clock errs by %d parts per million", seed, i+1, rate)
			}
		}
	}
}

// §6.4.1: a lease is worth what the clocks are. Were no lease ever broken by clocks
// that err more than the nodes are told, the ones that hold would prove nothing.
func TestLeasesBreakWhereClocksErrMoreThanTheNodesAreTold(t *testing.T) {
	skipShort(t)
	broken := uint64(0)
	for seed := uint64(1); seed <= 60; seed++ {
		options := options.FromSeed(seed, 3)
		options.LeaseReads, options.ClocksStopInPause = true, 0
		options.ClockExcessPPM, options.ClockJumps, options.ReadAtDeposedLeader = 300_000, 30, decisions.Million
		result := Run(seed, options)
		if result.Failure != nil {
			t.Errorf("seed %d breaks %s: %s", seed, result.Failure.Rule, result.Failure.What)
		}
		broken += result.Coverage[coverage.BrokenLeases]
	}
	if broken == 0 {
		t.Error("no lease was broken in 60 seeds")
	}
}
