package network

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A Packet is a message in flight, with its own copy of the payload. Packets are reused through a pool, and the
// duplicates of a message share one packet.
type Packet struct {
	Number        uint64 // the message's position among all messages sent in the run
	Message       raft.Message
	Payload       raft.Payload
	entries       []raft.Entry
	bytes         []byte
	Configuration raft.Configuration
	snapshot      raft.Snapshot
	References    int            // the number of queued deliveries that use the packet
	Report        oldcopy.Report // what the sender reports about its store, for detecting a rolled-back disk
}

// packets is a pool of packets. A packet's handle is its index in All.
type packets struct {
	All  []*Packet
	free []uint32
}

func (p *packets) reset() {
	p.free = p.free[:0]
	for i := range p.All {
		p.free = append(p.free, uint32(i))
	}
}

// InFlight returns the number of packets in use.
func (p *packets) InFlight() int { return len(p.All) - len(p.free) }

// Copy copies a message and its payload into an unused packet, and returns the packet's handle.
func (p *packets) Copy(m *raft.Message, payload *raft.Payload) uint32 {
	if len(p.free) == 0 {
		p.free = append(p.free, uint32(len(p.All)))
		p.All = append(p.All, &Packet{})
	}
	handle := p.free[len(p.free)-1]
	p.free = p.free[:len(p.free)-1]
	packet := p.All[handle]
	packet.References = 0
	packet.Message = *m
	packet.Message.After = 0 // This field is local to the sender, and is not sent over the network.
	packet.fill(payload)
	return handle
}

// Release drops one reference to a packet, and returns the packet to the pool if no reference is left.
func (p *packets) Release(handle uint32) {
	packet := p.All[handle]
	packet.References--
	if packet.References <= 0 {
		p.free = append(p.free, handle)
	}
}

// fill copies a payload into the packet, so that the packet shares no memory with the sender.
func (p *Packet) fill(payload *raft.Payload) {
	p.Payload = raft.Payload{}
	p.entries = p.entries[:0]
	p.bytes = p.bytes[:0]
	if payload == nil {
		return
	}
	if len(payload.Entries) > 0 {
		p.fillEntries(payload.Entries)
	}
	if payload.Snapshot != nil {
		p.snapshot = *payload.Snapshot
		p.Payload.Snapshot = &p.snapshot
		p.bytes = append(p.bytes, payload.Chunk...)
		p.Payload.Chunk = p.bytes
	}
}

func (p *Packet) fillEntries(entries []raft.Entry) {
	size := 0
	for i := range entries {
		size += len(entries[i].Data)
	}
	if cap(p.bytes) < size {
		p.bytes = make([]byte, 0, 2*size)
	}
	for i := range entries {
		e := entries[i]
		start := len(p.bytes)
		p.bytes = append(p.bytes, e.Data...)
		e.Data = p.bytes[start:len(p.bytes):len(p.bytes)]
		if e.Configuration != nil {
			// One copy is enough, because only the last entry of an Append can be a configuration.
			p.Configuration = *e.Configuration
			e.Configuration = &p.Configuration
		}
		p.entries = append(p.entries, e)
	}
	p.Payload.Entries = p.entries
}

// TransferTime returns the delay that the link's limited bandwidth adds to the message, in nanoseconds.
func (p *Packet) TransferTime(o *options.Options) uint64 {
	if o.LinkBandwidth == 0 {
		return 0
	}
	const headerBytes = 64
	return (headerBytes + uint64(len(p.bytes))) * options.Millisecond / uint64(o.LinkBandwidth)
}
