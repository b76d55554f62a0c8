//go:build tinygo && pico

package pico

import (
	"unsafe"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/tinygo/target"
	"github.com/driftless-raft/driftless/storage/nor"
)

var board application.Board

// Board starts the chip, opens the log and returns the parts. Call it once, first in main.
func Board() *application.Board {
	target.PaintStack()
	startClocks()
	startWatchdog()
	loadRAMCode()
	reset(resetIOBank | resetPads | resetPIO | resetUARTs)
	connectInput(buttonPin, functionSIO)
	connectInput(firstIDPin, functionSIO)
	connectInput(firstIDPin+1, functionSIO)
	startPIO()
	startLines()

	log, refusal := application.FlashLog(flash{})
	if refusal.Reason != nor.Opened {
		say(refusal.Reason.String())
		say("\n")
	}
	board.Processor, board.Serial, board.Network, board.Relays = processor{}, console{}, network{}, relays{}
	board.Log, board.Seed, board.Figure = log, seed(), metric
	return &board
}

func say(text string) { console{}.Write(unsafe.Slice(unsafe.StringData(text), len(text))) }

// metric returns the board's metrics for the shell's stats command.
func metric(number int) (name string, value uint64) {
	if number == 0 {
		return "erases", uint64(application.Erases())
	}
	return target.StackFigure(number - 1)
}
