package store

import (
	"testing"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestAWaiterGetsItsTurnWhenASnapshotHasFreedTheLock(t *testing.T) {
	queues := lockQueues{byKey: map[string]*lockQueue{}}
	waiter := queues.join("lock", true, false)
	queues.loaded(kv.New(1).View())
	if got := len(waiter.turn); got != 1 {
		t.Errorf("got %d turns, want 1", got)
	}
}
