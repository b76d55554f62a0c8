package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

func TestLeasesHoldWhileFollowersRestartWithShorterTimeouts(t *testing.T) {
	o := calmOptions()
	o.Spec = true
	o.LeaseReads = true
	o.Reads = 900_000
	o.ShorterTimeouts = 1
	restarts := uint64(0)
	for seed := range uint64(20) {
		r := Run(seed, o)
		if r.Failure != nil {
			t.Errorf("seed %d: got %s: %s, want no failure", seed, r.Failure.Rule, r.Failure.What)
		}
		restarts += r.rare[coverage.EarlierLeaseHonored]
	}
	if restarts == 0 {
		t.Error("got no restart with a shorter timeout, want some")
	}
}
