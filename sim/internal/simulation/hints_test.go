package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

func TestHintsReachFollowersAndRefineTheSpecification(t *testing.T) {
	for hint, enable := range map[coverage.RareEvent]func(*options.Options){
		coverage.TrueHint: func(o *options.Options) {
			o.Crashes = 1
			o.HintOnCrash = decisions.Million
		},
		coverage.FalseHint: func(o *options.Options) {
			o.FalseHints = 1
			o.StartsWithoutLeases = decisions.Million / 2
		},
	} {
		o := calmOptions()
		count := uint64(0)
		o.Spec = true
		enable(&o)
		for seed := range uint64(5) {
			r := Run(seed, o)
			if r.Failure != nil {
				t.Errorf("seed %d: got %s: %s, want no failure", seed, r.Failure.Rule, r.Failure.What)
			}
			count += r.rare[hint]
		}
		if count == 0 {
			t.Errorf("%s: got none, want some", coverage.RareNames[hint])
		}
	}
}
