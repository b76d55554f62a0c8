package history

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestAHistoryForgetsItsIndexesOnlyIfTheLogIsNew(t *testing.T) {
	for isNew, want := range map[bool][2]raft.Index{false: {8, 7}, true: {}} {
		k := openKeeper(t, historyOfServer1+`"count":9,"committed":8,"disputed":7}`)
		k.open(k.identity, new(raft.Configuration), isNew)
		if got := [2]raft.Index{k.guard.State().Committed, k.Disputed()}; got != want {
			t.Errorf("with a new log (%t): got the committed and disputed indexes %v, want %v", isNew, got, want)
		}
	}
}
