package simulation

import (
	"context"
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/options"
)

// Ordinary seeds delay most messages by at most a tenth of an election timeout. In this test, a typical round trip
// takes between a quarter of an election timeout and a whole election timeout.
func TestAllRulesHoldWhenEveryMessageTakesLong(t *testing.T) {
	skipShort(t)
	slow := func(seed uint64) options.Options {
		o := options.FromSeed(seed, 0)
		o.DelayMax = o.ElectionTimeout >> (seed % 3)
		return o
	}
	if sum := Sweep(context.Background(), 1, 150, slow, nil); sum.First != nil {
		t.Errorf("%d seeds fail, the first is %d: %v", sum.Failed, sum.First.Seed, sum.First.Failure)
	}
}
