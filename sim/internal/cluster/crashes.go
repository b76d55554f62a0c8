package cluster

import "github.com/driftless-raft/driftless/sim/internal/coverage"

// handleRefusedStore is called when a server's log can't be opened. The operator wipes the disk
// and has the server admitted again. With Options.UnsurvivableDamage the server stays down, and the
// result is false.
func (s *Server) handleRefusedStore() bool {
	w := s.Cluster
	w.Coverage[coverage.RefusedStores]++
	w.Tracef(&s.Process, "is refused its store: %v", s.Disk.Wal.Refusal)
	switch {
	case !s.Disk.Unrecoverable:
		w.Fail("store", "the store of server %d is refused although nothing is lost: %v", s.ID, s.Disk.Wal.Refusal)
		return false
	case w.Options.UnsurvivableDamage:
		return false
	}
	s.Wipe()
	w.Unreplaced = true
	return true
}

// PowerFailure cuts the power of all servers at once, which exposes any acknowledgement of data that is
// not durable on a quorum.
func (w *Cluster) PowerFailure() {
	w.Coverage[coverage.PowerFailures]++
	for _, s := range w.Servers[:w.Count] {
		if s.Up {
			s.Crash()
		}
	}
}
