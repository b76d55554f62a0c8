package simulation

import (
	"context"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

func TestStateCoverageCountsEachStateOnce(t *testing.T) {
	var s StateCoverage
	for range 2 {
		for state := range uint64(10_000) {
			s.put(runhash.Mix(state, 1))
		}
	}
	if s.States() != 10_000 || s.Full() {
		t.Errorf("%d states of 10,000, full: %v", s.States(), s.Full())
	}
}

func TestStateCoverageReportsWhenItIsFull(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it takes 128 MiB: go test without -short")
	}
	var s StateCoverage
	for state := uint64(0); state < statesMax && !s.Full(); state++ {
		s.put(runhash.Mix(state, 1))
	}
	if !s.Full() || s.States() != statesMax*3/4 {
		t.Errorf("%d states, full: %v", s.States(), s.Full())
	}
}

func TestAnAbstractStateDoesNotDependOnNamesOrNumbers(t *testing.T) {
	sim, leader, follower := steady(t)
	before := sim.abstractStateHash()
	sim.Servers[0], sim.Servers[2] = sim.Servers[2], sim.Servers[0]
	for _, s := range sim.Servers[:sim.Count] {
		s.LastState.Commit += 5
		s.LastState.Last += 5
	}
	if sim.abstractStateHash() != before {
		t.Error("servers that change places, or longer logs, make another state")
	}
	follower.LastState.Last = leader.LastState.Last - 1
	if sim.abstractStateHash() == before {
		t.Error("a follower that falls behind makes no other state")
	}
}

func TestTheStateCoverageOfASweepIsReproducible(t *testing.T) {
	var surveys [2]StateCoverage
	for i := range surveys {
		expand := func(seed uint64) options.Options {
			o := options.FromSeed(seed, 0)
			o.CollectStates = true
			return o
		}
		Sweep(context.Background(), 1, 20, expand, func(r *Result) bool {
			surveys[i].Add(r)
			return true
		})
	}
	if surveys[0].States() != surveys[1].States() || surveys[0].States() < 1000 {
		t.Errorf("%d states, then %d", surveys[0].States(), surveys[1].States())
	}
}
