package world

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

const (
	// existingKey holds the data that predates the cluster. No caller changes this key, so its value shows whose copy a server has.
	existingKey = "existing"
	// existingBytes is the size of the existing data. It is large enough that a server doesn't take the data for an empty database,
	// and that a snapshot of the data is sent in several chunks if the plan uses the smallest chunk size.
	existingBytes = 8 << 10
)

// existingData returns the data that the application had on this machine before the cluster was created.
func (m *Machine) existingData() *kv.Store {
	row := "row"
	if c := &m.world.Plan.Cluster; c.ExistingData == plan.UnequalCopies && (!c.FirstCopyDiffers || m == m.world.Machines[0]) {
		row = m.Name
	}
	return dataWith(row)
}

// dataAtStart returns the data that the application loads into an in-memory state machine at startup. That data no longer matters
// once the server has stored a snapshot, so some plans then load different data.
func (m *Machine) dataAtStart() *kv.Store {
	if m.world.Plan.Cluster.ExistingData == plan.UnequalCopies && m.promised.snapshot > 0 {
		return dataWith("later")
	}
	return m.existingData()
}

func dataWith(row string) *kv.Store {
	existing := kv.New(1)
	existing.Apply(1, Must(kv.Put(existingKey, []byte(row+strings.Repeat(".", existingBytes)))))
	return existing
}

// CopyExistingData writes the existing data to the disk of each initial member or, with plan.OneCopy, of the first member only.
// Members that join later or lose their disk start empty.
func (w *World) CopyExistingData() {
	w.Model.SetInitialState(PageOf(w.Machines[0].existingData().View()))
	for i, m := range w.Machines[:w.Plan.Cluster.Servers] {
		if i > 0 && w.Plan.Cluster.ExistingData == plan.OneCopy {
			break
		}
		disk := memfs.New(0)
		copied := durableMachine{customMachine: &customMachine{store: m.existingData(), host: m}, files: disk.Mount()}
		Must(0, errors.Join(copied.files.MkdirAll(databaseFolder, 0o700), copied.write()))
		m.Disk.RollBack(disk.Copy())
	}
}

// copyIn returns the value of existingKey, which identifies a copy of the existing data, or "" if the page lacks that key.
func copyIn(keys model.Page) string {
	at := slices.IndexFunc(keys.Items, func(item model.Item) bool { return item.Key == existingKey })
	if at < 0 {
		return ""
	}
	return keys.Items[at].Value
}

// ready calls Service.Ready, and then checks that the server has the copy of the existing data with which the cluster began, because
// an application may read its state machine directly as soon as Ready returns.
func (p *Process) ready(ctx context.Context) error {
	err := p.Service.Ready(ctx)
	w := p.machine.world
	if err != nil || !p.alive() || p.StateMachine.Machine == nil {
		return err
	}
	held := copyIn(*p.StateMachine.Keys(true))
	w.Evaluate(result.ReplicasEqual)
	chosen := copyIn(w.Model.CurrentState().Read(model.Range{}))
	if held != chosen {
		w.Fail(result.ReplicasEqual, "%s is ready with the copy %q, while the cluster has %q", p.machine.Name, held, chosen)
	}
	return nil
}

// hasExistingData reports whether the machine's disk holds existing data for an in-memory state machine to load at startup.
func (m *Machine) hasExistingData() bool {
	if m.world.Plan.Cluster.ExistingData == plan.NoCopies {
		return false
	}
	diskCopy := memfs.New(0) // Reading from a copy avoids the faults that are injected into the server's disk.
	diskCopy.RollBack(m.Disk.Copy())
	_, err := diskCopy.Mount().Stat(path.Join(databaseFolder, databaseFile))
	return err == nil
}
