package world

import (
	"bytes"
	"io"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A customMachine is a program's own state machine. It has a store inside, so that one history and one set of checks
// serve both kinds of service.
type customMachine struct {
	store    *kv.Store
	applied  func(history.Change)
	diverged bool
	host     *Machine
	called   bool
}

// work takes a share of the machine's delay, during which no other call may begin.
func (m *customMachine) work(percent int) {
	if m.called {
		m.host.world.Fail(result.NoPanic, "two goroutines call the state machine of %s at once", m.host.Name)
	}
	m.called = true
	time.Sleep(m.host.MachineDelay * time.Duration(percent) / 100)
	m.called = false
}

// applied records what a process's custom machine has done.
func (p *Process) applied(change history.Change) {
	switch m := p.machine; {
	case m.stranger:
		m.world.Fail(result.OneCluster, "another cluster at %s has applied %v", m.Address(), change)
	case p.alive():
		m.world.History.Applied(m.Name, change)
	}
}

// Diverge makes the state of a streaming machine differ from that of its peers, in a part that no client reads.
func (p *Process) Diverge() { p.custom.diverged = true }

// Query reads the custom machine. Only a function that the server calls for a read may do so.
func (p *Process) Query(question []byte) []byte { return bytes.Clone(p.custom.Query(question)) }

// Apply implements [statemachine.Machine].
func (m *customMachine) Apply(index raft.Index, command []byte) []byte {
	m.work(1)
	time.Sleep(m.host.ApplyDelay)
	response := m.store.Apply(index, command)
	if outcome, revision := kv.ParseResponse(response); outcome == kv.Done {
		e := Must(m.store.Events(nil, revision-1, 1))[0]
		m.applied(history.Change{Revision: revision, Key: e.Key, Value: history.Label(e.Value), Deleted: e.Deleted})
	}
	return response
}

// Query implements [statemachine.Machine].
func (m *customMachine) Query(question []byte) []byte {
	if m.work(1); m.host.MachineDelay > 0 && rand.N(40) == 0 {
		m.work(100)
	}
	return m.store.Query(question)
}

// SnapshotBytes implements [statemachine.Machine].
func (m *customMachine) SnapshotBytes() int { return m.store.SnapshotBytes() }

// Save implements [statemachine.Machine].
func (m *customMachine) Save(into []byte) int {
	m.work(100)
	return m.store.Save(into)
}

// Load implements [statemachine.Machine].
func (m *customMachine) Load(from []byte) statemachine.Damage {
	m.work(100)
	return m.store.Load(from)
}

// A streamingMachine also has the optional methods.
type streamingMachine struct{ *customMachine }

// Freeze implements [statemachine.Freezer].
func (m *streamingMachine) Freeze() statemachine.State { return m.store.Freeze() }

// LoadFrom implements [statemachine.StreamLoader].
func (m *streamingMachine) LoadFrom(from io.Reader) statemachine.Damage {
	m.work(100)
	return m.store.LoadStream(from)
}

// Digest implements [statemachine.Digester].
func (m *streamingMachine) Digest() uint64 {
	if m.diverged {
		return ^m.store.Digest()
	}
	return m.store.Digest()
}
