package network

import (
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// TicketShift is the bit position of a message's ticket, which identifies its place in a [Buffer], in the value of a
// Deliver event. The lower bits hold the packet's handle.
const TicketShift = 32

// A Buffer limits the number of messages in flight on a link, each of which occupies one place. When the buffer is
// full, a new message evicts a random message.
//
// The evicted message's Deliver event stays in the event queue. Each such event therefore carries a ticket, which holds
// the message's place and that place's generation (how often the place has been taken). If the generation has changed
// by the time of the delivery, the message was evicted.
type Buffer struct {
	taken       uint32                          // has a bit for each place that is in use
	generations [options.LinkCapacityMax]uint16 // counts how often each place was taken
}

// A ticket holds the place in its lowest byte, and the generation in the next two bytes. ticketValid is set in every
// ticket, so that zero can mean that a message has no ticket.
const ticketValid = 1 << 31

// Add gives a message one of the first capacity places, and returns the message's ticket.
func (b *Buffer) Add(source *decisions.Source, capacity uint8) uint64 {
	place := source.Draw(uint64(capacity))
	if b.taken != 1<<capacity-1 {
		for b.taken>>place&1 != 0 {
			place = (place + 1) % uint64(capacity)
		}
	}
	b.taken |= 1 << place
	b.generations[place]++
	return ticketValid | uint64(b.generations[place])<<8 | place
}

// Remove frees the place of a message that arrives. It returns false if the message was evicted.
func (b *Buffer) Remove(ticket uint64) bool {
	if ticket == 0 {
		return true
	}
	place := ticket & 0xff
	if b.generations[place] != uint16(ticket>>8) {
		return false
	}
	b.taken &^= 1 << place
	return true
}
