package servicetest

import (
	"errors"
	"os"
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

func TestAServerThatIsGivenMembersReplacesItsDisk(t *testing.T) {
	var members []string
	var last *ledger.Ledger
	cluster, c := New(t, func(config *service.Config) {
		if config.Members = members; members != nil {
			if err := os.RemoveAll(config.Server.Directory); err != nil {
				t.Fatal(err)
			}
		}
		last = new(ledger.Ledger)
		config.Machine = statemachine.Adapt(last)
	})
	if _, err := c.Apply(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	for _, s := range cluster.Services {
		members = append(members, s.Address())
	}
	cluster.Restart(1)
	replaced := cluster.Services[1]
	if err := errors.Join(replaced.Ready(t.Context()), replaced.Barrier(t.Context())); err != nil || last.Count() != 1 {
		t.Errorf("got a count of %d and %v, want 1", last.Count(), err)
	}
}
