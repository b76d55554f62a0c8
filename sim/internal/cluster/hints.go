package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// SendHints tells each other server, with a chance, that this one is gone. Each hint has a delay of its own, so it may
// overtake the server's last messages, or arrive after its restart.
func (s *Server) SendHints(chance uint32, earliest uint64) {
	w := s.Cluster
	for _, to := range w.Servers[:w.Count] {
		if to != s && to.Up && w.Decisions.Chance(chance) {
			at := earliest + w.Decisions.Between(0, 2*w.Options.DelayMax)
			w.Queue.Push(events.Event{At: at, Kind: events.Hint, Server: to.Slot, Boot: to.Boot, Value: uint64(s.Slot)})
		}
	}
}

// ReceiveHint gives the core the hint that a peer is gone. A false hint is a fault, so it ends with the others.
func (s *Server) ReceiveHint(peer *Server) {
	w := s.Cluster
	if w.Healed && peer.Up {
		return
	}
	switch {
	case s.Driver.Node().Leader() != peer.Member:
	case peer.Up:
		w.CountRare(coverage.FalseHint)
	default:
		w.CountRare(coverage.TrueHint)
	}
	s.Driver.PeerLost(peer.Member)
	s.AfterDriverCall()
}
