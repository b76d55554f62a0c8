package server

import "time"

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
