package kv_test

import (
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A taggedStore has a byte of state beside the store.
type taggedStore struct {
	*kv.Store
	tag byte
}

func (s *taggedStore) SnapshotBytes() int { return 1 + s.Store.SnapshotBytes() }

func (s *taggedStore) Save(into []byte) int {
	into[0] = s.tag
	return 1 + s.Store.Save(into[1:])
}

func TestAMachineThatEmbedsAStoreIsFrozenWithItsOwnState(t *testing.T) {
	machine := &taggedStore{kv.New(1), 7}
	saved := make([]byte, machine.SnapshotBytes())
	if count := statemachine.Freeze(machine).Save(saved); count != len(saved) || saved[0] != 7 {
		t.Errorf("%d of %d bytes were saved: %x", count, len(saved), saved)
	}
}
