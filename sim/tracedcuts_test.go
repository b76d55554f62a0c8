package sim_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

func TestATraceShowsWhichLinksAreCut(t *testing.T) {
	seen := map[string]bool{}
	for seed := uint64(1); seed <= 20; seed++ {
		var cut [][2]uint32
		sim.Trace(seed, sim.OptionsFromSeed(seed, 0), func(e *trace.Event) {
			if m := e.Message; e.Kind == trace.Send && !m.Lost && slices.Contains(cut, [2]uint32{m.From, m.To}) {
				t.Fatalf("seed %d, step %d: got %v across the cut links %v, want it lost", seed, e.Step, m, cut)
			}
			if e.Kind != trace.Fault || e.Server != 0 {
				return
			}
			for _, link := range e.Cut {
				if link[0] == link[1] || e.Text == "links heal" && !slices.Contains(cut, link) {
					t.Fatalf("seed %d, step %d: got %q with the cut link %v, want no such link", seed, e.Step, e.Text, link)
				}
			}
			cut, seen[e.Text] = e.Cut, true
		})
	}
	if !seen["links heal"] || !seen["links are cut"] {
		t.Errorf("got the faults %v, want links that are cut and that heal", seen)
	}
}
