package sim_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

func TestATraceNamesTheServerThatLosesItsDisk(t *testing.T) {
	restarts := 0
	for seed := uint64(1); seed <= 10; seed++ {
		options := sim.OptionsFromSeed(seed, 0)
		options.Wipes = 1000
		wiped := map[uint32]bool{}
		sim.Trace(seed, options, func(e *trace.Event) {
			switch {
			case e.Kind == trace.Fault && strings.HasPrefix(e.Text, "loses its disk"):
				wiped[e.Server] = true
			case e.Kind == trace.Start && wiped[e.Server]:
				restarts++
				wiped[e.Server] = false
				if e.State.Term != 0 || e.State.Last != 0 {
					t.Errorf("seed %d: got server %d with %+v after it lost its disk, want it empty", seed, e.Server, e.State)
				}
			}
		})
	}
	if restarts == 0 {
		t.Error("got no restart of a server that has lost its disk, want some")
	}
}
