package etcd

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
)

var update = flag.Bool("update", false, "write what the scenarios come to into contract/results")

func TestEtcdRaftKeepsTheContract(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			results := contract.Run(t, Runner{Seed: seed})
			if seed != 1 {
				return
			}
			file := filepath.Join("..", "..", "contract", "results", "etcd-raft.txt")
			if err := resultfile.Compare(results, file, *update); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTheVersionIsTheOneThatIsLinked(t *testing.T) {
	module, err := os.ReadFile(filepath.Join("..", "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(module), "go.etcd.io/raft/v3 "+version+"\n") {
		t.Errorf("go.mod requires another version of go.etcd.io/raft/v3 than %s", version)
	}
}
