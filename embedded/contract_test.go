package embedded_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
	"github.com/driftless-raft/driftless/raft"
)

var (
	update        = flag.Bool("update", false, "write what the contract's scenarios come to into contract/results")
	contractSeeds = flag.Uint64("contract.seeds", 3, "how many seeds each of the contract's scenarios is performed with")
)

// A runner starts boards on the host.
type runner struct {
	seed  uint64
	flash bool // they keep their logs in flashes, and tell old copies of those

	boards map[int]*board // with flashes, of the cluster that was started last
}

// Name implements [contract.Runner].
func (r runner) Name() string {
	if r.flash {
		return "embedded, flash"
	}
	return "embedded, blocks"
}

// CopyDisk implements [contract.DiskCopier].
func (r runner) CopyDisk(_ contract.Cluster, server int) (func() error, error) {
	b := r.boards[server]
	image := b.flash.Clone(noFaults{})
	return func() error {
		b.flash = image
		return nil
	}, nil
}

// Version implements [contract.Runner].
func (runner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (r runner) Lacks(c contract.Capability) string {
	if c == contract.OldDisks && !r.flash {
		return "the store is in memory, which cannot be copied"
	}
	return lockstep.Lacks(c)
}

// Start implements [contract.Runner].
func (r runner) Start(setup contract.Setup) (contract.Cluster, error) {
	c := lockstep.New(setup.Servers, r.seed, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		b := newBoard(c, number, seed)
		if r.flash {
			b.flash = newFlash()
			r.boards[number] = b
		}
		return b
	})
	return c, c.Found(setup.Founders)
}

func TestTheContractHolds(t *testing.T) {
	for seed := uint64(1); seed <= *contractSeeds; seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			results := contract.Run(t, runner{seed: seed})
			if seed != 1 {
				return
			}
			file := filepath.Join("..", "contract", "results", "embedded-blocks.txt")
			if err := resultfile.Compare(results, file, *update); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTheContractHoldsForBoardsWithFlashes(t *testing.T) {
	results := contract.Run(t, runner{seed: 1, flash: true, boards: map[int]*board{}})
	file := filepath.Join("..", "contract", "results", "embedded-flash.txt")
	if err := resultfile.Compare(results, file, *update); err != nil {
		t.Error(err)
	}
}
