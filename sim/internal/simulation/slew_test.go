package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// slewedOptions returns options that cut off the leader and slow its clock, while the voters' clocks run fast.
func slewedOptions(slewPPM, toldPPM uint32) options.Options {
	o := calmOptions()
	o.ClockSlewPPM = slewPPM
	o.ClockErrorPPM = toldPPM
	o.ClockDrifts = 1
	// With a short heartbeat interval, elections begin soon after a lease ends.
	o.Heartbeat = o.ElectionTimeout / 20
	o.DelayMin = o.DelayMin / 10
	o.DelayMax = o.DelayMax / 10
	o.Clients = 24
	o.Sessions = 16
	o.ClientEvery = o.ClientEvery / 5
	o.RequestTimeout = o.RequestTimeout / 4
	o.Reads = 300_000
	o.ReadAtDeposedLeader = decisions.Million
	return o
}

// firstBrokenRule runs 100 seeds, and returns the name of the first violated invariant, or an empty string.
func firstBrokenRule(t *testing.T, o *options.Options) string {
	t.Helper()
	for seed := uint64(1); seed <= 100; seed++ {
		if failure := Run(seed, *o).Failure; failure != nil {
			t.Logf("slewed by %d ppm, told %d: seed %d: %s", o.ClockSlewPPM, o.ClockErrorPPM, seed, failure.What)
			return failure.Rule
		}
	}
	return ""
}

func TestLeasesHoldUnderSlewingOnlyIfItIsAllowedFor(t *testing.T) {
	slow.Test(t)
	skipShort(t)
	const quartzPPM = 500
	for by, slewPPM := range map[string]uint32{"chrony": 83_333, "the tick": 100_000, "all means": platform.MaxSlewPPM} {
		unaware := slewedOptions(slewPPM, quartzPPM)
		unaware.BlackBoxOnly = true
		if rule := firstBrokenRule(t, &unaware); rule != "real-time" && rule != "read-safety" {
			t.Errorf("slewing by %s that nodes don't allow for breaks %q, want a stale read", by, rule)
		}
		aware := slewedOptions(quartzPPM+slewPPM, quartzPPM+platform.MaxSlewPPM)
		if rule := firstBrokenRule(t, &aware); rule != "" {
			t.Errorf("slewing by %s breaks %s", by, rule)
		}
	}
}
