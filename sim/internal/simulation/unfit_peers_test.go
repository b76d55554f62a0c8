package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

func TestLeadersWithHungDisksPassOverUnfitPeers(t *testing.T) {
	handovers := uint64(0)
	for seed := range uint64(200) {
		o := options.FromSeed(seed, 0)
		if o.UnfitPeers == 0 {
			continue
		}
		o.Spec = true
		r := Run(seed, o)
		if r.Failure != nil {
			t.Errorf("seed %d: got %s: %s, want no failure", seed, r.Failure.Rule, r.Failure.What)
		}
		handovers += r.rare[coverage.UnfitVoterPassedOver]
	}
	if handovers == 0 {
		t.Error("got no handover while a peer was unfit, want some")
	}
}
