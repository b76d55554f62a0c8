package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// apply has the committed entries applied, and notes how long that has taken.
func (m *mainLoop) apply() {
	if !m.first.allowsApplying() {
		return
	}
	if count, begun := m.applier.Apply(); count > 0 {
		took := time.Since(begun)
		m.counters.ApplyTimes.add(took)
		m.proposals.throttle.machine.Add(count, took)
	}
}

// applied tells the parts of an entry. A server that finds its data wrong answers nothing from it.
func (m *mainLoop) applied(e *raft.Entry, response []byte, begun time.Time) {
	m.comparison.recordDigest()
	if m.comparison.check.Err() == nil {
		m.proposals.applied(e, response, begun)
	}
}

// loaded tells the parts of a snapshot.
func (m *mainLoop) loaded(s *raft.Snapshot, begun time.Time) {
	replacesDoubted := !m.snapshot.arrivingSince.IsZero() && m.comparison.check.Unverified.Index != 0
	if replacesDoubted && m.applier.FlushLog() == nil { // Until then, a crash brings the wrong data back.
		m.comparison.clearMismatch()
	}
	m.comparison.recordDigest()
	m.proposals.resolveBySnapshot(s.Index)
	m.config.Logger.Info("loaded a snapshot", "index", uint64(s.Index), "bytes", s.Size)
	m.snapshot.reportInstalled(s, begun)
}
