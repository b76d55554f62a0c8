package faults

import (
	"maps"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

func TestDrawnFaultKindsMatchInjectableKinds(t *testing.T) {
	drawn, lasting := map[plan.Kind]bool{}, map[plan.Kind]bool{}
	for seed := range uint64(1000) {
		for _, f := range append(plan.Draw(seed).Faults, plan.DrawDiagnosis(seed).Faults...) {
			drawn[f.Kind] = true
			for _, h := range f.Hardships {
				lasting[h.Kind] = true
			}
		}
	}
	if got, want := slices.Sorted(maps.Keys(drawn)), slices.Sorted(maps.Keys(kinds)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := slices.Sorted(maps.Keys(lasting)), slices.Sorted(maps.Keys(hardships)); !slices.Equal(got, want) {
		t.Errorf("got the hardships %v, want %v", got, want)
	}
}
