package applier

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestARecoveryTakesAUsedDatabaseOnlyWithASnapshot(t *testing.T) {
	for _, key := range []string{"0", strconv.Itoa(recoveryKey)} {
		used := new(ledger.Ledger)
		if err := used.Commit(key, append(emptyHead(), 1)); err != nil {
			t.Fatal(err)
		}
		state := NewState(statemachine.Adapt(used))
		without, with := state.PrepareRecovery(false), state.PrepareRecovery(true)
		if left, _ := used.Record("0"); without == nil || with != nil || !bytes.Equal(left, emptyHead()) {
			t.Errorf("record %s: got %v, %v and %q, want an error, nil and no record of a server", key, without, with, left)
		}
	}
}
