package cluster

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
)

// Send implements [raft.Transport]. The simulated network may drop the message (isDropped), or duplicate and delay it
// (transmit). An injected crash may also stop the server just before it sends the message.
func (s *Server) Send(m *raft.Message, payload *raft.Payload) {
	c := s.Cluster
	if s.CrashAfter == 0 && s.Wrote == c.Events {
		c.CountRare(coverage.CrashBeforeMessage)
	}
	s.CrashPoint()
	c.Sends++
	c.observer.Sent(s, m)
	if m.Kind == raft.TimeoutNow {
		c.Workload.Transferring(s)
	}
	c.AddToHash(uint64(m.Kind)|uint64(s.Slot)<<8|uint64(m.To.ID)<<16, uint64(m.Term)^uint64(m.Index)<<20)
	to := c.Find(m.To.ID)
	if to == nil {
		c.Fail("addressing", "server %d sent %s to the unknown member %v", s.ID, FormatMessage(m), m.To)
		return
	}
	n := &c.Network
	link := &n.Links[s.Slot][to.Slot]
	held := n.Filter.Matches(m.Kind, s.Slot, to.Slot, c.Now)
	// When a list of recorded actions is replayed, that list decides which messages arrive, so even a dropped message
	// is kept.
	replaying := c.Queue.Divert != nil
	lost := c.isDropped(link, held, replaying)
	if c.Emit != nil {
		c.traceSend(s, m, lost && !replaying)
	}
	if lost {
		if !c.Healed {
			c.Coverage[coverage.LostMessages]++
		}
		if replaying {
			handle := c.pack(m, payload)
			n.Packets.All[handle].References++
			c.Queue.Push(events.Event{At: c.Now, Kind: events.Deliver, Server: to.Slot, Value: uint64(handle)})
		}
		return
	}
	if n.Packets.InFlight() > network.InFlightMax && !replaying {
		c.Fail("message-storm", "more than %d messages are on their way; the last is %s",
			network.InFlightMax, FormatMessage(m))
		return
	}
	earliest := c.Now
	if held {
		c.Coverage[coverage.HeldMessages]++
		earliest = n.Filter.Until
	}
	c.transmit(link, to, c.pack(m, payload), earliest)
}

// isDropped decides whether the network drops a message, because the link is down, because the message matches the
// network's message filter, or at random.
func (c *Cluster) isDropped(link *network.Link, filtered, replaying bool) bool {
	n := &c.Network
	if link.Cut || link.Flapping.Down(c.Now) {
		return true
	}
	// A filter that holds messages back drops them instead when too many messages are in flight.
	if filtered && (!n.Filter.Hold || (!replaying && n.Packets.InFlight() > network.HeldMax)) {
		return true
	}
	return !c.Healed && c.Decisions.Chance(c.Options.Loss)
}

// pack copies a message and its payload into a packet, and returns the packet's handle.
func (c *Cluster) pack(m *raft.Message, payload *raft.Payload) uint32 {
	handle := c.Network.Packets.Copy(m, payload)
	c.Network.Packets.All[handle].Number = c.Sends
	if c.detectsOldDisks() {
		c.Network.Packets.All[handle].Report = c.Find(m.From.ID).OldCopyCheck.report
	}
	return handle
}

// transmit schedules the delivery of a packet, and possibly of up to three duplicates.
func (c *Cluster) transmit(link *network.Link, to *Server, handle uint32, earliest uint64) {
	o := &c.Options
	packet := c.Network.Packets.All[handle]
	for {
		packet.References++
		e := events.Event{
			At:     c.arrivalTime(link, to, earliest+packet.TransferTime(o)),
			Kind:   events.Deliver,
			Server: to.Slot,
			Value:  uint64(handle),
		}
		if c.Degraded {
			e.At = c.slowArrivalTime(link, to, &packet.Message)
		}
		if o.LinkCapacity > 0 && !c.Healed {
			e.Value |= link.Buffer.Add(&c.Decisions, o.LinkCapacity) << network.TicketShift
		}
		c.Queue.Push(e)
		if c.Healed || packet.References == 4 || !c.Decisions.Chance(o.Duplication) {
			return
		}
		c.Coverage[coverage.Duplicates]++
	}
}

// arrivalTime draws the time at which a message that is sent now arrives.
func (c *Cluster) arrivalTime(link *network.Link, to *Server, earliest uint64) uint64 {
	o := &c.Options
	if c.Healed {
		return c.Now + c.Decisions.Between(o.DelayMin, o.DelayMin+o.ElectionTimeout/200)
	}
	delay := c.Decisions.Between(o.DelayMin, o.DelayMax)
	for delay < 2*o.ElectionTimeout && c.Decisions.Chance(o.LongDelays) {
		delay *= 4
	}
	at := max(earliest, link.StalledUntil) + delay + to.Lag
	if o.InOrder {
		at = max(at, link.Latest+1)
		link.Latest = at
	}
	return at
}

// slowArrivalTime returns a message's arrival time in the degradation phase, in which some servers are permanently
// slow. A link then has limited bandwidth, so each message waits for the previous message on the link.
func (c *Cluster) slowArrivalTime(link *network.Link, to *Server, m *raft.Message) uint64 {
	const headBytes = 64
	a := c.Find(m.From.ID).Slowness
	b := to.Slowness
	earliest := c.Now + c.Options.DelayMin + max(a.Message, b.Message)
	link.Latest = max(earliest, link.Latest+1) + (headBytes+uint64(m.Bytes))*max(a.Byte, b.Byte)
	return link.Latest
}

// Deliver handles the arrival of a packet at server s. The packet is lost if the link's buffer overflowed, if s is
// down, if the check for old disk copies rejects the sender, or if the packet was corrupted on the way. Some packets
// are postponed instead: see awaitsGeneration and restartBefore.
func (c *Cluster) Deliver(s *Server, e *events.Event) {
	handle := uint32(e.Value)
	packet := c.Network.Packets.All[handle]
	m := &packet.Message
	switch {
	case !c.Network.Links[m.From.ID-1][s.Slot].Buffer.Remove(e.Value >> network.TicketShift):
		c.Coverage[coverage.LinkOverflows]++
	case !s.Up:
	case c.detectsOldDisks() && !s.acceptsReport(packet):
	case c.detectsOldDisks() && s.awaitsGeneration(packet, e):
		return
	case c.Healed:
		c.receive(s, packet)
	case c.Decisions.Chance(c.Options.Corruption):
		c.Coverage[coverage.Corruptions]++
	case asksForVote(m) && s.Driver.Node().Leader() != (raft.Member{}) && c.Decisions.Chance(c.Options.RestartOnVote):
		c.restartBefore(s, e)
		return
	default:
		if c.Decisions.Chance(c.Options.UndetectedCorruption) && !c.Options.BlackBoxOnly {
			c.deliverCorrupted(s, packet)
		}
		c.receive(s, packet)
	}
	c.Network.Packets.Release(handle)
}

// receive passes a message to the server's driver.
func (c *Cluster) receive(s *Server, packet *network.Packet) {
	m := &packet.Message
	c.Messages++
	c.AddToHash(uint64(m.Kind)|uint64(s.Slot)<<8|uint64(m.Last)<<16, c.Now^uint64(m.Term)<<40)
	if c.Emit != nil {
		c.Traced.carried = packet.Number
	}
	if c.detectsOldDisks() {
		s.OldCopyCheck.guard.BeforeReceive(m, s.Driver.Node())
	}
	if c.Options.ShorterTimeouts > 0 && c.Find(m.From.ID).Timeout < s.Timeout {
		s.timeoutChange.heardShorter = true
	}
	s.Driver.Receive(m, &packet.Payload)
	s.AfterDriverCall()
}

// restartBefore restarts a server, and delivers a vote request right after the restart. The server has then forgotten
// that it recently heard from a leader, but must still respect that leader's lease.
func (c *Cluster) restartBefore(s *Server, e *events.Event) {
	c.Coverage[coverage.RestartsOnVote]++
	c.Coverage[coverage.Crashes]++
	pause := c.Decisions.Between(1, c.Options.Heartbeat/4)
	s.restart(pause)
	e.At = c.Now + pause + 1
	c.Queue.Push(*e)
}

func asksForVote(m *raft.Message) bool { return m.Kind == raft.PreVote || m.Kind == raft.Vote }
