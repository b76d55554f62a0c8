package world

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
	// existingKey holds the existing data. No caller changes this key, so its value tells whose copy a server has.
	existingKey = "existing"
	// existingBytes is more than a server takes for an empty database, and fills several of the smallest chunks.
	existingBytes = 8 << 10
)

// existingData returns what the program held on a machine before it was replicated.
func (m *Machine) existingData() *kv.Store {
	row := "row"
	if c := &m.world.Plan.Cluster; c.ExistingData == plan.UnequalCopies && (!c.OddCopy || m == m.world.Machines[0]) {
		row = m.Name
	}
	return dataWith(row)
}

// dataAtStart returns the data that a program loads into a state machine in memory. The manual lets that data change once
// the server has saved or loaded a state.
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

// CopyExistingData puts that on the disk of each first member. A later member, and one whose disk is lost, begins empty.
func (w *World) CopyExistingData() {
	w.Model.BeginWith(PageOf(w.Machines[0].existingData().View()))
	w.choosesCopy = w.Plan.Cluster.ExistingData == plan.UnequalCopies
	w.copiedFor = w.Model.Generation()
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

// copyIn returns the label of the copy of the existing data among some keys, or "" if the keys include no copy.
func copyIn(keys model.Page) string {
	at := slices.IndexFunc(keys.Items, func(item model.Item) bool { return item.Key == existingKey })
	if at < 0 {
		return ""
	}
	return keys.Items[at].Value
}

// noteStateInUse has the model begin with the copy of the first server that applies an entry, loads a snapshot or is
// ready. Any member's copy may become the cluster's, but from then on all servers must have that copy.
func (p *Process) noteStateInUse() {
	w := p.machine.world
	if !w.choosesCopy || w.Model.Generation() != w.copiedFor {
		return
	}
	w.choosesCopy = false
	held := copyIn(*p.Program.Keys(true))
	for _, m := range w.Machines {
		keys := PageOf(m.existingData().View())
		if copyIn(keys) == held {
			w.Model.BeginWith(keys)
		}
	}
}

// noteLink records that the process has introduced itself to a peer, if a line of its log says so. Only the server that
// dials does that.
func (p *Process) noteLink(line []byte) {
	_, peer, isLink := bytes.Cut(line, []byte(" msg=linked peer="))
	if !isLink {
		return
	}
	w := p.machine.world
	for _, m := range w.Machines {
		if m.metPeerAt == 0 && bytes.HasPrefix(peer, fmt.Appendf(nil, "%d ", m.ID)) {
			m.metPeerAt = w.Now()
		}
	}
}

// ShowsUncomparedCopy reports whether a stale read shows the copy of a member that had met no peer
// when the read began. Such a member can't know that the copies differ.
func (w *World) ShowsUncomparedCopy(r *model.Request) bool {
	if w.Plan.Cluster.ExistingData != plan.UnequalCopies || r.Command != nil || r.Staleness != model.AnyAge {
		return false
	}
	return slices.ContainsFunc(w.Machines, func(m *Machine) bool {
		isUninformed := m.metPeerAt == 0 || m.metPeerAt >= r.Began
		return isUninformed && r.Page.Revision == 1 && copyIn(r.Page) == copyIn(PageOf(m.existingData().View()))
	})
}

// ready is Service.Ready. A program that reads its state machine afterwards must not find a copy of the existing data
// that the cluster is going to discard.
func (p *Process) ready(ctx context.Context) error {
	err := p.Service.Ready(ctx)
	w := p.machine.world
	if err != nil || !p.alive() || p.Program.Machine == nil {
		return err
	}
	held := copyIn(*p.Program.Keys(true))
	if held == "" { // An empty server that joins later is only behind.
		return nil
	}
	p.noteStateInUse()
	w.Evaluate(result.ReplicasEqual)
	chosen := copyIn(w.Model.Now().Read(model.Range{}))
	if held != chosen {
		w.Fail(result.ReplicasEqual, "%s is ready with the copy %q, while the cluster has %q", p.machine.Name, held, chosen)
	}
	return nil
}

// hasExistingData reports whether a machine in memory loads the copy when its program starts.
func (m *Machine) hasExistingData() bool {
	if m.world.Plan.Cluster.ExistingData == plan.NoCopies {
		return false
	}
	spared := memfs.New(0) // from the faults of the server's disk
	spared.RollBack(m.Disk.Copy())
	_, err := spared.Mount().Stat(path.Join(databaseFolder, databaseFile))
	return err == nil
}
