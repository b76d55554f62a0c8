package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// SendHints tells each other server, with a chance, that this one is gone. Each hint has a delay of its own, so it may
// overtake the server's last messages, or arrive after its restart.
func (s *Server) SendHints(chance uint32, earliest uint64) {
	c := s.Cluster
	for _, to := range c.Servers[:c.Count] {
		if to != s && to.Up && c.Decisions.Chance(chance) {
			at := earliest + c.Decisions.Between(0, 2*c.Options.DelayMax)
			c.Queue.Push(events.Event{At: at, Kind: events.Hint, Server: to.Slot, Boot: to.Boot, Value: uint64(s.Slot)})
		}
	}
}

// ReceiveHint gives the core the hint that a peer is gone. A false hint is a fault, so it ends with the others.
func (s *Server) ReceiveHint(peer *Server) {
	c := s.Cluster
	if c.Healed && peer.Up {
		return
	}
	switch {
	case s.Driver.Node().Leader() != peer.Member:
	case peer.Up:
		c.CountRare(coverage.FalseHint)
	default:
		c.CountRare(coverage.TrueHint)
	}
	s.Driver.PeerLost(peer.Member)
	s.AfterDriverCall()
}
