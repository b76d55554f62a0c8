package hashicorp

import (
	"testing"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestAServerFindsTheDatabaseAndTheVersionsOfAnFSM(t *testing.T) {
	fsm := &struct {
		hraft.FSM
		statemachine.Durable
		statemachine.Versioned
	}{}
	if got := hosting.ProgramOf(New(Config{FSM: fsm})); got.Database != fsm || got.Versions != fsm {
		t.Errorf("got %v and %v, want the FSM twice", got.Database, got.Versions)
	}
}
