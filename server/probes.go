package server

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
)

// These methods show the server to the simulator. In any other program they are empty.

func (m *mainLoop) probeTurned() {
	if probe.Enabled && m.running {
		probe.Observe(func(o probe.Observer) {
			copied := m.snapshot // Looking must not do the work of the loop.
			n, cut := m.driver.Node(), copied.updateCompaction()
			o.Invariant(m.stored.Base <= m.stored.Snapshot.Index, "a log is cut only up to its snapshot")
			o.Invariant(m.progress.applied.value <= m.state.Applied, "only applied entries are published")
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
