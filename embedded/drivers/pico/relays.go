//go:build tinygo && pico

package pico

import (
	"device/arm"

	"github.com/driftless-raft/driftless/raft"
)

// relays are the pins from firstRelay on. A PIO state machine releases them, even if the processor hangs.
type relays struct{}

// Drive drives the pins whose bits are set, and no others, until a few milliseconds
// before an instant, and for at most 65 seconds.
func (relays) Drive(on uint16, until raft.Instant) {
	const (
		// The state machine takes up to 15 cycles to notice a word, start and release.
		overhead = 6 * millisecond
		txEmpty  = 1 << (24 + relayMachine)
	)
	await(pioFstat, txEmpty) // A word that had to wait behind another word would release the relays too late.
	state := arm.DisableInterrupts()
	word := uint32(0)
	if from := (processor{}).Now() + overhead; from < until {
		word = uint32(min((until-from)/millisecond, 0xffff))<<16 | uint32(on)
	}
	set(pioTxf+4*relayMachine, word)
	arm.EnableInterrupts(state)
}

// Driven returns the mask of driven pins.
func (relays) Driven() uint16 { return uint16(get(pioPadOE) >> firstRelay) }
