package kv

import (
	"bytes"
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

func TestAnItemThatHasChangedInMemoryIsNotSaved(t *testing.T) {
	store := New(1)
	command, _ := Put("key", []byte("value"))
	store.Apply(1, command)
	item, _ := store.View().Get("key")
	item.Value[0] ^= 1
	var saved bytes.Buffer
	if _, err := store.View().WriteTo(&saved); !errors.Is(err, errChangedInMemory) {
		t.Errorf("WriteTo returns %v", err)
	}
	if New(1).Load(saved.Bytes()) == statemachine.Intact {
		t.Error("what was written passes for a snapshot")
	}
	if size := store.SnapshotBytes(); store.Save(make([]byte, size)) == size {
		t.Error("Save reports a whole snapshot")
	}
}
