package cluster

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/events"
)

// Kill crashes the server without scheduling a restart.
func (s *Server) Kill() {
	s.EndProcess()
	s.Disk.Crash()
}

// Suspend pauses the server until Resume is called. Its clock keeps running.
func (s *Server) Suspend() { s.PausedUntil = events.Never }

// Resume continues a paused server.
func (s *Server) Resume() {
	s.PausedUntil = 0
	if s.WakeAt == events.Never {
		s.WakeAt = s.Cluster.Now
	}
	s.Cluster.Queue.Postpone(func(e *events.Event) bool { return e.At == events.Never && e.Server == s.Slot }, s.Cluster.Now)
}

// HoldDisk makes the server's disk hang, so that no write becomes durable until ReleaseDisk is called.
func (s *Server) HoldDisk() {
	s.Disk.HungUntil = events.Never
	s.Cluster.Queue.Postpone(func(e *events.Event) bool {
		return e.Server == s.Slot && e.Kind == events.DiskComplete
		// The disk's events are parked at Never+1, because Resume would release them if they were parked at Never.
	}, events.Never+1)
}

// ReleaseDisk completes the held writes now.
func (s *Server) ReleaseDisk() {
	s.Disk.HungUntil = 0
	s.Cluster.Queue.Postpone(func(e *events.Event) bool { return e.At > events.Never && e.Server == s.Slot }, s.Cluster.Now)
}

// Cut cuts the link from one server to another, and drops the messages in flight on that link.
func (c *Cluster) Cut(from, to *Server) {
	c.Network.Links[from.Slot][to.Slot].Cut = true
	c.DropMessages(func(e *events.Event, m *raft.Message) bool { return e.Server == to.Slot && m.From.ID == from.ID })
}

// DropMessages drops the messages in flight for which the function returns true.
func (c *Cluster) DropMessages(which func(*events.Event, *raft.Message) bool) {
	c.Queue.Heap = slices.DeleteFunc(c.Queue.Heap, func(e events.Event) bool {
		lost := e.Kind == events.Deliver && which(&e, &c.Network.Packets.All[uint32(e.Value)].Message)
		if lost {
			c.Network.Packets.Release(uint32(e.Value))
		}
		return lost
	})
	c.Queue.Restore()
}

// IncarnationsMax limits the number of member identities in a run (see Cluster.Incarnations), because a set of these
// identities is stored in 64 bits.
const IncarnationsMax = 63
