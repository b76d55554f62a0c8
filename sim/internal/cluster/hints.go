package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// SendHints tells the other servers that s seems to be gone, as a closed connection would. Each server gets the hint
// with the given probability, in parts per million. Each hint has its own delay, so it may overtake the last messages
// of s, or arrive after s has restarted.
func (s *Server) SendHints(chance uint32, earliest uint64) {
	c := s.Cluster
	for _, to := range c.Servers[:c.Count] {
		if to != s && to.Up && c.Decisions.Chance(chance) {
			at := earliest + c.Decisions.Between(0, 2*c.Options.DelayMax)
			c.Queue.Push(events.Event{At: at, Kind: events.Hint, Server: to.Slot, Boot: to.Boot, Value: uint64(s.Slot)})
		}
	}
}

// ReceiveHint tells the core that a peer seems to be gone. A hint about a running peer is a fault, so it is dropped
// once the cluster is healed.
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
