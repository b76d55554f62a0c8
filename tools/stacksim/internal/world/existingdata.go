package world

import (
	"errors"
	"path"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// existingData returns what the program held on a machine before it was replicated.
func (m *Machine) existingData() *kv.Store {
	row := "row"
	if m.world.Plan.Cluster.UnequalCopies {
		row = "row of " + m.Name
	}
	existing := kv.New(1)
	existing.Apply(1, Must(kv.Put("existing", []byte(row))))
	return existing
}

// copyExistingData puts that on the disk of each first member. A later member, and one whose disk is lost, begins empty.
func (w *World) copyExistingData() {
	w.Model.BeginWith(PageOf(w.Machines[0].existingData().View()))
	w.choosesCopy = w.Plan.Cluster.UnequalCopies
	for i, m := range w.Machines[:w.Plan.Cluster.Servers] {
		if i > 0 && w.Plan.Cluster.StartsAlone {
			break
		}
		disk := memfs.New(0)
		copied := durableMachine{customMachine: &customMachine{store: m.existingData(), host: m}, files: disk.Mount()}
		Must(0, errors.Join(copied.files.MkdirAll(databaseFolder, 0o700), copied.write()))
		m.Disk.RollBack(disk.Copy())
	}
}

// noteApplying has the model begin with the copy of the first server that applies an entry. Any copy may become the
// cluster's, but then all servers must have that one.
func (m *Machine) noteApplying() {
	if w := m.world; w.choosesCopy && w.Model.Generation() == 0 {
		w.choosesCopy = false
		w.Model.BeginWith(PageOf(m.existingData().View()))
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
