package sim

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/scenarios"
)

var (
	update        = flag.Bool("update", false, "write the results of the contract's scenarios to contract/results")
	contractSeeds = flag.Uint64("contract.seeds", 0, "how many seeds each scenario runs with (default 1, with -tags=slow 5)")
	contractBlind = flag.Bool("contract.blind", false,
		"run the contract's scenarios without the simulator's invariant checks")
)

func TestTheContractHolds(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes a while: go test without -short")
	}
	for _, store := range []options.StoreKind{options.BlockStore, options.QueueStore, options.LogStore, options.FlashStore} {
		for seed := uint64(1); seed <= cmp.Or(*contractSeeds, slow.Pick[uint64](1, 5)); seed++ {
			t.Run(fmt.Sprintf("%v/seed %d", store, seed), func(t *testing.T) {
				results := contract.Run(t, scenarios.Runner{Store: store, Seed: seed, Blind: *contractBlind})
				if seed == 1 {
					file := filepath.Join("..", "contract", "results", "sim-"+store.String()+".txt")
					if err := resultfile.Compare(results, file, *update); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
}
