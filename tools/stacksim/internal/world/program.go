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

// A Program is one of the variants of the custom state machine. All variants behave like the key-value store, so one model fits all.
type Program struct {
	Machine statemachine.Machine
	// Keys returns all keys of the state machine. If needed is false, Keys may return nil to save CPU time.
	Keys func(needed bool) *model.Page
	// QueryBeside runs a query on the committed data, concurrently with commands. It is nil unless the state machine is on disk.
	QueryBeside func(ctx context.Context, query []byte) []byte

	custom *customMachine // custom is nil for a state machine of package typed.
}

const operatorsMachine = "the operator's machine"

// NewProgram returns a state machine with which the operator can read the cluster's backups. No faults are injected into it.
func (w *World) NewProgram(disk *memfs.Disk) Program {
	host := &Machine{Name: operatorsMachine, Disk: disk, world: w}
	if form := w.Plan.Cluster.Machine; form == plan.Typed || form == plan.Durable {
		return host.newProgram(form)
	}
	return host.newProgram(plan.Custom)
}

func (m *Machine) newProgram(form plan.Machine) Program {
	cluster := &m.world.Plan.Cluster
	if form == plan.Typed {
		return newTypedProgram(cluster.Versioned, m.Held)
	}
	c := &customMachine{store: kv.New(1), host: m, held: m.Held}
	p := Program{Machine: c, Keys: func(needed bool) *model.Page { return keysOf(c.store, needed) }, custom: c}
	if form != plan.Durable && m.hasExistingData() {
		c.store = m.dataAtStart()
	}
	switch {
	case form == plan.Durable:
		d := &durableMachine{customMachine: c, files: m.Disk.Mount()}
		p.Machine, p.QueryBeside = d.asPlanned(cluster), d.queryCommitted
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
func (p Program) Diverge() { p.custom.diverged = true }

// Needs returns the feature level and the state machine version that a command requires.
func (w *World) Needs(c *model.Command) (release, version uint32) {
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
		Sessions: limits["CustomSessionsMax"], Events: w.Plan.Cluster.Events,
		StartsPerTick: limits["startsPerTick"], DeletionsPerTick: limits["deletionsPerTick"],
		Decode: model.Decode, Needs: w.Needs,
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
