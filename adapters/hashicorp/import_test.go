package hashicorp_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/statemachine"
)

// importSnapshot does what docs/embed/hashicorp.md says.
func importSnapshot(folder, id string) (statemachine.Machine, error) {
	store, err := hraft.NewFileSnapshotStore(folder, 1, io.Discard)
	if err != nil {
		return nil, err
	}
	meta, state, err := store.Open(id)
	if err != nil {
		return nil, err
	}
	fsm := newTally()
	return hashicorp.New(hashicorp.Config{FSM: fsm, IndexOffset: meta.Index}), errors.Join(fsm.Restore(state), state.Close())
}

func TestTheManualsImportRefusesAMissingOrChangedSnapshot(t *testing.T) {
	must := (&cluster{t: t}).must
	folder := t.TempDir()
	store, err := hraft.NewFileSnapshotStore(folder, 1, io.Discard)
	must(err)
	sink, err := store.Create(hraft.SnapshotVersionMax, oldIndex, 1, hraft.Configuration{}, 1, nil)
	must(err)
	_, err = io.WriteString(sink, oldSnapshot)
	must(errors.Join(err, sink.Close()))

	machine, err := importSnapshot(folder, sink.ID())
	must(err)
	if got := machine.Apply(1, []byte("word")); string(got) != "101" {
		t.Errorf("the first command after the import got %s, want 101", got)
	}
	if _, err := importSnapshot(t.TempDir(), sink.ID()); err == nil {
		t.Error("a server without the snapshot starts")
	}
	must(os.WriteFile(filepath.Join(folder, "snapshots", sink.ID(), "state.bin"), []byte("{}"), 0o600))
	if _, err := importSnapshot(folder, sink.ID()); err == nil {
		t.Error("a server with another state starts")
	}
}
