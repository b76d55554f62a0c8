package server

// reportDamage logs once that an entry can't be read, until all are repaired. If no peer has the entry, the
// server waits for it, and nothing else would say why.
func (m *mainLoop) reportDamage() {
	index := m.log.Room().Damaged
	if index != 0 && !m.damageLogged {
		m.config.Logger.Warn("an entry can't be read", "index", uint64(index))
	}
	m.damageLogged = index != 0
}
