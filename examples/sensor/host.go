//go:build !tinygo

package main

import (
	"time"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

// board replaces the Pico on a computer, so that go test can run the program.
var board fakeBoard

// run starts the program as a single-node cluster, and lets three seconds of virtual time pass for the election.
func run(p *application.Program) {
	self := raft.Member{ID: 1, Incarnation: 1}
	application.StartProgram(&application.Board{
		Processor: &board,
		Serial:    &board,
		Network:   &board,
		Relays:    &board,
		Log:       application.RAMLog(),
		Identity:  raft.Identity{Cluster: 1, Self: self},
		Founders:  []raft.Member{self},
	}, p)
	board.advance(3 * time.Second)
}

func millicelsius() int32 { return board.millicelsius }

// A fakeBoard implements the drivers of an [application.Board] in memory. Its network has no peers.
type fakeBoard struct {
	millicelsius int32

	now       raft.Instant
	wakeAt    raft.Instant // when the sleeping firmware must run again
	relays    uint16
	releaseAt raft.Instant // when the relays switch off
	input     []byte       // console input that the shell has not read yet
	output    []byte       // everything that the shell has printed
}

// advance runs the firmware for a span of virtual time. The clock jumps ahead whenever the firmware sleeps.
func (b *fakeBoard) advance(d time.Duration) {
	end := b.now + raft.Instant(d)
	for b.now < end {
		b.wakeAt = b.now
		application.Turn()
		b.now = max(b.now, min(b.wakeAt, end))
	}
}

// typeLine enters a line on the console.
func (b *fakeBoard) typeLine(line string) {
	b.input = append(b.input, line+"\n"...)
	application.WakeShell()
}

// Now implements [application.Processor].
func (b *fakeBoard) Now() raft.Instant { return b.now }

// Wait implements [application.Processor].
func (b *fakeBoard) Wait(deadline raft.Instant) { b.wakeAt = deadline }

// Mask implements [application.Processor].
func (*fakeBoard) Mask() {}

// Unmask implements [application.Processor].
func (*fakeBoard) Unmask() {}

// Refresh implements [application.Processor].
func (*fakeBoard) Refresh() {}

// Read implements [application.Serial].
func (b *fakeBoard) Read() (byte, bool) {
	if len(b.input) == 0 {
		return 0, false
	}
	next := b.input[0]
	b.input = b.input[1:]
	return next, true
}

// Write implements [application.Serial].
func (b *fakeBoard) Write(text []byte) { b.output = append(b.output, text...) }

// Start implements [application.Network].
func (*fakeBoard) Start(uint32) {}

// Receive implements [application.Network].
func (*fakeBoard) Receive() []byte { return nil }

// Send implements [application.Network].
func (*fakeBoard) Send(uint32, []byte) {}

// Drive implements [application.Relays].
func (b *fakeBoard) Drive(on uint16, until raft.Instant) {
	b.relays = on
	b.releaseAt = until
}

// Driven implements [application.Relays].
func (b *fakeBoard) Driven() uint16 {
	if b.now >= b.releaseAt {
		return 0
	}
	return b.relays
}
