package lockstep

import (
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/raft"
)

// event queues the header of an event.
func (b *Board) event(e packet.Event) {
	b.writeNumber(uint64(e))
	b.writeNumber(uint64(b.cluster.now))
	b.queued = true
}

func (b *Board) writeNumber(n uint64) { b.writer.Number(&b.outgoing, n) }

func (b *Board) request(e packet.Event, tag uint32) {
	b.event(e)
	b.writeNumber(uint64(tag))
}

// Receive implements [Server].
func (b *Board) Receive(frame []byte) {
	b.event(packet.Receive)
	b.writer.Bytes(&b.outgoing, frame)
}

// Propose implements [Server].
func (b *Board) Propose(tag uint32, command []byte) {
	b.request(packet.Propose, tag)
	b.writer.Bytes(&b.outgoing, command)
}

// Read implements [Server].
func (b *Board) Read(tag uint32, mode raft.ReadMode, question []byte) {
	b.request(packet.Read, tag)
	b.writeNumber(uint64(mode))
	b.writer.Bytes(&b.outgoing, question)
}

// Change implements [Server].
func (b *Board) Change(tag uint32, c *raft.Configuration) {
	b.request(packet.Change, tag)
	b.writer.Configuration(&b.outgoing, c)
}

// Transfer implements [Server].
func (b *Board) Transfer(tag uint32, to raft.Member) {
	b.request(packet.Transfer, tag)
	b.writer.Member(&b.outgoing, to)
}

// Compact implements [Server].
func (b *Board) Compact(tag uint32) { b.request(packet.Compact, tag) }
