package servicetest

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestARestartedServerOfANewClusterGetsANewMachine(t *testing.T) {
	var last *ledger.Ledger
	cluster, c := New(t, func(config *service.Config) {
		last = new(ledger.Ledger)
		config.Machine = statemachine.Adapt(last)
	})
	if _, err := c.Apply(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	before := last
	cluster.Restart(1)
	if err := cluster.Services[1].Barrier(t.Context()); err != nil || last == before || last.Count() != 1 {
		t.Errorf("got a count of %d and %v, want 1 in a new machine", last.Count(), err)
	}
}
