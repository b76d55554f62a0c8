package server

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
)

// These methods show the server to the simulator. In any other program they are empty.

func (m *mainLoop) probeApplying(e *raft.Entry) {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) {
			o.Invariant(e.Index <= m.driver.Node().Commit(), "only committed entries are applied")
			o.Applying(m.probedReplica(o), e)
		})
	}
}

func (m *mainLoop) probeApplied(e *raft.Entry, response []byte) {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) { o.Applied(m.probedReplica(o), e, response) })
	}
}

func (m *mainLoop) probeLoaded() {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) { o.Loaded(m.probedReplica(o)) })
	}
}

func (m *mainLoop) probedReplica(o probe.Observer) *probe.Replica {
	o.Invariant(!m.machineBusy && len(m.standIn.token) == 0, "one goroutine at a time works on the loop's parts")
	s := m.state
	return &probe.Replica{
		Cluster: m.stored.Identity.Cluster, Applied: s.applied, Machine: s.program, Ahead: s.batchEnd > s.applied,
		Release: s.clusterVersion, MachineVersion: s.machineVersion, Metadata: s.appendMetadata(nil, s.format().Version),
	}
}

func (m *mainLoop) probeTurned() {
	if probe.Enabled && m.running {
		probe.Observe(func(o probe.Observer) {
			copied := m.snapshot // Looking must not do the work of the loop.
			n, cut := m.driver.Node(), copied.updateCompaction()
			o.Invariant(m.stored.Base <= m.stored.Snapshot.Index, "a log is cut only up to its snapshot")
			o.Invariant(m.progress.applied.value <= m.state.applied, "only applied entries are published")
			o.Turned(n, cut.Snapshot)
		})
	}
}

func probeSends(message *raft.Message) {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) { o.Sends(message) })
	}
}

func (h *host) probeRelease() {
	if probe.Enabled {
		probe.Observe(func(o probe.Observer) { h.newestClusterVersion = o.NewestRelease() })
	}
}
