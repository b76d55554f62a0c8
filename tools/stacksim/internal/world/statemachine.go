package world

import (
	"context"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// A StateMachine is a custom state machine of one of the kinds in [plan.MachineKind]. Each kind behaves like the key-value store,
// so the same model can check them all.
type StateMachine struct {
	Machine statemachine.Machine
	// Keys returns all keys of the state machine. If needed is false, Keys may return nil to save CPU time.
	Keys func(needed bool) *model.Page
	// QueryConcurrently runs a query on the committed data, concurrently with commands. It is nil unless the state machine is on disk.
	QueryConcurrently func(ctx context.Context, query []byte) []byte

	custom *customMachine // custom is nil for a state machine of package typed.
}

const operatorsMachine = "the operator's machine"

// NewStateMachine returns a state machine with which the operator can read the cluster's backups. No faults are injected into it.
func (w *World) NewStateMachine(disk *memfs.Disk) StateMachine {
	host := &Machine{Name: operatorsMachine, Disk: disk, world: w}
	if form := w.Plan.Cluster.Machine; form == plan.Typed || form == plan.Durable {
		return host.newStateMachine(form)
	}
	return host.newStateMachine(plan.Custom)
}

func (m *Machine) newStateMachine(form plan.MachineKind) StateMachine {
	cluster := &m.world.Plan.Cluster
	if form == plan.Typed {
		return newTypedStateMachine(cluster.Versioned, m.RunsOldBinary)
	}
	c := &customMachine{store: kv.New(1), host: m, held: m.RunsOldBinary}
	p := StateMachine{Machine: c, Keys: func(needed bool) *model.Page { return keysOf(c.store, needed) }, custom: c}
	if form != plan.Durable && m.hasExistingData() {
		c.store = m.dataAtStart()
	}
	switch {
	case form == plan.Durable:
		d := &durableMachine{customMachine: c, files: m.Disk.Mount()}
		p.Machine, p.QueryConcurrently = d.asPlanned(cluster), d.queryCommitted
	case form == plan.Streaming && cluster.Batching:
		p.Machine = &struct {
			*streamingMachine
			batcher
		}{&streamingMachine{c}, batcher{c}}
	case form == plan.Streaming:
		p.Machine = &streamingMachine{c}
	}
	return p
}

// Diverge makes the digest of a streaming state machine differ from its peers' digests, without changing what clients read.
func (p StateMachine) Diverge() { p.custom.diverged = true }

// RequiredVersions returns the feature level and the state machine version that a command requires.
func (w *World) RequiredVersions(c *model.Command) (release, version uint32) {
	switch cluster := &w.Plan.Cluster; {
	case c.Kind != model.Transact && c.Kind != model.Renew && c.Kind != model.Tick:
	case cluster.Machine == plan.Store:
		return protocol.CoordinationFeatureLevel, 0
	case cluster.Versioned:
		return 0, 2
	}
	return 0, 0
}

func (w *World) modelSettings() model.Settings {
	limits := w.Plan.Limits
	s := model.Settings{
		Sessions: limits["CustomSessionsMax"], Events: w.Plan.Cluster.WatchHistory,
		StartsPerTick: limits["startsPerTick"], DeletionsPerTick: limits["deletionsPerTick"],
		Decode: model.Decode, RequiredVersions: w.RequiredVersions,
		Encode: func(c *model.Command, r model.Response) []byte { return padResponse(c, r.Bytes()) },
	}
	switch w.Plan.Cluster.Machine {
	case plan.Store:
		s.Sessions = limits["sessionsMax"]
		s.Encode = func(_ *model.Command, r model.Response) []byte { return r.Bytes() }
	case plan.Typed:
		s.Decode, s.Encode = decodeTyped, encodeTyped
	}
	return s
}
