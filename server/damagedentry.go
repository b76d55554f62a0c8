package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// confirmLastBatch makes sure that no later start cuts off the log's last batch, before the core acknowledges its
// entries: see [wal.Open]. It writes the hard state again, because the log does not report when an end marker is durable.
func (m *mainLoop) confirmLastBatch() error {
	if !m.log.NeedsEndMarker() {
		return nil
	}
	m.log.Write(&raft.Write{Number: m.stored.Written + 1, Kind: raft.WriteHardState, HardState: m.stored.HardState})
	m.flushAll(nil)
	return m.log.Cause()
}

// handleDamage logs once that an entry can't be read, until all are repaired, and reads it again after each election
// timeout. If no peer has the entry, the server waits for it, and nothing else would say why or end the wait.
func (m *mainLoop) handleDamage() {
	switch index := m.log.Room().Damaged; {
	case index == 0:
		m.damageReadAt = time.Time{}
	case m.damageReadAt.IsZero():
		m.config.Logger.Warn("an entry can't be read", "index", uint64(index))
		m.damageReadAt = time.Now()
	case time.Since(m.damageReadAt) >= m.config.ElectionTimeout:
		m.log.Reread()
		m.damageReadAt = time.Now()
	}
}
