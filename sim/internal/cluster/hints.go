package cluster

import (
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// SendHints tells other servers that s seems to be gone, as a closed connection would. Each running server gets this
// hint with the given probability, in parts per million. Each hint has its own delay, so a hint may overtake the last
// messages of s, or arrive after s has restarted.
func (s *Server) SendHints(chance uint32, earliest uint64) {
	c := s.Cluster
	for _, to := range c.Servers[:c.Count] {
		if to != s && to.Up && c.Decisions.Chance(chance) {
			at := earliest + c.Decisions.Between(0, 2*c.Options.DelayMax)
			c.Queue.Push(events.Event{At: at, Kind: events.Hint, Server: to.Slot, Boot: to.Boot, Value: uint64(s.Slot)})
		}
	}
}

// ReceiveHint tells the core that a peer seems to be gone. If the peer is in fact running, the hint is false. False
// hints count as faults, so they are dropped after the faults have ended.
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
