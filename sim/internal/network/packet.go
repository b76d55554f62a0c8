package network

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A Packet is a message on its way, with a copy of what travels with it. Packets
// are pooled: duplicates share one.
type Packet struct {
	Number        uint64 // counting all messages sent
	Message       raft.Message
	Payload       raft.Payload
	entries       []raft.Entry
	bytes         []byte
	Configuration raft.Configuration
	snapshot      raft.Snapshot
	References    int
	Report        oldcopy.Report // of the sender's store
}

// packets is the pool.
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

// InFlight is the number of packets in use.
func (p *packets) InFlight() int { return len(p.All) - len(p.free) }

// Copy puts a message and its payload into an unused packet.
func (p *packets) Copy(m *raft.Message, payload *raft.Payload) uint32 {
	if len(p.free) == 0 {
		p.free = append(p.free, uint32(len(p.All)))
		p.All = append(p.All, &Packet{})
	}
	handle := p.free[len(p.free)-1]
	p.free = p.free[:len(p.free)-1]
	k := p.All[handle]
	k.References = 0
	k.Message = *m
	k.Message.After = 0 // does not travel
	k.fill(payload)
	return handle
}

// Release lets go of one reference.
func (p *packets) Release(handle uint32) {
	k := p.All[handle]
	k.References--
	if k.References <= 0 {
		p.free = append(p.free, handle)
	}
}

// fill copies a payload, so that the packet shares no memory.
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
			p.Configuration = *e.Configuration // only the last of an Append is one
			e.Configuration = &p.Configuration
		}
		p.entries = append(p.entries, e)
	}
	p.Payload.Entries = p.entries
}

// TransferTime is how long a message takes on a link for its size alone.
func (p *Packet) TransferTime(o *options.Options) uint64 {
	if o.LinkBandwidth == 0 {
		return 0
	}
	const head = 64
	return (head + uint64(len(p.bytes))) * options.Millisecond / uint64(o.LinkBandwidth)
}
