package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/workload"
)

// RunCustom runs one seed with a custom workload. Options.Clients is the number of its clients,
// and Options.SnapshotBytes must be enough for its state.
func RunCustom(seed uint64, options options.Options, custom workload.Custom) Result {
	var w Simulation
	options.CheckHistories, options.ScanStores = false, false // there are no registers, and stores are not what is tested
	w.Reset(&options, decisions.Random(seed))
	w.Workload.Custom = custom
	w.Custom = custom.Machine
	custom.Begin(&workload.Run{Workload: &w.Workload})
	return w.finish(seed, &options)
}
