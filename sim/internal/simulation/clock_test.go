package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/clock"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// perturbClock may change a clock's rate, make it jump or stop it, and then advances time a little.
func perturbClock(c *clock.Clock, now *uint64, source *decisions.Source) {
	switch source.Draw(4) {
	case 0:
		c.SetRate(int64(source.Draw(1_000_000)) - 500_000)
	case 1:
		c.Jump(source.Draw(1 << 30))
	case 2:
		c.StopUntil(*now + source.Draw(1<<30))
	}
	*now += source.Draw(1 << 20)
}

func TestAClockNeverGoesBack(t *testing.T) {
	source := decisions.Random(1)
	now := uint64(1)
	c := clock.Clock{Time: &now, Decisions: &source}
	before := c.Now()
	for range 100_000 {
		perturbClock(&c, &now, &source)
		if after := c.Now(); after < before {
			t.Fatalf("it showed %d, and then %d", before, after)
		}
		before = c.Now()
	}
}

func TestTrueTimeIsTheEarliestTimeAtWhichAClockShowsAnInstant(t *testing.T) {
	source := decisions.Random(2)
	now := uint64(1)
	c := clock.Clock{Time: &now, Decisions: &source}
	for range 100_000 {
		perturbClock(&c, &now, &source)
		shown := c.Now() + 1 + raft.Instant(source.Draw(1<<40))
		at := c.TrueTime(shown)
		if c.Local(at) < shown || c.Local(at-1) >= shown {
			t.Fatalf("at %d it shows %d, a nanosecond earlier %d; asked was %d", at, c.Local(at), c.Local(at-1), shown)
		}
	}
}

func TestClockDriftStaysWithinTheConfiguredBound(t *testing.T) {
	skipShort(t)
	var sim Simulation
	for seed := uint64(1); seed <= 50; seed++ {
		options := options.FromSeed(seed, 0)
		if !options.ClocksWithinBound() {
			continue
		}
		sim.Run(seed, &options, decisions.Random(seed))
		for i := range sim.Count {
			if rate := sim.Servers[i].Clock.RatePPM; rate < -int64(options.ClockErrorPPM) || rate > int64(options.ClockErrorPPM) {
				t.Errorf("seed %d: server %d's clock errs by %d parts per million", seed, i+1, rate)
			}
		}
	}
}

// A lease is only as reliable as the clocks (§6.4.1). If clocks that drift beyond the bound never broke a lease, the
// runs in which leases hold would prove nothing.
func TestLeasesBreakWhenClocksDriftBeyondTheConfiguredBound(t *testing.T) {
	skipShort(t)
	broken := uint64(0)
	for seed := uint64(1); seed <= 60; seed++ {
		options := options.FromSeed(seed, 3)
		options.LeaseReads = true
		options.ClocksStopInPause = 0
		options.ClockExcessPPM = 300_000
		options.ClockJumps = 30
		options.ReadAtDeposedLeader = decisions.Million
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
