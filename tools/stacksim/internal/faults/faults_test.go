package faults

import (
	"maps"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

func TestTheKindsThatSeedsDrawAreThoseThatCanBeInjected(t *testing.T) {
	drawn := map[plan.Kind]bool{}
	for seed := range uint64(1000) {
		for _, f := range append(plan.Draw(seed).Faults, plan.DrawDiagnosis(seed).Faults...) {
			drawn[f.Kind] = true
		}
	}
	if got, want := slices.Sorted(maps.Keys(drawn)), slices.Sorted(maps.Keys(kinds)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
