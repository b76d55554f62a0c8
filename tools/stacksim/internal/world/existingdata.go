package world

import (
	"errors"
	"path"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// existingData returns what the program held before it was replicated.
func existingData() *kv.Store {
	existing := kv.New(1)
	existing.Apply(1, Must(kv.Put("existing", []byte("row"))))
	return existing
}

// copyExistingData puts that on the disk of each first member. A later member, and one whose disk is lost, begins empty.
func (w *World) copyExistingData() {
	w.Model.BeginWith(PageOf(existingData().View()))
	for _, m := range w.Machines[:w.Plan.Cluster.Servers] {
		disk := memfs.New(0)
		copied := durableMachine{customMachine: &customMachine{store: existingData(), host: m}, files: disk.Mount()}
		Must(0, errors.Join(copied.files.MkdirAll(databaseFolder, 0o700), copied.write()))
		m.Disk.RollBack(disk.Copy())
	}
}

// hasExistingData reports whether a machine in memory loads the copy when its program starts.
func (m *Machine) hasExistingData() bool {
	if !m.world.Plan.Cluster.ExistingData {
		return false
	}
	spared := memfs.New(0) // from the faults of the server's disk
	spared.RollBack(m.Disk.Copy())
	_, err := spared.Mount().Stat(path.Join(databaseFolder, databaseFile))
	return err == nil
}
