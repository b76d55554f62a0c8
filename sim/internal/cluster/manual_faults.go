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

// Suspend pauses the server, but not its clock.
func (s *Server) Suspend() { s.PausedUntil = events.Never }

// Resume continues a paused server.
func (s *Server) Resume() {
	s.PausedUntil = 0
	if s.WakeAt == events.Never {
		s.WakeAt = s.Cluster.Now
	}
	s.Cluster.Queue.Postpone(func(e *events.Event) bool { return e.At == events.Never && e.Server == s.Slot }, s.Cluster.Now)
}

// HoldDisk lets nothing that the server writes become durable.
func (s *Server) HoldDisk() {
	s.Disk.HungUntil = events.Never
	s.Cluster.Queue.Postpone(func(e *events.Event) bool {
		return e.Server == s.Slot && e.Kind == events.DiskComplete
	}, events.Never+1)
}

// ReleaseDisk completes the held writes now.
func (s *Server) ReleaseDisk() {
	s.Disk.HungUntil = 0
	s.Cluster.Queue.Postpone(func(e *events.Event) bool { return e.At > events.Never && e.Server == s.Slot }, s.Cluster.Now)
}

// Cut cuts a link, and loses what is under way on it.
func (c *Cluster) Cut(from, to *Server) {
	c.Network.Links[from.Slot][to.Slot].Cut = true
	c.DropMessages(func(e *events.Event, m *raft.Message) bool { return e.Server == to.Slot && m.From.ID == from.ID })
}

// DropMessages drops the messages in flight that match.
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

// IncarnationsMax bounds the incarnations of a run, because sets of them have 64 bits.
const IncarnationsMax = 63
