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

// dataAtStart returns the data that the application loads into an in-memory state machine at startup. The manual allows this data
// to change once the server has logged that it has saved its first state or loaded a snapshot, so some plans then load
// different data. The snapshot must also be durable.
func (m *Machine) dataAtStart() *kv.Store {
	if m.world.Plan.Cluster.ExistingData == plan.UnequalCopies && m.promised.needsNoInitialData && m.promised.snapshot > 0 {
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
	w.isCopyUndecided = w.Plan.Cluster.ExistingData == plan.UnequalCopies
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

// copyIn returns the value of existingKey, which identifies a copy of the existing data, or "" if the page lacks that key.
func copyIn(keys model.Page) string {
	at := slices.IndexFunc(keys.Items, func(item model.Item) bool { return item.Key == existingKey })
	if at < 0 {
		return ""
	}
	return keys.Items[at].Value
}

// noteStateInUse is called when a server applies an entry, loads a snapshot or becomes ready. If the members began with unequal
// copies of the existing data, the cluster may choose any member's copy. The first call therefore makes the calling server's copy
// the model's initial state, which all other servers must then match.
func (p *Process) noteStateInUse() {
	w := p.machine.world
	if !w.isCopyUndecided || w.Model.Generation() != w.copiedFor {
		return
	}
	w.isCopyUndecided = false
	held := copyIn(*p.StateMachine.Keys(true))
	for _, m := range w.Machines {
		keys := PageOf(m.existingData().View())
		if copyIn(keys) == held {
			w.Model.SetInitialState(keys)
		}
	}
}

// noteLink looks in a log line for the message that this server has connected to a peer, and then sets that peer's metPeerAt. Only
// the server that dials describes its own data, so only the peer can find out that their copies of the existing data differ.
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

// ShowsUncomparedCopy reports whether a stale read without a staleness bound returned the existing data of a member that no peer
// had contacted when the read began. Such a member can't know that the other members have different data, so the read is allowed.
func (w *World) ShowsUncomparedCopy(r *model.Request) bool {
	if w.Plan.Cluster.ExistingData != plan.UnequalCopies || r.Command != nil || r.Staleness != model.AnyAge {
		return false
	}
	return slices.ContainsFunc(w.Machines, func(m *Machine) bool {
		isUninformed := m.metPeerAt == 0 || m.metPeerAt >= r.Began
		return isUninformed && r.Page.Revision == 1 && copyIn(r.Page) == copyIn(PageOf(m.existingData().View()))
	})
}

// ready calls Service.Ready, and then checks that the server has the copy of the existing data that the cluster has chosen, because
// an application may read its state machine directly as soon as Ready returns.
func (p *Process) ready(ctx context.Context) error {
	err := p.Service.Ready(ctx)
	w := p.machine.world
	if err != nil || !p.alive() || p.StateMachine.Machine == nil {
		return err
	}
	held := copyIn(*p.StateMachine.Keys(true))
	if held == "" { // A server that joined empty has no copy yet, which is not an error.
		return nil
	}
	p.noteStateInUse()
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
